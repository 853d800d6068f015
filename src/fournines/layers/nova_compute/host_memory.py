"""The memory that Nova must not give to instances, because the node's other daemons need it."""

from __future__ import annotations

from fournines.cluster.topology import CONTROLLER, STORAGE, Cluster, Node
from fournines.layers.nova_compute.spec import ComputeSpec

# The kernel, Open vSwitch, libvirt, the agents and QEMU's overhead. Emulation is for small test machines.
_BASE_MB = {"kvm": 2048, "qemu": 512}
# osd_memory_target and a quarter more, which an OSD takes during recovery.
_OSD_MB, _FILE_OSD_MB = 5120, 1120
_MONITOR_MB = 3072   # with its manager
_BROKER_MB = 2048
_SMALL_DAEMONS_MB = 1024   # HAProxy, etcd, OVN's databases, and MariaDB without its caches
_WORKER_MB = 512   # the processes that one of ``workers`` adds to one service


def reserved_mb(cluster: Cluster, spec: ComputeSpec, node: Node) -> int:
    """``reserved_host_memory_mb``. Nova's default of 512 lets instances push OSDs and Galera out."""
    return (_BASE_MB[spec.hypervisor_of(node.name)]
            + (_storage_mb(cluster, node) if node.has(STORAGE) else 0)
            + (_controller_mb(cluster) if node.has(CONTROLLER) else 0))


def _storage_mb(cluster: Cluster, node: Node) -> int:
    if not cluster.has_own_ceph:
        return 0
    return len(cluster.specs.ceph.devices_of(node.name)) * _OSD_MB or _FILE_OSD_MB


def _controller_mb(cluster: Cluster) -> int:
    specs = cluster.specs
    caches_mb = specs.database.buffer_pool_mib + specs.database.gcache_mib + specs.cache.memory_mb
    broker_mb = specs.messaging.memory_limit_mb or _BROKER_MB
    workers_mb = len(specs.api.services) * specs.api.workers * _WORKER_MB
    monitor_mb = _MONITOR_MB if cluster.has_own_ceph else 0
    return _SMALL_DAEMONS_MB + caches_mb + broker_mb + workers_mb + monitor_mb
