"""The settings of the san layer in the cluster file."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Annotated

from fournines.blueprint.volumes import VOLUMES, SharedVolume, sound
from fournines.cluster.changes.impact import NEEDED
from fournines.cluster.notation import Wrong

_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class SanSpec:
    """File systems on shared disks, such as a storage array's, each mounted on one node at a time.

    The array and the paths to it must have no single point of failure.
    volumes: the disks and their mount points."""

    CHANGES = NEEDED

    volumes: Annotated[tuple[SharedVolume, ...], VOLUMES]

    def __post_init__(self) -> None:
        sound(self.volumes, "volume")
        named = [each for each in self.volumes if each.uuid]
        for each in named:
            if not _UUID.fullmatch(each.uuid):
                raise Wrong(f"has volume {each.name} with uuid {each.uuid}",
                            f"write the UUID that blkid {each.disk} prints")
        if len({each.uuid.lower() for each in named}) < len(named):
            raise Wrong("has two volumes with the same uuid", "give each its own file system")
