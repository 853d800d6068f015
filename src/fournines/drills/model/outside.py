"""The values of a drill from outside: on any OpenStack cloud, with only a tenant's credentials."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum

from fournines.drills.model.jobs import JobOptions
from fournines.drills.model.tenant import TenantOptions

OBSERVE = "observe"
WITHIN_S, INTERVAL_S, SLOW_S = 30.0, 2.0, 3.0
RAN_TO_ITS_END = "the run is not interrupted"


class Upload(StrEnum):
    """The client paths that store data through an API, by their names in ``--skip``."""

    IMAGES = "images"
    OBJECTS = "objects"


@dataclass(frozen=True, slots=True)
class ObserveOptions:
    """The user's choices. Without ``during`` and ``watch_s``, the run lasts until Ctrl-C."""

    within_s: float = WITHIN_S
    """The recovery target: the longest gap that a client may see."""
    during: str = ""
    """A shell command. The run lasts as long as it does."""
    watch_s: float | None = None
    """How long the run lasts, at least."""
    interval_s: float | None = None
    """Between two requests of one client path. None for ``INTERVAL_S``, or less for a short target."""
    slow_s: float = SLOW_S
    """A response that takes longer counts as part of a gap."""
    read_only: bool = False
    skip: frozenset[Upload] = frozenset()
    instance: TenantOptions = field(default_factory=TenantOptions)
    """The paths into an instance need its ``image`` or its ``server``."""
    external_network: str = ""
    """The name or ID of the network for a new instance's floating IP."""
    jobs: JobOptions | None = None
    expect: tuple[str, ...] = ()
    network: str = ""
    """The name or ID of an existing network on which this host reaches instances at their fixed addresses."""


@dataclass(frozen=True, slots=True)
class Mark:
    """A moment that the operator has labelled."""

    at_s: float
    label: str
