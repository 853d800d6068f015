"""How a service describes its daemons' work: where its database records it, and how it is settled once lost.

The SQL runs on a controller's own database member, which refuses it without quorum. Every change is one
transaction that begins with a conditional UPDATE, so a resource that has moved on meanwhile is left alone.
The APIs' ``os-reset_status`` has no such condition, and ignores backups that never started.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum

DEAD_S = 120
"""A controller is gone after it has missed the heartbeats of this long, which its peers did record."""
CUT_OFF_S = 70
"""A controller that is cut off for this long ends its own jobs. Its peers count ``DEAD_S`` after 85 s."""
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


@dataclass(frozen=True, slots=True)
class Daemon:
    """A kind of daemon that may have a resource's work."""

    unit: str
    topics: tuple[str, ...] = ()
    """Of its RPC queues. A daemon without any has only work that began after it started."""
    is_addressed: bool = False
    """Requests go to one host, so only the daemon on ``Listing.addressed`` counts."""


class Evidence(Enum):
    """What ``repair`` must see outside the database, beyond idle daemons, before it changes a resource."""

    NONE = "nothing"
    SAME_SIZE = "Ceph has the size that Cinder records"
    ATTACHED = "libvirt has the volume in its server, and in no other"
    DETACHED = "libvirt has the volume in no server"
    ON_ITS_HOST = "libvirt has the server only on the host that Nova records"
    NO_DOMAIN = "libvirt has the server on no host"


@dataclass(frozen=True, slots=True)
class Repair:
    """What becomes of a resource whose work is lost."""

    when: str
    """A condition on the row ``t``."""
    outcome: str
    change: str
    """The assignments of the UPDATE."""
    daemons: tuple[Daemon, ...]
    """All that may have the work, or pass it on."""
    evidence: Evidence = Evidence.NONE
    further: tuple[str, ...] = ()
    """Statements for related rows. ``@id`` is the resource's ID, or NULL if it has moved on."""
    afterwards: str = ""
    """What is left for the operator."""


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
    slow: str = "FALSE"
    """The condition that data are being copied."""
    location: str = "''"
    """For a volume: ``HOST@BACKEND#POOL SIZE_GIB``."""
    addressed: str = "NULL"
    """The node to which its requests were sent. NULL if it may be any."""
    related: str = "NULL"
    """The ID that ``Evidence`` needs: of a volume's image in Ceph, or of an attachment's server."""
    can_be_stuck: bool = True
    """False for work that another listing already reports."""
    repairs: tuple[Repair, ...] = ()
    """The first that applies is used."""
    advice: str = ""
    """What the operator can do if none applies."""

    def transaction(self, repair: Repair, resource: str, guard: str) -> tuple[str, ...]:
        """The statements of a repair. ``resource`` is an SQL value, and ``guard`` a further condition."""
        return ("BEGIN",
                f"UPDATE {self.table} t SET {repair.change} WHERE t.{self.key} = {resource}"
                f" AND {self.condition} AND {repair.when} AND {guard}",
                f"SET @id = IF(ROW_COUNT(), BINARY {resource}, NULL)", *repair.further, "COMMIT")


@dataclass(frozen=True, slots=True)
class Correction:
    """Rows that an earlier version of Fournines has left in a state from which their owner cannot go on."""

    what: str
    table: str
    condition: str
    """On the row ``t``."""
    change: str

    @property
    def statement(self) -> str:
        return f"UPDATE {self.table} t SET {self.change} WHERE {self.condition}"


@dataclass(frozen=True, slots=True)
class DaemonWork:
    """All that a service declares about its daemons' work."""

    heartbeats: str = ""
    """A query for each daemon's ID, host, last heartbeat and the seconds between two."""
    when_silent: str = ""
    """An UPDATE that keeps new work away from the silent controller ``%(host)s``. It must be one that a live
    daemon undoes by itself."""
    listings: tuple[Listing, ...] = ()
    disabled: str = ""
    """A query for the unit, host and reason of each disabled daemon."""
    corrections: tuple[Correction, ...] = ()
    abandoned: tuple[Listing, ...] = ()
    """Rows that by themselves prove what became of their work. The watchdog applies each one's repair."""
