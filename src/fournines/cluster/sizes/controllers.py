"""The workers and caches of the controllers, and the memory that they take."""

from __future__ import annotations

from collections.abc import Callable

from fournines.cluster.sizes.size import ByComputes, Derived, Size
from fournines.cluster.topology import Cluster

_MONITOR_MB = 3072   # with its manager
_BROKER_MB = 2048
_PROMETHEUS_MB = 1024   # with Alertmanager and the exporters
_SMALL_DAEMONS_MB = 1024   # HAProxy, etcd, OVN's databases, and MariaDB without its caches
_WORKER_MB = 512   # the processes that one of ``workers`` adds to one service

WORKERS_NEEDED = ByComputes((2, 3, 4, 6, 8, 12, 16))
_BUFFER_POOL_MIB = ByComputes((512, 1024, 2048, 4096, 8192, 8192, 16384))
_GCACHE_MIB = ByComputes((256, 512, 1024, 2048, 2048, 4096, 4096))
_CACHE_MB = ByComputes((256, 256, 512, 1024, 2048, 2048, 4096))


def _workers(cluster: Cluster) -> Derived:
    """Large servers get more than the computes need, for tenants' bursts. Small ones get what they carry."""
    workers, reason = WORKERS_NEEDED(cluster)
    host, least = cluster.specs.host, WORKERS_NEEDED.values[0]
    if (generous := min(host.controller_cpus // 8, 4)) > workers:
        workers, reason = generous, f"one for each 8 of {host.controller_cpus} CPUs, up to 4"
    if host.controller_cpus and workers > (most := max(host.controller_cpus // 4, least)):
        workers, reason = most, f"the most for {host.controller_cpus} CPUs"
    worker_mb = max(len(cluster.specs.api.services), 1) * _WORKER_MB
    half_mb = host.controller_memory_gib * 1024 // 2
    if half_mb and workers > (most := max(half_mb // worker_mb, least)):
        workers, reason = most, f"the most for half of {host.controller_memory_gib} GiB"
    return workers, reason


def _buffer_pool_mib(cluster: Cluster) -> Derived:
    pool_mib, reason = _BUFFER_POOL_MIB(cluster)
    memory_gib = cluster.specs.host.controller_memory_gib
    if (generous := min(memory_gib * 1024 // 64, 4096)) > pool_mib:
        return generous, f"1/64 of {memory_gib} GiB, up to 4096"
    if memory_gib and pool_mib > (most := max(memory_gib * 1024 // 8, _BUFFER_POOL_MIB.values[0])):
        return most, f"the most for {memory_gib} GiB"
    return pool_mib, reason


WORKERS = Size(
    "api", "workers", _workers,
    "Every compute's heartbeats and database access go through Nova's conductors, and its periodic tasks "
    "call Placement and Neutron. Two controllers must carry them when the third is lost.",
    lambda cluster: cluster.specs.api.workers)
BUFFER_POOL_MIB = Size(
    "database", "buffer_pool_mib", _buffer_pool_mib,
    "Lists of instances and ports join many tables, which should stay in memory.",
    lambda cluster: cluster.specs.database.buffer_pool_mib)
GCACHE_MIB = Size(
    "database", "gcache_mib", _GCACHE_MIB,
    "A member rejoins without a full state transfer only while the others keep the writes that it missed, "
    "and every compute writes all the time.",
    lambda cluster: cluster.specs.database.gcache_mib)
REDO_LOG_MIB = Size(
    "database", "redo_log_mib", ByComputes((0, 512, 1024, 2048, 2048, 2048, 2048)),
    "A state transfer fails if the donor overwrites the log before it is copied. 0 leaves MariaDB's 96 MiB.",
    lambda cluster: cluster.specs.database.redo_log_mib)
CACHE_MB = Size(
    "cache", "memory_mb", _CACHE_MB,
    "It holds validated tokens and each instance's metadata.",
    lambda cluster: cluster.specs.cache.memory_mb)

_OF_A_SMALL_CLOUD = {WORKERS.name: WORKERS_NEEDED.values[0], BUFFER_POOL_MIB.name: _BUFFER_POOL_MIB.values[0],
                     GCACHE_MIB.name: _GCACHE_MIB.values[0], CACHE_MB.name: _CACHE_MB.values[0]}


def memory_mb(cluster: Cluster) -> int:
    """An estimate of what a controller's daemons take, without OSDs."""
    return _memory_mb(cluster, lambda size: size.of(cluster))


def takes_more_memory(cluster: Cluster) -> bool:
    """Whether the derived sizes take more memory than those of a small cloud would."""
    unraised_mb = _memory_mb(cluster, lambda size: size.in_file(cluster) or _OF_A_SMALL_CLOUD[size.name])
    return memory_mb(cluster) > unraised_mb


def _memory_mb(cluster: Cluster, value_of: Callable[[Size], int]) -> int:
    caches_mb = 0
    for size in (BUFFER_POOL_MIB, GCACHE_MIB, CACHE_MB):
        if size.layer in cluster.layers:
            caches_mb += value_of(size)
    broker_mb = cluster.specs.messaging.memory_limit_mb or _BROKER_MB
    workers_mb = len(cluster.specs.api.services) * value_of(WORKERS) * _WORKER_MB
    monitor_mb = _MONITOR_MB if cluster.has_own_ceph else 0
    prometheus_mb = _PROMETHEUS_MB if "monitoring" in cluster.layers else 0
    return _SMALL_DAEMONS_MB + caches_mb + broker_mb + workers_mb + monitor_mb + prometheus_mb
