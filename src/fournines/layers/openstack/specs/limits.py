"""The settings that bound what tenants store."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated

from fournines.cluster.changes.impact import Harmless, disruptive
from fournines.cluster.notation import Wrong

MOVES_STAGING = disruptive("images that are staged but not yet imported must be staged again")
_MOST_QUOTA = 1_000_000_000
_MOST_SCRATCH_GIB = 16_000   # ext4 holds no larger file


@dataclass(frozen=True, slots=True)
class Quotas:
    """Default quotas for the services that upstream leaves unlimited. 0 is no limit.

    image_gib: each project's images and snapshots in Glance. object_gib: each project's objects in Swift.
    records: each project's secrets, orders, containers and consumers in Barbican, alarms in Aodh, and parts
    of load balancers in Octavia, and each user's credentials in Keystone. Each kind is counted separately.
    """

    image_gib: Harmless[int] = 1000
    object_gib: Harmless[int] = 1000
    records: Harmless[int] = 500

    def __post_init__(self) -> None:
        for key in ("image_gib", "object_gib", "records"):
            if not 0 <= getattr(self, key) <= _MOST_QUOTA:
                raise Wrong(f"has {key} {getattr(self, key)}", f"write 1 to {_MOST_QUOTA}, or 0 for no limit")


@dataclass(frozen=True, slots=True)
class Scratch:
    """Two file systems on each controller: one for Glance's imports, and one for Cinder's conversions.

    size_gib: the size of each. It takes disk space only while it holds data.
    in_memory: keep them in memory. This is for a lab whose host has no loop devices.
    """

    size_gib: Annotated[int, MOVES_STAGING] = 50
    in_memory: Annotated[bool, MOVES_STAGING] = False

    def __post_init__(self) -> None:
        if not 1 <= self.size_gib <= _MOST_SCRATCH_GIB:
            raise Wrong(f"has size_gib {self.size_gib}", f"write 1 to {_MOST_SCRATCH_GIB}")
