"""What recorded runs say about the gap that one failure causes on each service."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from fournines.audit.spof.model import VIP
from fournines.cluster.topology import GATEWAY, Node
from fournines.drills.catalog import auxiliary
from fournines.drills.model import settings as paths
from fournines.drills.model.drill import Act, Direction, Drill
from fournines.drills.store.reader import Recorded
from fournines.drills.views.run_view import PathView, RunView, run_view
from fournines.layers.openstack.services import SERVICES

DATABASE, MESSAGING, KEYSTONE, FLOATING_IPS = "the database", "messaging", "keystone", "floating IPs"
PATHS: Mapping[str, tuple[str, ...]] = {
    DATABASE: (paths.SQL_STANDING, paths.SQL_NEW), MESSAGING: (paths.AMQP,), VIP: (paths.TCP,),
    **{service.name: (paths.listing_path(service.title),) for service in SERVICES if service.listing},
    KEYSTONE: (paths.KEYSTONE,), "ceph": (paths.VOLUME,), FLOATING_IPS: (paths.PING, paths.CONNECTION),
    "the Swift storage nodes": (paths.OBJECTS,)}
"""The client paths that measure each service of the dependency model."""
SERVICE_OF_LAYER: Mapping[str, str] = {
    "database": DATABASE, "messaging": MESSAGING, "cache": "the cache", "loadbalancer": VIP,
    "images": "images", "etcd": "etcd", "ovn": "the OVN databases", "ceph": "ceph",
    "swift": "the Swift storage nodes"}
_AUXILIARY = frozenset(drill.fault.unit for drill in auxiliary.DRILLS)   # their gaps are not their service's


class Failure(StrEnum):
    """The kinds of failure whose gaps the estimate uses."""

    NODE = "node"
    LINK = "link"
    PARTITION = "partition"
    PROCESS = "process"


@dataclass(frozen=True, slots=True)
class Measurement:
    """The effect of one run's fault on one service."""

    run: str
    drill: str
    service: str
    failure: Failure
    subjects: tuple[str, ...]
    """The networks of a link failure (empty for all), or the service whose process failed."""
    roles: frozenset[str]
    """The roles of the node that got the fault."""
    gap_s: float | None
    """The sum of the gaps' upper bounds, including those after the undo. None if the failover failed."""


@dataclass(frozen=True, slots=True)
class LeftOut:
    """A run, or some services of a run, that the estimate does not use."""

    run: str
    reason: str


def roles_of(node: Node) -> frozenset[str]:
    """What runs on the node."""
    return frozenset(("arbitrator",) if node.arbitrator else node.roles)


def measurements_of(run: Recorded, drill: Drill) -> tuple[list[Measurement], list[LeftOut]]:
    """One measurement for each service that the run's clients used conclusively."""
    if len(drill.faults) > 1 or drill.rolling or len({injection.target for injection in run.injections}) > 1:
        return [], [LeftOut(run.name, "it has more than one fault")]
    if (classified := _classified(drill)) is None:
        return [], [LeftOut(run.name, f"the estimate has no failure rate for the fault of {drill.name}")]
    view = run_view(run)
    if not view.verdicts or view.verdicts[0].truth is not True:
        return [], [LeftOut(run.name, "its fault is not confirmed")]
    roles = frozenset(role for node in run.spec.cluster.nodes if node.name in view.hit
                      for role in roles_of(node))
    found, inconclusive = [], []
    for service, names in PATHS.items():
        watched = [path for path in view.paths if path.row.path in names]
        if doubtful := [path.row.path for path in watched if not _is_usable(path, view)]:
            inconclusive += doubtful
        elif watched:
            gap_s = _gap_s(watched, view)
            found.append(Measurement(run.name, drill.name, service, *classified, roles, gap_s))
    reason = f"the gap is unknown for {'; '.join(inconclusive)}"
    return found, [LeftOut(run.name, reason)] if inconclusive else []


def _classified(drill: Drill) -> tuple[Failure, tuple[str, ...]] | None:
    fault = drill.fault
    if fault.inject in (Act.POWER_OFF, Act.FREEZE):
        return Failure.NODE, ()
    if fault.inject is Act.CUT:
        return Failure.LINK, fault.networks
    if fault.inject is Act.DROP and fault.direction is Direction.BOTH and not fault.peers:
        return Failure.PARTITION, ()
    if fault.inject in (Act.KILL, Act.HANG) and fault.unit not in _AUXILIARY:
        service = FLOATING_IPS if fault.role == GATEWAY else \
            drill.service if drill.layer == "api" else SERVICE_OF_LAYER.get(drill.layer)
        return (Failure.PROCESS, (service,)) if service else None
    return None


def _is_usable(path: PathView, view: RunView) -> bool:
    """An unknown verdict may hide a gap. A long gap is kept anyway: dropping it would flatter the cluster."""
    if _lasted_until_undo(path, view) and view.moments.healed_s < view.recover_within_s:
        return False   # the fault ended before the failover was due
    return path.row.truth is not None or view.recover_within_s < path.cost.upper_s < math.inf


def _lasted_until_undo(path: PathView, view: RunView) -> bool:
    """Whether a gap spans the second half of the fault, so that only the undo ended it."""
    undone_s = view.moments.healed_s
    return any(gap.start_s < undone_s / 2 and gap.start_s + gap.lower_s + path.row.resolution_s >= undone_s
               for gap in path.gaps)


def _gap_s(watched: Sequence[PathView], view: RunView) -> float | None:
    """The worst path's. None if a path did not recover by itself."""
    worst_s = max(path.cost.upper_s for path in watched)
    return None if math.isinf(worst_s) or any(_lasted_until_undo(path, view) for path in watched) else worst_s
