"""The settings of the storage layer in the cluster file."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from fournines.blueprint.volumes import VOLUMES, MirroredVolume, sound
from fournines.cluster.changes.impact import NEEDED, Harmless
from fournines.cluster.notation import Wrong


@dataclass(frozen=True, slots=True)
class StorageSpec:
    """DRBD volumes that are replicated between two nodes, and mounted on one by Pacemaker.

    resources: the volumes.
    resync_mib_s: the resync rate in MiB/s. Choose what the replication network and the disks can spare.
    activity_log_mib: how much of a device can be written without a metadata update. That much is resynced
    after the primary is lost. DRBD counts it in extents of 4 MiB, and needs at least 67."""

    CHANGES = NEEDED

    resources: Annotated[tuple[MirroredVolume, ...], VOLUMES]
    resync_mib_s: Harmless[int] = 100
    activity_log_mib: Harmless[int] = 268

    def __post_init__(self) -> None:
        sound(self.resources, "resource", ("name", "minor", "port", "disk", "mount"))
        for each in self.resources:
            if not 0 <= each.minor <= 255:
                raise Wrong(f"has resource {each.name} with minor {each.minor}", "write 0 to 255")
            if not 1 <= each.port <= 65535:
                raise Wrong(f"has resource {each.name} with port {each.port}",
                            "write 1 to 65535; DRBD usually uses ports from 7700")
        if not 1 <= self.resync_mib_s <= 4000:
            raise Wrong(f"has resync_mib_s {self.resync_mib_s}", "write 1 to 4000")
        if not 268 <= self.activity_log_mib <= 26132:
            raise Wrong(f"has activity_log_mib {self.activity_log_mib}", "write 268 to 26132")
