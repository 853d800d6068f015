"""The status that users get: the engine's verdict on the cluster's health, and its capacity."""

from __future__ import annotations

from dataclasses import dataclass, field

from fournines.blueprint.capacity import Capacity
from fournines.engine.status import Status


@dataclass(frozen=True, slots=True)
class CloudStatus(Status):
    """The state of the cluster, and how full it is."""

    capacity: Capacity = field(default_factory=Capacity)
    """It has no effect on ``state``."""


def capacity_of(status: Status) -> Capacity:
    """Empty for a status of health alone."""
    return status.capacity if isinstance(status, CloudStatus) else Capacity()
