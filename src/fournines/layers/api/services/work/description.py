"""How a service describes its daemons' work: where its database records it, and how it is settled.

The SQL runs on a controller's own database member, which refuses it without quorum. Every change is one
conditional UPDATE, so a resource that has moved on meanwhile is left alone. The APIs' ``os-reset_status``
has no such condition, and ignores backups that never started.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum

DEAD_S = 90
"""A controller is dead after it has missed the heartbeats of this long, which its peers did record."""
STUCK_S, SLOW_STUCK_S = 15 * 60, 6 * 3600
"""A resource is stuck after this long in one state, or in a state in which data are copied."""
CHANGED = "COALESCE(t.updated_at, t.created_at)"
TOUCH = "updated_at = UTC_TIMESTAMP()"


def sql_list(values: Iterable[str]) -> str:
    """Constants of ours, for ``IN``."""
    return "(" + ", ".join(f"'{value}'" for value in values) + ")"


def unchanged_for(seconds: int) -> str:
    """The condition that the row ``t`` is at least that old."""
    return f"{CHANGED} < UTC_TIMESTAMP() - INTERVAL {seconds} SECOND"


INTERRUPTED = f"{CHANGED} <= %(until)s AND {unchanged_for(60)}"
"""The row ``t`` was in its state when the controller died, or got there during the failover, and has not
moved since. A message that a daemon has acknowledged is lost with it, and no row names that daemon."""


@dataclass(frozen=True, slots=True)
class Rule:
    """One change that the work watchdog makes for a dead controller."""

    name: str
    """The kind of resource, for the log."""
    outcome: str
    table: str
    condition: str
    """On the row ``t``. ``%(host)s`` is the controller, and ``%(until)s`` the end of its failover."""
    change: str
    """The assignments of the UPDATE."""
    key: str = "id"
    after_s: int = DEAD_S
    """Less only for a change that a live daemon undoes by itself."""
    writes_volume: bool = False
    """Wait until no client has the volume open. A controller that is only cut off may still write to it."""
    lost_with: tuple[str, ...] = ()
    """The units that do not repair this when they start. The rule also applies after a crash of one."""


class Evidence(Enum):
    """What ``repair`` must see outside the database before it changes a resource."""

    NONE = "nothing"
    UNUSED = "no client has the volume open"
    SAME_SIZE = "the back end has the size that Cinder records"
    ATTACHED = "libvirt has the volume in an instance"
    DETACHED = "libvirt has the volume in no instance"
    ON_ITS_HOST = "libvirt has the instance only on the host that Nova records"
    NO_DOMAIN = "libvirt has the instance on no host"


@dataclass(frozen=True, slots=True)
class Repair:
    """What ``repair`` does with a stuck resource."""

    states: tuple[str, ...]
    """Those to which it applies. Empty for all."""
    outcome: str
    change: str
    """The assignments of the UPDATE."""
    evidence: Evidence = Evidence.NONE
    further: tuple[str, ...] = ()
    """Statements for related rows. ``@id`` is the resource's ID, or NULL if it has moved on."""


@dataclass(frozen=True, slots=True)
class Listing:
    """The resources of one kind that are in a transitional state. The expressions refer to the row ``t``."""

    kind: str
    table: str
    condition: str
    status: str = "t.status"
    key: str = "id"
    project: str = "t.project_id"
    host: str = "''"
    """The node whose daemon works on it: empty if that is not recorded, or ``'*'`` if it may be any."""
    unit: str = ""
    """The unit of that daemon, if a stop should wait for this work."""
    slow: tuple[str, ...] = ()
    """The states in which data are copied."""
    location: str = "''"
    """For a volume: ``HOST@BACKEND#POOL SIZE_GIB``."""
    can_be_stuck: bool = True
    """False for work that another listing already reports."""
    repairs: tuple[Repair, ...] = ()
    """The first that applies is used."""
    advice: str = ""
    """What the operator can do if none applies."""


@dataclass(frozen=True, slots=True)
class DaemonWork:
    """All that a service declares about its daemons' work."""

    heartbeats: str = ""
    """A query for each daemon's ID, host, last heartbeat and the seconds between two."""
    rules: tuple[Rule, ...] = ()
    """In the order in which they are applied."""
    listings: tuple[Listing, ...] = ()
    disabled: str = ""
    """A query for the unit, host and reason of each disabled daemon."""
