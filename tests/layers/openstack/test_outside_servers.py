"""The probe of servers outside the cluster, against sockets on the loopback."""

from __future__ import annotations

import socket
import threading

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.findings import Severity
from fournines.layers.openstack.housekeeping.outside_servers import PROBE
from fournines.on_node.openstack import outside_servers

from .test_limits import everything


def test_a_server_that_only_accepts_connections_is_silent():
    with socket.create_server(("127.0.0.1", 0)) as hung:
        port = hung.getsockname()[1]
        urls = [f"{scheme}://127.0.0.1:{port}" for scheme in ("ldap", "ldaps", "https", "nfs")]
        assert outside_servers.problems(urls, 0.1) == dict.fromkeys(urls, "timed out")


@pytest.mark.parametrize(("reply", "problem"), [(b"0", ""), (b"", "it closes the connection")])
def test_any_reply_counts(reply, problem):
    def serve():
        with server.accept()[0] as link:
            link.recv(100)
            link.sendall(reply)

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve).start()
        assert outside_servers.ask_server(f"ldap://127.0.0.1:{server.getsockname()[1]}", 30) == problem


def test_a_silent_resolver_is_named_unless_the_name_needs_none(tmp_path, monkeypatch):
    for name, text in (("HOSTS", "127.0.0.1 listed.example.org\n"), ("RESOLVERS", "nameserver 127.0.0.1\n")):
        (tmp_path / name).write_text(text)
        monkeypatch.setattr(outside_servers, name, tmp_path / name)
    with socket.socket(type=socket.SOCK_DGRAM) as resolver:
        resolver.bind(("127.0.0.1", 0))
        monkeypatch.setitem(outside_servers.PORTS, "dns", resolver.getsockname()[1])
        assert outside_servers.ask_resolvers("dns://listed.example.org", 0.1) == ""
        assert outside_servers.ask_resolvers("dns://ldap.example.org", 0.1) == "no reply from 127.0.0.1"
        assert resolver.recv(512)[12:] == b"\4ldap\7example\3org\0\0\1\0\1"


def test_each_server_has_a_warning_with_its_name(tmp_path):
    blueprint = everything(tmp_path, "ldap_domains: {corp: {urls: ['ldaps://192.0.2.1'], users: dc=org}}",
                           "openid_connect: {issuer: 'https://192.0.2.2', client_id: cloud}",
                           "volume_backends: {filer: {nfs: 'filer:/volumes'}}").blueprint_with_placeholders()
    (probe,) = (probe for probe in blueprint.probes if probe.name == PROBE)
    problems = {word: "timed out" for word in probe.requests["ctl1"].argv if "://" in word}
    snapshot = Snapshot({"ctl1": {PROBE: problems}}, {})
    assert [invariant.name for invariant in blueprint.invariants if invariant.severity is Severity.WARNING
            and invariant.holds.evaluate(snapshot, "").because == "ctl1: timed out"] == [
        "the LDAP server ldaps://192.0.2.1 replies", "the OpenID provider https://192.0.2.2 replies",
        "the NFS server filer replies", "every DNS resolver for filer replies"]
