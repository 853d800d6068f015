"""Which racks a cluster can lose without an outage or a loss of data."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.topology import (
    CEPH_REPLICAS,
    COMPUTE,
    GATEWAY,
    MOST_RAFT_MEMBERS,
    STORAGE,
    Cluster,
    Node,
)

LONGEST_ROUND_TRIP_MS = 5.0
"""Between controllers. Each write waits for a round trip, and an API request makes dozens."""
_ON_FIRST_CONTROLLERS = ("ceph", "etcd", "ovn")


def racks(cluster: Cluster) -> dict[str, tuple[Node, ...]]:
    """The nodes of each rack, in the order of the file."""
    found: dict[str, tuple[Node, ...]] = {}
    for node in cluster.nodes:
        if rack := node.domains.get("rack"):
            found[rack] = (*found.get(rack, ()), node)
    return found


def votes_needed(cluster: Cluster) -> int:
    """With fencing, one of two nodes is enough."""
    count = len(cluster.voters)
    return 1 if count == 2 and "membership" in cluster.layers else count // 2 + 1


def has_majority(cluster: Cluster, rack: str) -> bool:
    """Whether the other voters are too few without it."""
    return sum(node.domains.get("rack") != rack for node in cluster.voters) < votes_needed(cluster)


def losses(cluster: Cluster, rack: str) -> Iterator[tuple[str, str]]:
    """What would stop with the rack although the voters keep their majority, each with its remedy."""
    def inside(nodes: tuple[Node, ...]) -> int:
        return sum(node.domains.get("rack") == rack for node in nodes)

    members = cluster.controllers[:MOST_RAFT_MEMBERS]
    if cluster.layers.keys() & _ON_FIRST_CONTROLLERS and 2 * inside(members) > len(members):
        yield (f"it has {inside(members)} of the first {len(members)} controllers, which alone run OVN's "
               "databases, etcd and Ceph's monitors", "list controllers of different racks first")
    storage = cluster.with_role(STORAGE)
    labels = {node.domains.get("rack") for node in storage}
    if inside(storage) > 1 and (None in labels or len(labels) < CEPH_REPLICAS):
        yield ("it may hold two of the three replicas of some data",
               "give every storage node a rack, and spread them over at least three")
    for role, layer in ((GATEWAY, "ovn"), (COMPUTE, "compute")):
        nodes = cluster.with_role(role)
        if layer in cluster.layers and nodes and inside(nodes) == len(nodes):
            yield f"it has every {role}", f"put a {role} into another rack"


def why_not_spare(cluster: Cluster, rack: str) -> str:
    """Why the recovery target does not cover the loss of the rack. Empty if it does."""
    if has_majority(cluster, rack):
        return "no majority is left without it"
    return next((what for what, _ in losses(cluster, rack)), "")
