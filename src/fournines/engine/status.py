"""Evaluate services, singleton roles, member health and failure tolerance. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime
from enum import StrEnum

from fournines.blueprint import out_for_repair
from fournines.blueprint.capacity import Capacity
from fournines.blueprint.contribution import (
    Members,
    SelfTest,
    Singleton,
    StandbyCopy,
    StorageReport,
    StuckResource,
)
from fournines.blueprint.drained import drained_nodes
from fournines.blueprint.out_for_repair import DownServer
from fournines.blueprint.predicate import holders
from fournines.blueprint.reasons import merged
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.topology import Cluster
from fournines.engine.compile import Blueprint
from fournines.engine.verify import Checked, verify
from fournines.findings import Severity


class State(StrEnum):
    """The cluster's state in one word."""

    AVAILABLE = "available"
    DEGRADED = "degraded"   # it serves, but a required invariant fails or is unknown
    OUTAGE = "outage"       # a service fails, a layer has too few members, or a role has no single holder
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Condition:
    """The result for a service or an invariant."""

    name: str
    holds: bool | None
    """None means unknown."""
    reason: str = ""
    """Why it does not hold."""


@dataclass(frozen=True, slots=True)
class SingletonStatus:
    """A singleton role, such as a VIP or the database writer."""

    name: str
    holders: tuple[str, ...]
    """The nodes that have it. Normally there is exactly one."""
    unknown: tuple[str, ...]
    """The candidates that did not answer."""


@dataclass(frozen=True, slots=True)
class MembersStatus:
    """The health of one layer's members."""

    layer: str
    healthy: tuple[str, ...]
    """The healthy members."""
    unhealthy: Mapping[str, str]
    """The members that are unhealthy or unknown, with the reason."""
    needs: int
    """The fewest healthy members with which the layer works."""

    @property
    def margin(self) -> int:
        """How many more members may fail. Negative if the layer has too few."""
        return len(self.healthy) - self.needs


@dataclass(frozen=True, slots=True)
class SelfTestStatus:
    """The last successful test of a standby mechanism, such as fencing."""

    name: str
    at: str
    """The time in UTC (RFC 3339), or empty if there was none."""
    by: str
    """The node that reported it."""


@dataclass(frozen=True, slots=True)
class Loss:
    """The effect of one more failure."""

    what: str
    """A node or a failure domain, such as ``node ctl1`` or ``rack r1``."""
    nodes: tuple[str, ...]
    """The nodes that would be lost."""
    stops: tuple[str, ...]
    """The layers that would have too few members left."""


@dataclass(frozen=True, slots=True)
class Status:
    """The state of the cluster."""

    cluster: str
    nodes: tuple[str, ...]
    gone: Mapping[str, str]
    """The unreachable nodes, with the reason."""
    singletons: tuple[SingletonStatus, ...]
    """The singleton roles."""
    members: tuple[MembersStatus, ...]
    losses: tuple[Loss, ...]
    """The effect of losing each node and each failure domain."""
    self_tests: tuple[SelfTestStatus, ...] = ()
    """The last successful tests of standby mechanisms."""
    drained: Mapping[str, str] = field(default_factory=dict)
    """The reachable nodes that are ``drained`` or ``partly drained``."""
    services: tuple[Condition, ...] = ()
    """Whether clients can use each service. For an API, a real request through its VIP decides that."""
    unmet: tuple[Condition, ...] = ()
    """The required invariants that fail, then those that are unknown."""
    warnings: tuple[Condition, ...] = ()
    """The same for the other invariants."""
    storage: tuple[StorageReport, ...] = ()
    """The storage systems that answered."""
    releases: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By node, the OpenStack releases of its services. A node has two while an upgrade moves it."""
    upgrade: str = ""
    """What is left of a change of release, if anything."""
    stuck: tuple[StuckResource, ...] = ()
    """Tenants' resources that have been in a transitional state for too long: the oldest of each kind."""
    capacity: Capacity = field(default_factory=Capacity)
    """How full the cloud is. It has no effect on ``state``."""
    out_for_repair: tuple[str, ...] = ()
    """The computes that were evacuated, and have not been resumed."""
    down_servers: tuple[DownServer, ...] | None = ()
    """The servers that are down with their compute. None if a compute is missing and no database answers."""
    standby: tuple[StandbyCopy, ...] = ()
    """The copy at the standby site, if this is the primary of two."""

    @property
    def state(self) -> State:
        """The worst that is known."""
        if self.gone and len(self.gone) == len(self.nodes):
            return State.UNKNOWN
        if (any(each.holds is False for each in self.services)
                or any(item.margin < 0 for item in self.members)
                or any(len(singleton.holders) != 1 for singleton in self.singletons)):
            return State.OUTAGE
        if not all(each.holds for each in self.services):
            return State.UNKNOWN
        return State.DEGRADED if self.unmet else State.AVAILABLE

    @property
    def serves(self) -> bool:
        """Whether every service works, every layer has enough healthy members, and every singleton role has
        exactly one holder."""
        return self.state in (State.AVAILABLE, State.DEGRADED)

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        members = [{**asdict(item), "margin": item.margin} for item in self.members]
        return {**asdict(self), "members": members, "serves": self.serves, "state": self.state.value}


