"""Warnings about a cloud that would run out of Ceph's space or of database connections too early."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from fournines.cluster.document import Problem
from fournines.cluster.topology import STORAGE, Cluster

_REPLICAS = 3
_USABLE_SHARE = 0.75
# Estimates of what one of ``workers`` keeps open. oslo.db keeps up to five for each process and database, and
# Nova has four programs and three databases.
_CONNECTIONS, _NOVA_CONNECTIONS = 10, 40


def capacity_risks(cluster: Cluster) -> Iterator[Problem]:
    """The problems of racks and of connection limits."""
    yield from _unequal_racks(cluster)
    yield from _few_connections(cluster)


def _unequal_racks(cluster: Cluster) -> Iterator[Problem]:
    """No rack holds two replicas, so a large rack is of use only as far as the others match it."""
    ceph: Any = cluster.layers.get("ceph")
    storage = cluster.with_role(STORAGE)
    if ceph is None or ceph.external or not all("rack" in node.domains for node in storage):
        return
    osds = Counter(node.domains["rack"] for node in storage
                   for _ in range(len(ceph.devices_of(node.name)) or 1))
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
    """All controllers connect to one writer, through one HAProxy."""
    api: Any = cluster.layers.get("api")
    if not hasattr(api, "workers") or "active-passive" in map(cluster.pattern, ("api", "database")):
        return
    needed = len(cluster.controllers) * api.workers * sum(
        _NOVA_CONNECTIONS if name == "nova" else _CONNECTIONS for name in api.services)
    for layer, key in (("database", "max_connections"), ("loadbalancer", "connections")):
        if (limit := getattr(cluster.layers.get(layer), key, needed)) < needed:
            yield Problem(("layers", "api", "workers"), f"with workers {api.workers}, the services keep "
                          f"about {needed} database connections open, but layer {layer} allows {limit}",
                          f"write {key}: {2 * needed} in layer {layer}, or use fewer workers")
