"""The fake store cluster with a host layer, so that its nodes can be drained and rebooted."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path
from typing import ClassVar

import pytest

from cli.test_apply import CLUSTER, run
from fournines.blueprint import drained
from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.requests import Reply
from fournines.layers.common.layer import Layer, Site
from fournines.layers.host import maintenance as host
from fournines.layers.host import power
from store_cluster import FRONT, NODES, STORE, FrontSpec, World, idle


@dataclass(frozen=True)
class HostSpec(FrontSpec):
    """No settings. The rules of every cluster file read these."""

    hosts: ClassVar[dict[str, object]] = {}
    controller_cpus = controller_memory_gib = 0


def marks_of(site: Site) -> Contribution:
    nodes = tuple(node.name for node in site.cluster.nodes)
    return Contribution(probes=(drained.probe(nodes),), invariants=(host.invariant(nodes),)).plus(
        power.contribution(nodes))


HOST = Layer("host", HostSpec, (), lambda cluster, timers: Exchange(), marks_of, lifecycle=idle)


@dataclass
class Boots:
    """The reboots so far, each with the nodes that were marked at that moment."""

    world: World
    seen: list[tuple[str, dict[str, str]]] = field(default_factory=list)
    stays_off: str = ""

    def marks(self) -> dict[str, str]:
        return {name: node.files[drained.MARK].content.decode().strip()
                for name, node in self.world.nodes.items() if drained.MARK in node.files}

    def reboot(self, name: str) -> Reply:
        self.seen.append((name, self.marks()))
        if name == self.stays_off:
            self.world.nodes[name].unreachable = "it is off"
        return {"rc": 0}

    def boot_id(self, name: str) -> Reply:
        return {"stdout": f"boot-{[each for each, _ in self.seen].count(name)}"}


@pytest.fixture
def boots(file: Path, world: World, monkeypatch: pytest.MonkeyPatch, capsys) -> Boots:
    layers = (HOST, STORE, FRONT)
    monkeypatch.setattr("fournines.layers.LAYERS", layers)
    monkeypatch.setattr("fournines.layers.SPECS", {layer.name: layer.spec for layer in layers})
    file.write_text(f"{CLUSTER}  host: {{}}\n")
    boots = Boots(world)
    for name, node in world.nodes.items():
        node.script(host.REBOOT, lambda _, name=name: boots.reboot(name))
        node.script(host.boot_ids(NODES).requests[name], lambda _, name=name: boots.boot_id(name))
    assert run("apply") == 0
    capsys.readouterr()
    return boots
