"""Warnings about a cloud that would run out of Ceph's space or of connections too early."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from fournines.cluster import connections
from fournines.cluster.document import Problem
from fournines.cluster.topology import STORAGE, Cluster

_REPLICAS = 3
_USABLE_SHARE = 0.75


def capacity_risks(cluster: Cluster) -> Iterator[Problem]:
    """The problems of racks and of connection limits."""
    yield from _unequal_racks(cluster)
    yield from _few_connections(cluster)


def _unequal_racks(cluster: Cluster) -> Iterator[Problem]:
    """No rack holds two replicas, so a large rack is of use only as far as the others match it."""
    storage = cluster.with_role(STORAGE)
    if not cluster.has_own_ceph or not all("rack" in node.domains for node in storage):
        return
    osds = Counter(node.domains["rack"] for node in storage
                   for _ in range(len(cluster.specs.ceph.devices_of(node.name)) or 1))
    if len(osds) < _REPLICAS:
        return
    ranked, total = osds.most_common(), osds.total()
    usable = _REPLICAS * min(sum(count for _, count in ranked[large:]) / (_REPLICAS - large)
                             for large in range(_REPLICAS))
    if usable < _USABLE_SHARE * total:
        (largest, most), (smallest, fewest) = ranked[0], ranked[-1]
        cause = (f"rack {smallest} must hold a copy of all data on {fewest}" if len(osds) == _REPLICAS else
                 f"rack {largest} may hold only one copy of the data, but has {most}")
        yield Problem(("layers", "ceph"), f"{cause} of the {total} OSDs, so with equal disks Ceph is full at "
                      f"{usable / total:.0%} of its capacity", "give the racks similar numbers of OSDs")


def _few_connections(cluster: Cluster) -> Iterator[Problem]:
    """Only a limit that the file sets can be too low."""
    for layer, key in connections.KEYS.items():
        needed, limit = connections.expected(cluster, layer), connections.limit(cluster, layer)
        if limit < needed:
            yield Problem(("layers", layer, key), f"the services keep about {needed} connections open, but "
                          f"layer {layer} allows {limit}",
                          f"remove {key} to get {connections.derived(cluster, layer)}, or use fewer workers")
