"""Probes and invariants for the shared disks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Singleton
from fournines.blueprint.predicate import Agree, All, Either, Fact, OnEvery, OnExactly, Predicate, Test
from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.volumes import DISKS as DISKS
from fournines.blueprint.volumes import SharedVolume
from fournines.layers.san.artifacts import SCRIPT

BLANK = "blank"


@dataclass(frozen=True, slots=True)
class Seen:
    """A disk as one node sees it."""

    holds: str                      # blank, "data: ..." or "unknown: ..."
    filesystem: str                 # empty where it has none
    uuid: str                       # of that file system
    mounted: bool                   # on this node
    recorded: str = ""              # the UUID that this node has accepted for the volume
    expected: str = ""              # the UUID in the cluster file, else the recorded one
    made_here: bool = False         # this node made the file system
    same_as: tuple[str, ...] = ()   # other volumes with the same device or UUID

    @property
    def readable(self) -> bool:
        """The node has a working path to the disk."""
        return not self.holds.startswith("unknown")

    @property
    def is_recorded(self) -> bool:
        """The disk has the file system that this node has accepted."""
        return bool(self.uuid) and self.uuid == self.recorded


@replies.json_text("unexpected output of shared_disk.py")
def parse_disks(disks: Any) -> dict[str, Seen]:
    """From ``shared_disk.py facts``. An earlier version of the script reports only the first four fields."""
    return {name: Seen(str(said["holds"]), str(said["filesystem"]), str(said["uuid"]), bool(said["mounted"]),
                       str(said.get("recorded", "")), str(said.get("expected", "")),
                       bool(said.get("made_here")), tuple(map(str, said.get("same_as", ()))))
            for name, said in disks.items()}


def probes(nodes: tuple[str, ...]) -> tuple[Probe, ...]:
    """The probe for all nodes."""
    ask = Run((*NODE_PYTHON, SCRIPT, "facts"), timeout_s=30)
    return (Probe(DISKS, dict.fromkeys(nodes, ask), parse_disks),)


def fact(volume: SharedVolume, field: str, test: Test = Test.EQ, desired: object = True) -> Fact:
    """A field of the node's view of the volume. An empty ``field`` selects the whole view."""
    return Fact(DISKS, f"{volume.name}.{field}".rstrip("."), test, desired)


def one_file_system(volume: SharedVolume, nodes: tuple[str, ...]) -> Predicate:
    """Every node sees the same file system."""
    return All((OnEvery(nodes, volume.has_data), Agree(nodes, DISKS, f"{volume.name}.uuid")))


def invariants(volumes: tuple[SharedVolume, ...], nodes: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    found = []
    for each in volumes:
        mounted, unrecorded = fact(each, "mounted"), fact(each, "recorded", Test.EQ, "")
        found += [
            Invariant(f"every node sees the same file system of {each.name}", one_file_system(each, nodes),
                      f"restore the path to {each.disk}, or map the right disk there: see lsblk"),
            Invariant(f"{each.name} has its recorded UUID on every node",
                      OnEvery(nodes, Either((fact(each, "is_recorded"), unrecorded))),
                      f"{each.disk} is unreadable or another disk there: put that node in standby "
                      "(crm node standby NODE) and correct the array's mapping"),
            Invariant(f"at most one node has {each.name} mounted",
                      Either((OnExactly(1, nodes, mounted), OnExactly(0, nodes, mounted))),
                      "two writers destroy the file system: power one off at once, then check it")]
    return tuple(found)


def singletons(volumes: tuple[SharedVolume, ...], nodes: tuple[str, ...]) -> tuple[Singleton, ...]:
    """Where each volume is mounted."""
    return tuple(Singleton(f"volume {each.name}", fact(each, "mounted"), nodes) for each in volumes)
