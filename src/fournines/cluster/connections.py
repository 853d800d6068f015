"""The connection limits of MariaDB, HAProxy and memcached, from the nodes, the services and their workers."""

from __future__ import annotations

from math import ceil

from fournines.cluster.topology import COMPUTE, Cluster

KEYS = {"database": "max_connections", "loadbalancer": "connections", "cache": "connections"}
_LEAST = {"database": 2000, "loadbalancer": 4000, "cache": 4096}
# Estimates of what one of ``workers`` keeps open. oslo.db keeps up to five for each process and database, and
# Nova has four programs and three databases. Their pools for memcached and the broker are of similar size.
_CONNECTIONS, _NOVA_CONNECTIONS = 10, 40
_COMPUTE_CONNECTIONS = 8   # to the broker: nova-compute's listeners and senders, and Ceilometer's agent
_LOCAL_SQL_CONNECTIONS = 20   # the health endpoint, backups, state transfers and the operator
_GRAIN = 1000              # so that one more node or service seldom restarts anything


def expected(cluster: Cluster, layer: str) -> int:
    """About how many connections stay open. All go to one member, or through one listener of one HAProxy."""
    api = cluster.specs.api
    if not api.workers:   # there is no such layer
        return 0
    nodes = 1 if cluster.pattern("api") == "active-passive" else len(cluster.controllers)
    services = nodes * api.workers * sum(_NOVA_CONNECTIONS if name == "nova" else _CONNECTIONS
                                         for name in api.services)
    computes = len(cluster.with_role(COMPUTE)) if layer == "loadbalancer" else 0
    return services + computes * _COMPUTE_CONNECTIONS


def derived(cluster: Cluster, layer: str) -> int:
    """Twice what is expected, because pools overflow under load and dead connections linger."""
    return max(_LEAST[layer], _GRAIN * ceil(2 * expected(cluster, layer) / _GRAIN))


def limit(cluster: Cluster, layer: str) -> int:
    """The limit in the cluster file, or else the derived one."""
    specs = cluster.specs
    written = {"database": specs.database.max_connections, "loadbalancer": specs.loadbalancer.connections,
               "cache": specs.cache.connections}
    return written[layer] or derived(cluster, layer)


def sql_clients(cluster: Cluster) -> int:
    """How many HAProxy admits. A full MariaDB would refuse its own health endpoint too."""
    database = limit(cluster, "database")
    return min(limit(cluster, "loadbalancer"), database - min(_LOCAL_SQL_CONNECTIONS, database // 10))
