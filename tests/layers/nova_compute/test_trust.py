"""Which keys a compute gets, which programs accept them, and how a deployed cloud gets there."""

from __future__ import annotations

import json
import re
import ssl
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from fournines.engine import graph
from fournines.engine.compile import Blueprint
from fournines.layers import nftables
from fournines.layers.common import tls
from fournines.layers.host import trust
from fournines.layers.ovn import chassis, relay
from fournines.operations.context import Opened, load
from fournines.operations.rotate import certificates
from tls_cluster import cluster_file

CHASSIS = "/etc/ovn/tls/chassis.pem"
QEMU_CA, PROXY_CA = "/etc/pki/qemu/ca-cert.pem", "/etc/nova/consoles/ca.pem"
QEMU = {f"/etc/pki/qemu/{end}-key.pem" for end in ("server", "client")}


@pytest.fixture
def opened(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Opened:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("FOURNINES_IDENTITY", raising=False)
    return load(cluster_file(tmp_path, "{}"))


def files_of(blueprint: Blueprint, node: str) -> dict[str, bytes]:
    return {item.path: item.content for item in blueprint.files[node]}


def identities(files: dict[str, bytes]) -> Iterator[tuple[str, bytes]]:
    """Each key that has a certificate, with that."""
    for path, content in files.items():
        whole = content + files.get(path.replace("-key.pem", "-cert.pem").replace(".key", ".pem"), b"")
        if b"PRIVATE KEY-----\n" in content and b"CERTIFICATE-----\n" in whole:
            yield path, whole


def admits(folder: Path, cas: bytes, own: bytes, client: bytes) -> bool:
    """Whether OpenSSL completes a handshake with a server that demands a client's certificate."""
    contexts = [ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)]
    contexts[0].verify_mode, contexts[1].check_hostname = ssl.CERT_REQUIRED, False
    contexts[1].verify_mode = ssl.CERT_NONE
    contexts[0].load_verify_locations(cadata=cas.decode())
    for context, identity in zip(contexts, (own, client), strict=True):
        (folder / "identity").write_bytes(identity)
        context.load_cert_chain(folder / "identity")
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    server, peer = contexts[0].wrap_bio(there, back, server_side=True), contexts[1].wrap_bio(back, there)
    try:
        for end in (peer, server, peer):
            with suppress(ssl.SSLWantReadError):
                end.do_handshake()
        server.do_handshake()
    except ssl.SSLCertVerificationError:
        return False
    return True


def opens(folder: Path, blueprint: Blueprint, node: str) -> dict[str, set[str]]:
    """By each key of a node: the CA files of a controller and of another compute that accept it."""
    others = files_of(blueprint, "cmp2") | files_of(blueprint, "ctl2")
    cas = {path: text for path, text in others.items() if path.endswith(("/ca.pem", "/ca-cert.pem"))}
    assert len(cas) > 10
    return {key: {path for path, text in cas.items() if admits(folder, text, others[tls.OVN.key], identity)}
            for key, identity in identities(files_of(blueprint, node))}


def test_a_compute_s_keys_open_only_the_relay_and_qemu(opened: Opened, tmp_path: Path) -> None:
    blueprint = opened.blueprint(opened.store())
    assert opens(tmp_path, blueprint, "cmp1") == {CHASSIS: {relay.IDENTITY.ca},
                                                  **{key: {QEMU_CA, PROXY_CA} for key in QEMU}}
    assert opens(tmp_path, blueprint, "ctl1")["/etc/nova/tls/node.pem"] >= {QEMU_CA, tls.OVN.ca}


async def test_after_a_new_ca_a_compute_s_former_keys_open_nothing(opened: Opened, tmp_path: Path) -> None:
    store = opened.store()
    before = opened.blueprint(store)
    for stage in (certificates._add, certificates._switch, certificates._drop):
        context = SimpleNamespace(opened=opened, store=store, site=opened.site(store))
        await stage((tls.CHASSIS_AUTHORITY, tls.QEMU_AUTHORITY), context)
    after = opened.blueprint(store)
    assert all(opens(tmp_path, after, "cmp1").values())
    stale = replace(after, files={**after.files, "cmp1": before.files["cmp1"]})
    assert opens(tmp_path, stale, "cmp1") == {key: set() for key in (CHASSIS, *QEMU)}


def test_computes_connect_only_to_a_listener_with_ovn_s_role(opened: Opened) -> None:
    blueprint = opened.blueprint_with_placeholders()
    remotes = json.loads(files_of(blueprint, "ctl1")[relay.CONFIG])["remotes"]
    assert {name: each["role"] for name, each in remotes.items() if not name.startswith("punix:")} == {
        "pssl:16652:192.168.52.11": "ovn-controller"}
    used = [port for text in files_of(blueprint, "cmp1").values()
            for port in re.findall(rb"ssl:192\.168\.52\.11:(\d+)", text)]
    assert used == [b"16652"] * 2
    before_the_switch = graph.ancestors(blueprint.needs, f"ovn: restart {chassis.SETUP_UNIT}")
    assert f"ovn: start {relay.UNIT}" in before_the_switch


def test_former_keys_work_until_everything_has_moved(opened: Opened) -> None:
    settings = replace(opened.cluster.tls, former_keys=("cmp1", "cmp2"))
    moving = replace(opened, cluster=replace(opened.cluster, tls=settings))
    first, last = (each.blueprint(opened.store()) for each in (moving, opened))
    assert [bool(re.search(rb"dport 16642 .*192\.168\.52\.21", files_of(each, "ctl1")[nftables.RULESET]))
            for each in (first, last)] == [True, False]
    assert [len(trust.leftovers(each.cluster).steps) for each in (moving, opened)] == [0, 1]
    assert [set(dict(identities(files_of(each, "cmp1")))) for each in (first, last)] == [
        {CHASSIS}, {CHASSIS, *QEMU}]
    assert files_of(first, "cmp1")[QEMU_CA] == files_of(last, "cmp1")[QEMU_CA]
    assert [step for step in last.stamps if first.stamps[step] != last.stamps[step]] == [
        f"firewall: restart {nftables.UNIT}"]
