"""Moves a running cluster's peer traffic to TLS. Peer URLs are in the member list, not in the files."""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.predicate import All, Fact, OnEvery, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe, Unreadable
from fournines.blueprint.steps import Gate, On, Step, restart_of
from fournines.cluster.topology import Stage
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.etcd import artifacts, health

_PEER_URLS = "etcd.peer_urls"
# $1: the new URL, the rest: etcdctl. The second field of the status is the member's ID.
_UPDATE = ('url=$1; shift; id=$("$@" endpoint status | cut -d, -f2 | tr -d " ") && '
           'exec "$@" member update "$id" --peer-urls="$url"')
_UPDATED_S = 60.0


def _moving(site: Site) -> bool:
    """Whether every member listens on both peer URLs."""
    return site.cluster.tls.backends is Stage.USE


def probes(site: Site) -> tuple[Probe, ...]:
    """The peer URLs in the member list."""
    requests = {node.name: Run((*artifacts.etcdctl(site.cluster, node), "member", "list"), timeout_s=10.0)
                for node in backends.raft_members(site.cluster)}
    return (Probe(_PEER_URLS, requests, parse_members),) if _moving(site) else ()


@replies.text
def parse_members(printed: str) -> tuple[str, ...]:
    """The fourth field of each line of ``etcdctl member list``."""
    rows = [line.split(", ") for line in printed.splitlines()]
    if not rows or any(len(row) < 4 for row in rows):
        raise Unreadable("not a list of etcd members")
    return tuple(sorted(row[3] for row in rows))


def steps(site: Site) -> tuple[Step, ...]:
    """``etcdctl member update``, one member at a time. Nothing restarts."""
    if not _moving(site):
        return ()
    nodes = backends.raft_members(site.cluster)
    healthy = OnEvery(tuple(node.name for node in nodes), health.HEALTHY)
    found: list[Step] = []
    for node in nodes:
        url = artifacts.peer_url(node, "https")
        moved = Fact(_PEER_URLS, test=Test.HAS, desired=url)
        found.append(Step(
            f"etcd: move the peer URL of {node.name} to TLS", On.FIRST,
            {node.name: (Run(("sh", "-c", _UPDATE, "sh", url, *artifacts.etcdctl(site.cluster, node))),)},
            why="the other members connect to the URL in the member list", unless=moved, only_if=healthy,
            refusal="bring every etcd member back first (fournines status)",
            until=Gate(All((moved, healthy)), _UPDATED_S),
            needs=(found[-1].name if found else restart_of("etcd", artifacts.UNIT),)))
    return tuple(found)
