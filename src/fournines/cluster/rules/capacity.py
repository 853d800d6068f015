"""Warnings about a cloud that would outgrow Ceph's space, its limits or its controllers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from math import ceil

from fournines.cluster import sizes
from fournines.cluster.document import Problem
from fournines.cluster.sizes import connections, controllers
from fournines.cluster.topology import CEPH_REPLICAS, STORAGE, Cluster

_USABLE_SHARE = 0.75
_COMPUTES_OF_A_CELL = 1000


def capacity_risks(cluster: Cluster) -> Iterator[Problem]:
    """The problems of racks and of sizes."""
    yield from _unequal_racks(cluster)
    yield from _few_connections(cluster)
    yield from _small_sizes(cluster)
    yield from _small_controllers(cluster)


def _unequal_racks(cluster: Cluster) -> Iterator[Problem]:
    """No rack holds two replicas, so a large rack is of use only as far as the others match it."""
    storage = cluster.with_role(STORAGE)
    if not cluster.has_own_ceph or not all("rack" in node.domains for node in storage):
        return
    osds = Counter(node.domains["rack"] for node in storage
                   for _ in range(len(cluster.specs.ceph.devices_of(node.name)) or 1))
    if len(osds) < CEPH_REPLICAS:
        return
    ranked, total = osds.most_common(), osds.total()
    usable = CEPH_REPLICAS * min(sum(count for _, count in ranked[large:]) / (CEPH_REPLICAS - large)
                                 for large in range(CEPH_REPLICAS))
    if usable < _USABLE_SHARE * total:
        (largest, most), (smallest, fewest) = ranked[0], ranked[-1]
        cause = (f"rack {smallest} must hold a copy of all data on {fewest}" if len(osds) == CEPH_REPLICAS
                 else f"rack {largest} may hold only one copy of the data, but has {most}")
        yield Problem(("layers", "ceph"), f"{cause} of the {total} OSDs, so with equal disks Ceph is full at "
                      f"{usable / total:.0%} of its capacity", "give the racks similar numbers of OSDs")


def _few_connections(cluster: Cluster) -> Iterator[Problem]:
    """Only a limit that the file sets can be too low."""
    for size in connections.LIMITS:
        needed, limit = connections.expected(cluster, size.layer), size.of(cluster)
        if limit < needed:
            yield Problem(("layers", size.layer, size.key), f"the services keep about {needed} connections "
                          f"open, but layer {size.layer} allows {limit}",
                          f"remove {size.key} to get {size.derived(cluster)}, or use fewer workers")


def _small_sizes(cluster: Cluster) -> Iterator[Problem]:
    """Values that the file has kept from a time when the cloud was smaller."""
    if not sizes.is_large(cluster):
        return
    for size in sizes.ALL:
        written, derived = size.in_file(cluster), size.derived(cluster)
        if 0 < written <= derived / 2 and size not in connections.LIMITS:
            yield Problem(("layers", size.layer, size.key),
                          f"{size.key} is {written}, which is little for {cluster.compute_count} computes",
                          f"remove {size.key} to get {derived}")


def _small_controllers(cluster: Cluster) -> Iterator[Problem]:
    host, computes = cluster.specs.host, cluster.compute_count
    needed_gib = ceil(controllers.memory_mb(cluster) / 1024) if host.controller_memory_gib else 0
    if host.controller_memory_gib < needed_gib:
        yield Problem(("layers", "host", "controller_memory_gib"),
                      f"a controller's daemons take about {needed_gib} GiB, but it has "
                      f"{host.controller_memory_gib}", "add memory, or use fewer services or workers")
    carried, needed = sizes.WORKERS.derived(cluster), controllers.WORKERS_NEEDED(cluster)[0]
    if carried < needed:
        yield Problem(("layers", "host"), f"{computes} computes need {needed} workers for each service, but "
                      f"the controllers' CPUs and memory carry {carried}",
                      "use larger controllers, or fewer computes")
    if computes > _COMPUTES_OF_A_CELL:
        yield Problem(("nodes",), f"{computes} computes share one cell, with one database and one broker",
                      f"divide them into clouds of at most {_COMPUTES_OF_A_CELL}")
