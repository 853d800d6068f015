"""Probes and invariants of etcd."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant, Members, Singleton
from fournines.blueprint.predicate import Agree, All, Answers, Fact, OnEvery, OnExactly
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.etcd.artifacts import UNIT, etcdctl

STATUS, READ = "etcd.status", "etcd.read"
HEALTHY = All((Fact(STATUS, "has_leader"), Fact(STATUS, "errors", desired=())))
_LEADS = Fact(STATUS, "is_leader")


@dataclass(frozen=True, slots=True)
class EtcdStatus:
    """What one member reports."""

    cluster_id: int
    has_leader: bool
    is_leader: bool
    errors: tuple[str, ...]
    """Active alarms, such as NOSPACE."""


@replies.json_text("not the status of an etcd member")
def parse_status(endpoints: Any) -> EtcdStatus:
    """The output of ``etcdctl endpoint status``. It omits fields that are zero or empty."""
    status = endpoints[0]["Status"]
    header, leader = status["header"], status.get("leader", 0)
    return EtcdStatus(header["cluster_id"], leader != 0, leader == header["member_id"],
                      tuple(status.get("errors", ())))


def probes(site: Site) -> tuple[Probe, ...]:
    """Each member is asked on its own node. Its status is local, but a linearizable read needs the quorum."""
    def requests(*words: str) -> dict[str, Run]:
        return {node.name: Run((*etcdctl(site.cluster, node), *words), timeout_s=10.0)
                for node in backends.raft_members(site.cluster)}

    return (Probe(STATUS, requests("--write-out=json", "endpoint", "status"), parse_status),
            Probe(READ, requests("get", "health"), lambda _reply: True, costly=True))


def leader(nodes: tuple[str, ...]) -> Singleton:
    """The Raft leader, for ``status`` and drills."""
    return Singleton("etcd leader", _LEADS, nodes)


def members(nodes: tuple[str, ...]) -> Members:
    """etcd needs a majority."""
    return Members("etcd", HEALTHY, nodes, needs=len(nodes) // 2 + 1, works=Answers(READ))


def invariants(nodes: tuple[str, ...]) -> tuple[Invariant, ...]:
    """What ``verify`` checks."""
    remedy = f"read journalctl -u {UNIT} on that node, then run fournines apply"
    return (
        Invariant("every etcd member has a leader and no alarm", OnEvery(nodes, HEALTHY), remedy),
        Invariant("every etcd member serves a read", OnEvery(nodes, Answers(READ)), remedy),
        Invariant("the etcd members form one cluster with one leader",
                  All((Agree(nodes, STATUS, "cluster_id"), OnExactly(1, nodes, _LEADS))), remedy),
    )
