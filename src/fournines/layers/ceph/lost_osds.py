"""Purge the OSDs that a reinstalled node has lost.

OSDs on disks that survived the installation start again with their data. So only when all the node's devices
have an active OSD is it known that its other OSDs are gone.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.predicate import All, Fact, FirstKnown, OnEvery, Predicate
from fournines.blueprint.replies import Completed
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import Gate, On, Step, start_of
from fournines.layers.ceph import health
from fournines.layers.ceph.procedures import COMMAND_S, MANAGERS, OSDS, START_S
from fournines.layers.ceph.topology import Topology

RECOVERED, INACTIVE = "ceph: wait for the recovery", "ceph.inactive placement groups"
RECOVERY_S = 3600.0   # without progress
_ENOENT = 2
_PURGE_DOWN = ('set -e; down=$(ceph osd tree-from "$1" down); '
               'for osd in $(echo "$down" | grep -o "osd[.][0-9]*"); do ceph osd purge "$osd" --force; done')


@dataclass(frozen=True, slots=True)
class CrushHost:
    """A storage node in the CRUSH map."""

    exists: bool
    osds: tuple[str, ...] = ()
    down: tuple[str, ...] = ()

    @property
    def all_down(self) -> bool:
        """None of its OSDs is up."""
        return self.down == self.osds


@replies.command
def parse_host(done: Completed) -> CrushHost:
    """From ``ceph osd tree-from``."""
    if done.code == _ENOENT:
        return CrushHost(exists=False)
    with replies.or_unreadable("not a CRUSH tree"):
        items = json.loads(done.stdout)["nodes"]
        osds = {item["name"]: item["status"] for item in items if item["type"] == "osd"}
    return CrushHost(True, tuple(osds), tuple(name for name, status in osds.items() if status != "up"))


@replies.json_text("not a summary of placement groups")
def parse_inactive(report: Any) -> tuple[str, ...]:
    """From ``ceph pg stat``: the states of placement groups that cannot serve all their objects."""
    states = [each["name"] for each in report["pg_summary"]["num_pg_by_state"]]
    inactive = tuple(state for state in states
                     if "active" not in state.split("+") or "stale" in state or "unfound" in state)
    if inactive == ("unknown",):   # as for a while after a failover of the manager
        raise Unreadable("Ceph's manager has not heard of all placement groups")
    return inactive


def host_probe(monitors: tuple[str, ...], node: str) -> Probe:
    """Its value is a ``CrushHost``."""
    request = Run(("ceph", "osd", "tree-from", node, "--format=json"), check=False)
    return Probe(host_name(node), dict.fromkeys(monitors, request), parse_host, costly=True)


def host_name(node: str) -> str:
    """The name of ``host_probe``."""
    return f"ceph.host {node}"


def inactive_probe(monitors: tuple[str, ...]) -> Probe:
    """The probe for ``all_active``."""
    return Probe(INACTIVE, dict.fromkeys(monitors, Run(("ceph", "pg", "stat", "--format=json"))),
                 parse_inactive, costly=True)


def all_active(monitors: tuple[str, ...]) -> Predicate:
    """The running OSDs have every object."""
    return FirstKnown(monitors, Fact(INACTIVE, desired=()))


def probes(ceph: Topology, joining: tuple[str, ...]) -> tuple[Probe, ...]:
    """One monitor is enough, because these steps run after all are in the quorum."""
    first = ceph.monitors[:1]
    return (inactive_probe(first), *(host_probe(first, node) for node in joining)) if joining else ()


def steps(ceph: Topology, joining: tuple[str, ...]) -> Iterator[Step]:
    """``joining`` are the storage nodes that enter the cluster."""
    if not joining:
        return
    first, started = ceph.monitors[:1], OnEvery(joining, health.OSDS_ACTIVE)

    def wait(name: str, why: str, holds: Predicate, within_s: float, *needs: str) -> Step:
        return Step(name, On.FIRST, dict.fromkeys(first, ()), why, unless=holds, needs=needs,
                    until=Gate(holds, within_s, health.recovery(first)))

    serving = All((started, all_active(first)))
    peered = wait("ceph: wait for the new OSDs", "an OSD that is down may have the only copy of an object",
                  serving, START_S, start_of("ceph", OSDS), start_of("ceph", MANAGERS))
    none_down = All((started, *(Fact(host_name(node), "down", desired=()) for node in joining)))
    purge = Step("ceph: purge lost OSDs", On.FIRST,
                 dict.fromkeys(first, tuple(Run(("sh", "-c", _PURGE_DOWN, "sh", node), timeout_s=START_S)
                                            for node in joining)),
                 "their disks were replaced or wiped", unless=none_down, until=Gate(none_down, COMMAND_S),
                 needs=(peered.name,))
    yield from (peered, purge)
    yield wait(RECOVERED, "the cluster tolerates another failure only when every object has all its replicas",
               All((none_down, Fact(health.CLUSTER, "clean", reason="placement_groups"))), RECOVERY_S,
               purge.name)
