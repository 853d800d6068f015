"""``rotate public-certificate`` on fake nodes."""

from __future__ import annotations

from dataclasses import make_dataclass
from datetime import timedelta
from pathlib import Path

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.steps import files_of
from fournines.cluster.tls import authority, pem
from fournines.layers.common import tls
from fournines.layers.common.layer import Layer
from fournines.layers.haproxy import tls_config
from fournines.layers.openstack.spec import ApiSpec
from store_cluster import FRONT, NODES, READ_BY_RULES, STORE, World

COMMAND = ("rotate", "public-certificate")
LOAD = Run((*NODE_PYTHON, tls_config.SCRIPT, tls_config.SOCKET))
ROOT = authority.create("company")


def renew(root: str = ROOT) -> bytes:
    issued = authority.issue(root, "cloud", ["192.0.2.101"])
    Path("root.pem").write_text(pem.certificates(root))
    Path("cloud.pem").write_text(pem.certificates(issued))
    Path("cloud.key").write_text(pem.key(issued))
    return pem.certificates(issued).encode()


def having(world: World, certificate: bytes) -> list[str]:
    path = tls.endpoint_path("internal")
    return [name for name, node in world.nodes.items() if certificate in node.files[path].content]


@pytest.fixture
def loads(file: Path, world: World, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Applies a cluster. The list gets each node that loads its certificates afterwards."""
    def certificates(site):
        (reload,) = tls_config.reloads(site, files_of("loadbalancer"))
        return Contribution(files={node.name: tls_config.files(site, node) for node in site.cluster.nodes},
                            steps=(reload.step(site),), probes=(reload.probe(),))

    def layer(name, exchange=lambda *_: Exchange(), contribute=lambda _: Contribution()):
        spec = make_dataclass(name, (), bases=(ApiSpec,) if name == "api" else (), frozen=True,
                              namespace={**READ_BY_RULES, "DEFAULTS": ()})
        return Layer(name, spec, (), exchange, contribute)

    layers = (layer("host"), layer("api"), STORE, FRONT,
              layer("loadbalancer", lambda cluster, _: Exchange(secrets=(*tls.needs(cluster),)),
                    certificates))
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.layers.SPECS", {layer.name: layer.spec for layer in layers})
    file.write_text(file.read_text() + "  host: {}\n  api: {services: [keystone]}\n  loadbalancer: {}\n"
                    "tls: {internal: {certificate: cloud.pem, key: cloud.key, ca: root.pem}}\n")
    loaded = []
    for name, node in world.nodes.items():
        node.script(LOAD, lambda _, name=name: loaded.append(name) or {"rc": 0})
    renew()
    assert run("apply") == 0
    loaded.clear()
    return loaded


def test_it_is_loaded_once_and_recorded(world: World, loads: list[str]) -> None:
    certificate = renew()
    assert (run(*COMMAND), run(*COMMAND), run("plan")) == (0, 0, 0)
    assert having(world, certificate) == loads == list(NODES)
    assert run("pull") == 0
    assert Path("cloud.pem").read_bytes() == certificate


def test_an_unreachable_controller_gets_it_from_the_next_run(world: World, loads: list[str]) -> None:
    certificate, lost = renew(), world.nodes[NODES[0]]
    lost.unreachable = "it is off"
    assert run(*COMMAND) != 0
    assert having(world, certificate) == loads == list(NODES[1:])
    lost.unreachable = ""
    assert run(*COMMAND) == 0
    assert having(world, certificate) == sorted(loads) == list(NODES)


def test_another_root_and_an_expired_certificate_are_refused(loads: list[str], monkeypatch, capsys) -> None:
    renew(authority.create("another"))
    assert run(*COMMAND) != 0
    assert "another ca" in capsys.readouterr().err
    monkeypatch.setattr(authority, "LIFETIME", timedelta(hours=-1))
    renew()
    assert run(*COMMAND) != 0
    assert "expired" in capsys.readouterr().err
    assert loads == []
