"""Whether a DRBD volume can be synchronised without overwriting data.

DRBD's metadata say nothing about a disk that was used before DRBD: ``create-md`` on an existing file system
leaves it marked as never used. So the contents of both disks decide, and the operator confirms the source.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.volumes import DEVICES, MirroredVolume
from fournines.layers.drbd.health import Device
from fournines.layers.drbd.split import side_of


def objection(volume: MirroredVolume, sides: Mapping[str, Device]) -> str:
    """Why the sides must not be synchronised; empty if nothing would be lost."""
    holders = {node: side for node, side in sides.items() if not side.used and side.data}
    found = " and ".join(f"{volume.disk} on {node} holds {side.data}" for node, side in holders.items())
    in_use = [node for node, side in sides.items() if side.used]
    if in_use:
        return f"{found}, which the replica on {in_use[0]} would overwrite" if holders else ""
    if len(holders) > 1:
        return f"{found}: one would overwrite the other"
    if not holders:
        return (f"existing_data names {volume.existing_data}, but {volume.disk} is blank there"
                if volume.existing_data else "")
    ((node, side),) = holders.items()
    if side.filesystem != volume.filesystem:
        return f"{found}, and only {volume.filesystem} can be adopted"
    for other, replica in sides.items():
        if replica.capacity_bytes < side.filesystem_bytes:
            return (f"{found} of {side.filesystem_bytes} bytes, but {volume.disk} on {other} has room for "
                    f"{replica.capacity_bytes} beside DRBD's metadata: enlarge that device")
    if volume.existing_data != node:
        return f"{found}; to keep it and copy it to the other node, set existing_data: {node}"
    return ""


@dataclass(frozen=True, slots=True)
class NothingOverwritten:
    """Both disks were read, and the synchronisation overwrites only a blank one."""

    volume: MirroredVolume
    nodes: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        seen = {each: side_of(snapshot, each, self.volume.name) for each in self.nodes}
        sides = {each: side for each, side in seen.items() if isinstance(side, Device)}
        consulted = tuple((each, f"{DEVICES}.{self.volume.name}.data",
                           sides[each].data if each in sides else str(side)) for each, side in seen.items())
        if len(sides) < len(seen):
            return Evaluation(None, "; ".join(f"{each}: {side}" for each, side in seen.items()
                                              if each not in sides), consulted)
        problem = objection(self.volume, sides)
        return Evaluation(not problem, problem or str(self), consulted)

    def __str__(self) -> str:
        return f"synchronising {self.volume.name} overwrites no data"
