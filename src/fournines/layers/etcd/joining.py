"""Add a member without data to a running cluster. Its own settings would found another one."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.predicate import Either, Fact, Not, OnAny, Predicate, Surely
from fournines.blueprint.requests import FileFacts, Request
from fournines.blueprint.scripts import run_once
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.topology import Node
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.etcd import artifacts, health

JOIN, HAS_DATA = "etcd: add members to the running cluster", "etcd.has_data"
_LOG = f"{artifacts.DATA}/member/wal"
_JOINED_S = 120.0


def probe(members: tuple[str, ...]) -> Probe:
    """Whether the node has a Raft log."""
    return Probe(HAS_DATA, dict.fromkeys(members, FileFacts((_LOG,))), replies.any_exists)


def may_start(site: Site) -> Predicate | None:
    """A joining node does not start without having been added, unless the layer itself is new."""
    if site.joining.isdisjoint(site.controllers):
        return None
    return Either((Fact(HAS_DATA), Not(OnAny(_established(site), Fact(HAS_DATA)))))


def _established(site: Site) -> tuple[str, ...]:
    return tuple(node.name for node in backends.raft_members(site.cluster) if node.name not in site.joining)


def step(site: Site) -> Step:
    """One at a time, because a member counts towards the quorum as soon as it is added."""
    members = backends.raft_members(site.cluster)
    runs = OnAny(tuple(node.name for node in members), Surely(health.HEALTHY))
    return Step(JOIN, On.ROLLING, {node.name: _requests(site, node) for node in members},
                "the others accept only members that they have been told of",
                unless=Either((Fact(HAS_DATA), Not(runs))), until=Gate(health.HEALTHY, _JOINED_S))


def _requests(site: Site, node: Node) -> tuple[Request, ...]:
    others = (each for each in backends.raft_members(site.cluster) if each != node)
    url = artifacts.peer_url(node, "https" if site.cluster.tls.backends else "http")
    return run_once("etcd", "etcd_join.py", node.name, url, *artifacts.etcdctl(site.cluster, *others))
