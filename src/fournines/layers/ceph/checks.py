"""Ceph's own health checks and its capacity, as invariants and for ``status``."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import HealthCheck, Invariant, StorageReport
from fournines.blueprint.predicate import All, Fact, FirstKnown
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.findings import Severity
from fournines.layers.ceph import health, reports, room
from fournines.layers.ceph.topology import REPLICAS, Topology

CHECKS = "ceph.checks"
_NO_SPACE = ("OSD_NEARFULL", "OSD_BACKFILLFULL", "OSD_FULL", "POOL_NEARFULL", "POOL_BACKFILLFULL",
             "POOL_FULL", "POOL_NEAR_FULL", "PG_BACKFILL_FULL", "PG_RECOVERY_FULL")
# Where we differ from Ceph. No I/O depends on a manager module, but it hangs on an unfound object.
# The daemons' keys and tickets have the old type until an upgrade ends, and a node may need repair first.
_SEVERITY = {**dict.fromkeys((*_NO_SPACE, "OBJECT_UNFOUND"), Severity.ERROR),
             **dict.fromkeys(("MGR_MODULE_ERROR", "AUTH_INSECURE_SERVICE_KEY_TYPE",
                              "AUTH_INSECURE_SERVICE_TICKETS"), Severity.WARNING)}


@dataclass(frozen=True, slots=True)
class Checks:
    """The health checks that are raised and not muted."""

    raised: tuple[HealthCheck, ...]

    @property
    def no_space(self) -> tuple[str, ...]:
        return tuple(str(each) for each in self.raised if each.code in _NO_SPACE)

    @property
    def errors(self) -> tuple[str, ...]:
        return tuple(str(each) for each in self.raised
                     if each.severity is Severity.ERROR and each.code not in _NO_SPACE)

    @property
    def warnings(self) -> tuple[str, ...]:
        return tuple(str(each) for each in self.raised if each.severity is Severity.WARNING)


@replies.json_text("not the output of ceph health")
def parse_checks(report: Any) -> Checks:
    """From ``ceph health``."""
    found = []
    for code, check in report["checks"].items():
        if not check.get("muted"):
            severity = Severity.ERROR if check["severity"] == "HEALTH_ERR" else Severity.WARNING
            found.append(HealthCheck(code, _SEVERITY.get(code, severity), str(check["summary"]["message"])))
    return Checks(tuple(found))


def probes(ceph: Topology) -> tuple[Probe, ...]:
    """The first shares its request with ``health.BLOCKED``."""
    return (Probe(CHECKS, dict.fromkeys(ceph.monitors, reports.request("health")), parse_checks, costly=True),
            room.probe(ceph.monitors))


def _absorbs_loss(ceph: Topology) -> All | None:
    """A node that is the last of one of three hosts or racks is left out: Ceph waits for its return."""
    rests = {lost: {name: ceph.racks.get(name, name) for name in ceph.storage if name != lost}
             for lost in ceph.storage}
    parts = tuple(room.has_room(rest, lost) for lost, rest in rests.items()
                  if len(set(rest.values())) >= REPLICAS)
    return All(parts) if parts else None


def invariants(ceph: Topology) -> tuple[Invariant, ...]:
    """Only what needs a person is required. Most warnings pass by themselves, and stop no operation."""
    def none(field: str) -> FirstKnown:
        return FirstKnown(ceph.monitors, Fact(CHECKS, field, desired=()))

    detail, more = "see `ceph health detail` on a controller", "delete data or add OSDs; see `ceph osd df`"
    absorbs = _absorbs_loss(ceph)
    return (
        Invariant("no Ceph OSD or pool is nearly full", none("no_space"), more,
                  meter=health.recovery(ceph.monitors)),
        Invariant("Ceph reports no error", none("errors"), detail),
        Invariant("Ceph reports no warning", none("warnings"),
                  f"{detail}. `ceph health mute CODE` accepts one", Severity.WARNING),
        *([Invariant("Ceph has room to rebuild the replicas of any one node",
                     FirstKnown(ceph.monitors, absorbs), more, Severity.WARNING)] if absorbs else []))


def report(ceph: Topology, snapshot: Snapshot) -> StorageReport | None:
    """None if no monitor answers. The sizes also need a manager."""
    checks, usage = snapshot.first(CHECKS), snapshot.first(room.USAGE)
    if not isinstance(checks, Checks):
        return None
    if not isinstance(usage, room.Usage):
        return StorageReport("ceph", checks.raised)
    absorbs = _absorbs_loss(ceph)
    fits = FirstKnown(ceph.monitors, absorbs).evaluate(snapshot, "").truth if absorbs else None
    return StorageReport("ceph", checks.raised, usage.used << 10, sum(usage.sizes.values()) << 10,
                         usage.fullest, fits)
