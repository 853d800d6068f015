"""``rotate ca``, and the repair of expired certificates, on fake nodes."""

from __future__ import annotations

import os
import subprocess
from dataclasses import make_dataclass, replace
from datetime import timedelta
from pathlib import Path

import pytest
from cryptography import x509

from cli.test_apply import file as file
from cli.test_apply import run
from fournines import api
from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Failed, Run, Unit
from fournines.cluster.needs import TLS_AUTHORITY
from fournines.cluster.secrets import SecretStore
from fournines.cluster.tls import authority, pem
from fournines.engine.compile import compile
from fournines.layers import LAYERS
from fournines.layers.common import tls
from fournines.layers.common.layer import Layer
from fournines.layers.host import trust
from fournines.operations.rotate import certificates
from store_cluster import FRONT, FRONT_UNIT, NODES, READ_BY_RULES, STORE, World, front

EXAMPLES = Path(__file__).parents[2] / "examples"
LOAD = Run(("load-certificate",))


def with_tls(site):
    reload = tls.Reload("front", "front", tls.NODE, NODES, dict.fromkeys(NODES, (LOAD,)),
                        needs=(f"front: restart {FRONT_UNIT}",))
    return replace(front(site), files=dict.fromkeys(NODES, (NodeFile("/etc/front.conf", tls.CA.encode()),)),
                   steps=(reload.step(site),), probes=(reload.probe(),))


class Fronts:
    """Each node's front reads the CAs only at its start, and its certificate also when it is told to."""

    def __init__(self, world: World) -> None:
        self.world, self.trusted, self.shown, self.rejections = world, {}, {}, 0
        for name, node in world.nodes.items():
            node.script(lambda request: isinstance(request, Run) and (
                request.argv[0] in ("update-ca-certificates", *LOAD.argv) or FRONT_UNIT in request.argv),
                {"rc": 0})
            node.script(lambda request: "crl2pkcs7" in str(getattr(request, "argv", "")),
                        lambda request, name=name: self._dates(name, request.argv[-1]))
            node.script(lambda request, name=name: self._hear(name, request), None)

    def read(self, node: str, path: str) -> list[x509.Certificate]:
        return x509.load_pem_x509_certificates(self.world.nodes[node].files[path].content)

    def _dates(self, node, path):
        if path not in self.world.nodes[node].files:
            return Failed("no such file")
        return {"stdout": "".join(f"  Not After : {each.not_valid_after_utc:%b %d %H:%M:%S %Y} GMT\n"
                                  for each in self.read(node, path))}

    def _hear(self, node, request) -> bool:
        argv = getattr(request, "argv", ())
        starts = (isinstance(request, Unit) and request.unit == FRONT_UNIT and "start" in request.act
                  ) or argv[-2:] == (FRONT_UNIT, "restart")
        if starts:
            self.trusted[node] = {each.subject for each in self.read(node, tls.CA)}
        if starts or argv[-1:] == LOAD.argv:
            self.shown[node] = self.read(node, tls.NODE.certificate)[0]
            self.rejections += sum(each.issuer not in cas for each in self.shown.values()
                                   for cas in self.trusted.values())
        return False

    def have_only(self, stored: str) -> bool:
        (ca,) = x509.load_pem_x509_certificates(pem.certificates(stored).encode())
        return all(self.trusted[node] == {ca.subject} == {self.shown[node].issuer} for node in NODES)


