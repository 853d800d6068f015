"""Evaluate singleton roles, member health and failure tolerance. No I/O."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime

from fournines.blueprint.contribution import Members, Proof, Seat
from fournines.blueprint.drained import drained_nodes
from fournines.blueprint.predicate import holders
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.topology import Cluster
from fournines.engine.compile import Blueprint


@dataclass(frozen=True, slots=True)
class SeatStatus:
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
    well: tuple[str, ...]
    """The healthy members."""
    unwell: Mapping[str, str]
    """The members that are unhealthy or unknown, with the reason."""
    needs: int
    """The fewest healthy members with which the layer works."""

    @property
    def margin(self) -> int:
        """How many more members may fail. Negative if the layer has too few."""
        return len(self.well) - self.needs


@dataclass(frozen=True, slots=True)
class ProofStatus:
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
    seats: tuple[SeatStatus, ...]
    """The singleton roles."""
    members: tuple[MembersStatus, ...]
    losses: tuple[Loss, ...]
    """The effect of losing each node and each failure domain."""
    proofs: tuple[ProofStatus, ...] = ()
    """The last successful tests of standby mechanisms."""
    drained: Mapping[str, str] = field(default_factory=dict)
    """The reachable nodes that are ``drained`` or ``partly drained``."""

    @property
    def serves(self) -> bool:
        """Whether every layer has enough healthy members and every singleton role has exactly one holder."""
        return (all(item.margin >= 0 for item in self.members)
                and all(len(seat.holders) == 1 for seat in self.seats))

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        members = [{**asdict(item), "margin": item.margin} for item in self.members]
        return {**asdict(self), "members": members, "serves": self.serves}


def status(cluster: Cluster, blueprint: Blueprint, snapshot: Snapshot) -> Status:
    """Evaluate the blueprint's singleton roles and members against the snapshot."""
    members = tuple(_members(item, snapshot) for item in blueprint.members)
    gone = {node: why.reason for node, why in snapshot.gone.items()}
    seats = tuple(_seat(seat, snapshot) for seat in blueprint.seats)
    return Status(blueprint.cluster, blueprint.nodes, gone, seats, members, tuple(_losses(cluster, members)),
                  tuple(_proof(item, snapshot) for item in blueprint.proofs), drained_nodes(snapshot))


def _proof(proof: Proof, snapshot: Snapshot) -> ProofStatus:
    seen = [(value, node) for node in proof.nodes for fact in proof.facts
            if isinstance(value := fact.seen(snapshot, node), int | float)]
    if not seen:
        return ProofStatus(proof.name, "", "")
    at_s, by = max(seen, key=lambda one: one[0])   # on a tie, the first node
    return ProofStatus(proof.name, datetime.fromtimestamp(at_s, UTC).isoformat(timespec="seconds"), by)


def _seat(seat: Seat, snapshot: Snapshot) -> SeatStatus:
    unknown = [node for node in seat.candidates if seat.holder.judge(snapshot, node).truth is None]
    return SeatStatus(seat.name, holders(seat.holder, snapshot, seat.candidates), tuple(unknown))


def _members(item: Members, snapshot: Snapshot) -> MembersStatus:
    judged = {node: item.well.judge(snapshot, node) for node in item.nodes}
    well = tuple(node for node, judgement in judged.items() if judgement.truth)
    unwell = {node: judgement.because for node, judgement in judged.items() if not judgement.truth}
    return MembersStatus(item.layer, well, unwell, item.needs)


def _losses(cluster: Cluster, members: Iterable[MembersStatus]) -> Iterable[Loss]:
    """Each single node, then each failure domain with more than one node."""
    domains: dict[str, list[str]] = {}
    for node in cluster.nodes:
        for domain, name in node.domains.items():
            domains.setdefault(f"{domain} {name}", []).append(node.name)
    things = {f"node {node.name}": [node.name] for node in cluster.nodes}
    things |= {what: nodes for what, nodes in domains.items() if len(nodes) > 1}
    healthy = [(item, frozenset(item.well)) for item in members]
    for what, nodes in things.items():
        stops = [item.layer for item, well in healthy
                 if len(well) - len(well.intersection(nodes)) < item.needs]
        yield Loss(what, tuple(nodes), tuple(dict.fromkeys(stops)))
