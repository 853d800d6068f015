"""Pools that use only the OSDs of one device class, such as ssd."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import All, Evaluation, Fact, FirstKnown
from fournines.blueprint.snapshot import Snapshot
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.ceph import health
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.ceph.topology import REPLICAS, Topology

MANAGER_POOL = ".mgr"


def check(spec: CephSpec, pools: Iterable[str]) -> None:
    """Raises ClusterFileError for a pool that nothing uses."""
    known = (*pools, MANAGER_POOL)
    if unknown := [name for name in spec.device_classes if name not in known]:
        raise ClusterFileError([Finding(Severity.ERROR, f"device_classes names {name}, which is no pool",
                                        f"write one of {', '.join(known)}",
                                        where="layers.ceph.device_classes") for name in unknown])


@dataclass(frozen=True, slots=True)
class HoldsReplicas:
    """The class has OSDs in enough failure domains. A pool would otherwise lack replicas, or block."""

    ceph: Topology
    name: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        state = snapshot.value(node, health.CLUSTER)
        if not isinstance(state, health.ClusterState):
            return Fact(health.CLUSTER).evaluate(snapshot, node)
        domains = {self.ceph.racks.get(host, host) for host in state.classes.get(self.name, ())}
        because = (f"class {self.name} has OSDs in {len(domains)} of the {REPLICAS} "
                   f"{self.ceph.failure_domain}s that it needs; Ceph has {', '.join(state.classes)}")
        return Evaluation(len(domains) >= REPLICAS, f"{node}: {because}",
                          ((node, f"{health.CLUSTER}.classes.{self.name}", str(len(domains))),))

    def __str__(self) -> str:
        return f"class {self.name} has OSDs in {REPLICAS} {self.ceph.failure_domain}s"


@dataclass(frozen=True, slots=True)
class HasRule:
    """The pool has this rule. A name with a dot cannot be a field of a ``Fact``."""

    pool: str
    rule: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        state = snapshot.value(node, health.CLUSTER)
        if not isinstance(state, health.ClusterState):
            return Fact(health.CLUSTER).evaluate(snapshot, node)
        seen = state.pools.get(self.pool, "missing")
        return Evaluation(seen.endswith(f"rule {self.rule}"), f"{node}: pool {self.pool}: {seen}",
                          ((node, f"{health.CLUSTER}.pools.{self.pool}", seen),))

    def __str__(self) -> str:
        return f"pool {self.pool} has the rule {self.rule}"


def rules(ceph: Topology) -> Iterator[HasRule]:
    """What holds for each pool that has a class."""
    return (HasRule(pool, ceph.rule_of(pool)) for pool in ceph.spec.device_classes)


def invariants(ceph: Topology) -> Iterator[Invariant]:
    """A warning, because a pool on other disks still works."""
    if parts := tuple(rules(ceph)):
        yield Invariant("Ceph's pools use the device classes of the cluster file",
                        FirstKnown(ceph.monitors, All(parts)), "run fournines apply", Severity.WARNING)
