"""The used and free addresses in the allocation pools of each external network."""

from __future__ import annotations

from collections import Counter
from typing import Any

from fournines.blueprint.capacity import FloatingIpCapacity
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.cluster.topology import Cluster
from fournines.layers.openstack.capacity import rows

PROBE = "api.floating IP capacity"
_FIRST, _LAST = "INET_ATON(p.first_ip)", "INET_ATON(p.last_ip)"
# An administrator may allocate an address outside the pools, which takes nothing from them.
_USED = ("SELECT COUNT(*) FROM neutron.ipallocations a"
         f" WHERE a.subnet_id = s.id AND INET_ATON(a.ip_address) BETWEEN {_FIRST} AND {_LAST}")
_SERVICE_TYPES = "SELECT t.service_type FROM neutron.subnet_service_types t WHERE t.subnet_id = s.id"
_QUERY = (f"SELECT JSON_ARRAY(COALESCE(n.name, ''), n.id, {_LAST} - {_FIRST} + 1, ({_USED}))"
          " FROM neutron.externalnetworks e"
          " JOIN neutron.networks n ON n.id = e.network_id"
          " JOIN neutron.subnets s ON s.network_id = n.id AND s.ip_version = 4"
          " JOIN neutron.ipallocationpools p ON p.subnet_id = s.id"
          f" WHERE NOT EXISTS ({_SERVICE_TYPES}) OR 'network:floatingip' IN ({_SERVICE_TYPES})")


def _summarize(pools: list[Any]) -> tuple[FloatingIpCapacity, ...]:
    used: Counter[tuple[str, str]] = Counter()
    free: Counter[tuple[str, str]] = Counter()
    for name, network_id, size, allocated in pools:
        used[name, network_id] += allocated
        free[name, network_id] += size - allocated
    return tuple(FloatingIpCapacity(*network, used[network], free[network]) for network in sorted(used))


def probes(cluster: Cluster) -> tuple[Probe, ...]:
    """Nothing without Neutron."""
    if "neutron" not in cluster.specs.api.services:
        return ()
    return (rows.probe(PROBE, cluster, _QUERY, _summarize),)


def read(cluster: Cluster, snapshot: Snapshot) -> tuple[FloatingIpCapacity, ...] | None:
    """None if no controller's database answers."""
    if "neutron" not in cluster.specs.api.services:
        return ()
    found = snapshot.first(PROBE)
    return found if isinstance(found, tuple) else None