@pytest.fixture
def fronts(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> Fronts:
    def layer(name, exchange, contribute):
        spec = make_dataclass(name, (), frozen=True, namespace=READ_BY_RULES)
        return Layer(name, spec, (), exchange, contribute)

    layers = (layer("host", lambda cluster, _: Exchange(secrets=(*tls.needs(cluster),)), trust.contribution),
              layer("loadbalancer", lambda *_: Exchange(), lambda site: Contribution()),
              STORE, replace(FRONT, after=("host", "store"), contribute=with_tls))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.layers.SPECS", {each.name: each.spec for each in layers})
    file.write_text(file.read_text().replace("release: zed", "release: 2025.1")
                    + "  host: {}\n  loadbalancer: {}\ntls: {}\n")
    made = Fronts(world)
    assert run("apply") == 0
    world.events.clear()
    return made


def stored_ca(file: Path) -> str:
    return api.load(file).store().get(TLS_AUTHORITY)


class Killed(BaseException):
    pass


def kill_after_write(number: int, *argv: str) -> None:
    writes = iter(range(9))

    def then_dying(write):
        def write_then_die(*arguments, **keywords):
            result = write(*arguments, **keywords)
            if next(writes) == number:
                raise Killed
            return result

        return write_then_die

    with pytest.MonkeyPatch.context() as patch:
        for name in ("renew_certificates", "put"):
            patch.setattr(SecretStore, name, then_dying(getattr(SecretStore, name)))
        with pytest.raises(Killed):
            run(*argv)


@pytest.mark.parametrize(("write", "with_apply"), [(0, False), (0, True), (1, True), (2, False)])
def test_no_node_ever_rejects_another_although_the_replacement_is_killed(fronts, file, write, with_apply):
    old = stored_ca(file)
    kill_after_write(write, "rotate", "ca", "--yes")
    assert not with_apply or run("apply") == 0
    assert run("rotate", "ca", "--yes") == 0
    assert pem.each_key(stored_ca(file)) != pem.each_key(old)
    assert (fronts.have_only(stored_ca(file)), fronts.rejections) == (True, 0)
    assert fronts.world.events == [f"{node} restart {FRONT_UNIT}" for node in NODES] * 2
    assert run("plan") == 0


def test_after_preparing_the_old_ca_still_signs(fronts, file):
    before = dict(fronts.shown)
    for _ in range(2):
        assert run("rotate", "ca", "--prepare", "--yes") == 0
    assert (fronts.shown, [len(each) for each in fronts.trusted.values()]) == (before, [2] * 3)
    store = api.load(file).store()
    for key in pem.each_key(stored_ca(file)):
        assert key.splitlines()[1] not in store.mask(key)
    assert run("rotate", "ca", "--yes") == 0
    assert (fronts.have_only(stored_ca(file)), fronts.rejections) == (True, 0)


def expire(fronts: Fronts, file: Path, lifetime: str) -> None:
    opened = api.load(file)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(authority, lifetime, timedelta(hours=-1))
        opened.store().renew_certificates(tls.needs(opened.cluster), {TLS_AUTHORITY: authority.create("demo")}
                                          if lifetime == "CA_LIFETIME" else {})
    for name, items in opened.blueprint(opened.store()).files.items():
        files = fronts.world.nodes[name].files
        files |= {item.path: replace(files[item.path], content=item.content) for item in items}


@pytest.mark.parametrize(("lifetime", "command", "other"), [
    ("LIFETIME", "rotate certificates --apply", "rotate ca"),
    ("CA_LIFETIME", "rotate ca", "rotate certificates --apply")])
def test_every_message_names_the_command_that_repairs(fronts, file, capsys, lifetime, command, other):
    expire(fronts, file, lifetime)
    for argv in ("verify", "status", "apply", f"{other} --yes"):
        capsys.readouterr()
        assert run(*argv.split()) == 1 or argv == "status"
        assert f"fournines {command}" in " ".join("".join(capsys.readouterr()).split()), argv
    assert run(*command.split(), "--dry-run") == 2
    kill_after_write(0, *command.split(), "--yes")
    assert run(*command.split(), "--yes") == 0
    assert fronts.have_only(stored_ca(file))
    assert (run("verify"), run("plan")) == (0, 0)


@pytest.mark.parametrize(("load", "state", "restarted"), [
    ("true", "active", False), ("false", "active", True), ("false", "activating", True),
    ("false", "inactive", False)])
def test_only_a_member_that_cannot_load_its_certificate_is_restarted(tmp_path, load, state, restarted):
    (tmp_path / "systemctl").write_text(f'#!/bin/sh\n[ "$1" = is-active ] && echo {state} || echo "$@"\n')
    (tmp_path / "systemctl").chmod(0o755)
    done = subprocess.run(["sh", "-c", certificates._LOAD_OR_RESTART, "sh", "a.service", "restart", load],
                          env={"PATH": f"{tmp_path}:{os.defpath}"}, capture_output=True, check=True)
    assert done.stdout == b"--no-block restart a.service\n" * restarted


def test_the_clouds_services_restart_only_when_the_trusted_cas_change(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / "cloud.yaml").write_text((EXAMPLES / "cloud.yaml").read_text())
    opened = api.load(tmp_path / "cloud.yaml")
    secrets = opened.secrets(opened.store())
    trusting = secrets[TLS_AUTHORITY] + authority.create("cloud")
    first, both, switched = (compile(opened.cluster, opened.timers, {**secrets, TLS_AUTHORITY: ca}, LAYERS)
                             for ca in (secrets[TLS_AUTHORITY], trusting,
                                        certificates.replacement.switched(trusting)))
    units = {first.step(step).unit.partition(".")[0] for step in first.stamps
             if first.stamps[step] != both.stamps[step]}
    assert units >= {"mariadb", "rabbitmq-server", "memcached", "etcd", "haproxy", "ovn-northd", "keystone",
                     "nova-compute"}
    assert units.isdisjoint({"keepalived", "ceph-osd", "libvirtd", "openvswitch-switch", "ovn-controller"})
    assert both.stamps == switched.stamps
    assert [[each.remedy for each in blueprint.invariants if "rotation" in each.name]
            for blueprint in (first, both)] == [[], ["fournines rotate ca"]]