def status(cluster: Cluster, blueprint: Blueprint, snapshot: Snapshot) -> Status:
    """Evaluate the blueprint's invariants, singleton roles and members against the snapshot."""
    members = tuple(_members(item, snapshot) for item in blueprint.members)
    gone = {node: why.reason for node, why in snapshot.gone.items()}
    singletons = []
    for singleton in blueprint.singletons:
        role = _singleton(singleton, snapshot)
        if role.holders or role.unknown or not singleton.is_optional:
            singletons.append(role)
    checked = verify(blueprint, snapshot)
    return Status(blueprint.cluster, blueprint.nodes, gone, tuple(singletons), members,
                  tuple(_losses(cluster, members)),
                  tuple(_self_test(item, snapshot) for item in blueprint.self_tests), drained_nodes(snapshot),
                  _services(checked), _unmet(checked, required=True), _unmet(checked, required=False),
                  tuple(filter(None, (read(snapshot) for read in blueprint.storage))),
                  stuck=tuple(resource for read in blueprint.stuck for resource in read(snapshot)),
                  standby=tuple(copy for read in blueprint.standby for copy in read(snapshot)),
                  out_for_repair=tuple(out_for_repair.newest(snapshot).computes))


def _worst_first(checked: Iterable[Checked]) -> list[Checked]:
    return sorted(checked, key=lambda item: (False, None, True).index(item.evaluation.truth))


def _condition(name: str, item: Checked) -> Condition:
    reason = "" if item.evaluation.truth else "; ".join(merged(item.evaluation.reasons))
    return Condition(name, item.evaluation.truth, reason)


def _services(checked: Sequence[Checked]) -> tuple[Condition, ...]:
    """Each service with the worst result of its invariants."""
    names = dict.fromkeys(item.invariant.service for item in checked if item.invariant.service)
    return tuple(_condition(name, _worst_first(item for item in checked if item.invariant.service == name)[0])
                 for name in names)


def _unmet(checked: Sequence[Checked], *, required: bool) -> tuple[Condition, ...]:
    return tuple(_condition(item.invariant.name, item) for item in _worst_first(checked)
                 if not item.evaluation.truth and (item.invariant.severity is Severity.ERROR) is required)


def _self_test(self_test: SelfTest, snapshot: Snapshot) -> SelfTestStatus:
    seen = []
    for node in self_test.nodes:
        for fact in self_test.facts:
            value = fact.seen(snapshot, node)
            if isinstance(value, int | float):
                seen.append((value, node))
    if not seen:
        return SelfTestStatus(self_test.name, "", "")
    at_s, by = max(seen, key=lambda one: one[0])   # on a tie, the first node
    return SelfTestStatus(self_test.name, datetime.fromtimestamp(at_s, UTC).isoformat(timespec="seconds"), by)


def _singleton(singleton: Singleton, snapshot: Snapshot) -> SingletonStatus:
    unknown = [node
               for node in singleton.candidates if singleton.holder.evaluate(snapshot, node).truth is None]
    return SingletonStatus(singleton.name, holders(singleton.holder, snapshot, singleton.candidates),
                           tuple(unknown))


def _members(item: Members, snapshot: Snapshot) -> MembersStatus:
    evaluated = {node: item.healthy.evaluate(snapshot, node) for node in item.nodes}
    if item.works is not None:   # the health check's reason is the more basic one
        evaluated |= {node: item.works.evaluate(snapshot, node)
                      for node in item.nodes if evaluated[node].truth}
    healthy = tuple(node for node, evaluation in evaluated.items() if evaluation.truth)
    unhealthy = {node: found.because_for(node) for node, found in evaluated.items() if not found.truth}
    return MembersStatus(item.layer, healthy, unhealthy, item.needs)


def _losses(cluster: Cluster, members: Iterable[MembersStatus]) -> Iterable[Loss]:
    """Each single node, then each failure domain with more than one node."""
    domains: dict[str, list[str]] = {}
    for node in cluster.nodes:
        for domain, name in node.domains.items():
            domains.setdefault(f"{domain} {name}", []).append(node.name)
    things = {f"node {node.name}": [node.name] for node in cluster.nodes}
    things |= {what: nodes for what, nodes in domains.items() if len(nodes) > 1}
    by_layer = [(item, frozenset(item.healthy)) for item in members]
    for what, nodes in things.items():
        stops = [item.layer for item, healthy in by_layer
                 if len(healthy) - len(healthy.intersection(nodes)) < item.needs]
        yield Loss(what, tuple(nodes), tuple(dict.fromkeys(stops)))
