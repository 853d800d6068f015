"""Whether the file system at a volume's path is the volume's own, by its UUID.

A path can lead to another LUN on another node or after a change to the array. So every node records the UUID
before Pacemaker may mount the volume there, and a file system with another UUID is refused.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fournines.blueprint.predicate import Evaluation, OnAny
from fournines.blueprint.reasons import about, overall
from fournines.blueprint.resources import Runs
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.volumes import DISKS, SharedVolume
from fournines.layers.san.health import Seen, fact


def expected_uuids(volume: SharedVolume, seen: Mapping[str, Seen], *, managed: bool) -> set[str]:
    """What the volume's UUID must be, from the first source that has one: the cluster file, the nodes'
    records, the node that made the file system, and the mount that Pacemaker runs (``managed``) in a cluster
    deployed before UUIDs were recorded."""
    sources = ({volume.uuid.lower()}, {each.recorded for each in seen.values()},
               {each.uuid for each in seen.values() if each.made_here},
               {each.uuid for each in seen.values() if each.mounted and managed})
    return next((found - {""} for found in sources if found - {""}), set())


def objection(volume: SharedVolume, node: str, here: Seen, expected: set[str]) -> str:
    """Why the node must not mount what it sees; empty if it may."""
    where = f"{volume.disk} on {node}"
    if here.same_as:
        return f"{where} is the same disk as volume {' and '.join(here.same_as)}"
    if not here.uuid:
        return f"{where} has no {volume.filesystem} file system ({here.holds})"
    if not expected:
        return (f"{where} has a file system that this cluster did not make; to adopt it, set "
                f"uuid: {here.uuid} on volume {volume.name}")
    if expected != {here.uuid}:
        return f"{where} has the UUID {here.uuid}, expected {' or '.join(sorted(expected))}"
    return ""


@dataclass(frozen=True, slots=True)
class OwnFileSystem:
    """The node sees the volume's own file system at its path, and at no other volume's."""

    volume: SharedVolume
    nodes: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        volume = self.volume
        values = {each: fact(volume, "").seen(snapshot, each) for each in self.nodes}
        seen = {each: value for each, value in values.items() if isinstance(value, Seen)}
        managed = OnAny(self.nodes, Runs(volume.mounted_id, self.nodes)).evaluate(snapshot, node)
        consulted = (*((each, f"{DISKS}.{volume.name}", str(value)) for each, value in values.items()),
                     *managed.consulted)
        if node not in seen:
            return Evaluation(None, about(node, str(values[node])), consulted)
        problem = objection(volume, node, seen[node],
                            expected_uuids(volume, seen, managed=managed.truth is True))
        return Evaluation(not problem, overall(problem) if problem else about(node, str(self)), consulted)

    def __str__(self) -> str:
        return f"{self.volume.disk} has the file system of volume {self.volume.name}"
