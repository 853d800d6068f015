"""The CPUs, memory and local disks of each availability zone, as Placement counts them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from fournines.blueprint.capacity import ResourceCapacity, ZoneCapacity
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.cluster import sizes
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.openstack.capacity import rows
from fournines.layers.openstack.tenant_work.description import sql_list

PROBE = "api.zone capacity"
_ZONE = ("SELECT MIN(m.value) FROM nova_api.aggregate_hosts h"
         " JOIN nova_api.aggregate_metadata m ON m.aggregate_id = h.aggregate_id"
         " WHERE h.host = s.host AND m.`key` = 'availability_zone'")
_USED = ("SELECT COALESCE(SUM(a.used), 0) FROM placement.allocations a"
         " WHERE a.resource_provider_id = p.id AND a.resource_class_id = c.id")
_SILENT_S = "ABS(TIMESTAMPDIFF(SECOND, COALESCE(s.last_seen_up, s.created_at), UTC_TIMESTAMP()))"
COMPUTES = ("nova.compute_nodes n"
            " JOIN nova.services s ON s.host = n.host AND s.`binary` = 'nova-compute' AND s.deleted = 0")


@dataclass(frozen=True, slots=True)
class _Inventory:
    """A row of the query: one resource class of one compute."""

    host: str
    zone: str | None
    is_withdrawn: bool
    """It is disabled or forced down."""
    silent_s: int
    resource: str
    physical: int
    allocation_ratio: float
    used: int

    @property
    def capacity(self) -> int:
        return int(self.physical * self.allocation_ratio)


def _resource_classes(cluster: Cluster) -> tuple[str, ...]:
    """With disks in Ceph, every compute reports the whole pool as its own DISK_GB."""
    disks = ("DISK_GB",) if backends.has_local_disks(cluster) else ()
    return ("VCPU", "PCPU", "MEMORY_MB", *disks)


def _query(cluster: Cluster) -> str:
    return (f"SELECT JSON_ARRAY(s.host, ({_ZONE}), s.disabled IS TRUE OR s.forced_down IS TRUE, {_SILENT_S},"
            f" c.name, i.total - i.reserved, i.allocation_ratio, ({_USED}))"
            f" FROM {COMPUTES}"
            " JOIN placement.resource_providers p ON p.uuid = n.uuid"
            " JOIN placement.inventories i ON i.resource_provider_id = p.id"
            " JOIN placement.resource_classes c ON c.id = i.resource_class_id"
            f" WHERE n.deleted = 0 AND c.name IN {sql_list(_resource_classes(cluster))}")


def _nova_option(cluster: Cluster, name: str) -> str:
    """Its value in the cluster file's ``config``, or an empty string."""
    for option in cluster.config:
        if (option.service, option.section.upper(), option.name) == ("nova", "DEFAULT", name):
            return ",".join(option.value.items)
    return ""


def down_after_s(cluster: Cluster) -> int:
    """Nova counts a compute as down once it has been silent for longer."""
    return int(_nova_option(cluster, "service_down_time") or sizes.NOVA_DOWN_S.of(cluster))


def is_down(cluster: Cluster) -> str:
    """The SQL condition on which Nova counts the service ``s`` as down."""
    return f"s.forced_down IS TRUE OR {_SILENT_S} > {down_after_s(cluster)}"


def _summarize(cluster: Cluster, found: list[Any]) -> tuple[ZoneCapacity, ...]:
    """Simulated computes are left out, because they take no tenant's instance."""
    default_zone = _nova_option(cluster, "default_availability_zone") or "nova"
    down_s = down_after_s(cluster)
    simulated = set(backends.simulated_computes(cluster))
    by_zone: dict[str, list[_Inventory]] = {}
    for row in found:
        inventory = _Inventory(*row)
        if inventory.host not in simulated:
            by_zone.setdefault(inventory.zone or default_zone, []).append(inventory)
    zones = []
    for name, inventories in sorted(by_zone.items()):
        hosts = {each.host for each in inventories}
        in_service = {each.host for each in inventories if not each.is_withdrawn and each.silent_s <= down_s}
        resources = []
        for resource in _resource_classes(cluster):
            if of_class := [each for each in inventories if each.resource == resource]:
                resources.append(_summed(resource, of_class, in_service))
        zones.append(ZoneCapacity(name, len(hosts), len(in_service), tuple(resources)))
    return tuple(zones)


def _summed(resource: str, inventories: Sequence[_Inventory], in_service: set[str]) -> ResourceCapacity:
    """The loss of a compute costs the zone what was free on it, and room elsewhere for what was used."""
    free, cost_of_loss = 0, {}
    for each in inventories:
        offered = max(each.capacity - each.used, 0) if each.host in in_service else 0
        free += offered
        cost_of_loss[each.host] = offered + each.used
    largest = max(sorted(cost_of_loss), key=cost_of_loss.__getitem__)
    return ResourceCapacity(resource, physical=sum(each.physical for each in inventories),
                            capacity=sum(each.capacity for each in inventories),
                            used=sum(each.used for each in inventories), free=free, largest=largest,
                            free_after_loss=free - cost_of_loss[largest])


def probes(cluster: Cluster) -> tuple[Probe, ...]:
    """Nothing without Nova."""
    if "nova" not in cluster.specs.api.services:
        return ()
    return (rows.probe(PROBE, cluster, _query(cluster), partial(_summarize, cluster)),)


def read(cluster: Cluster, snapshot: Snapshot) -> tuple[ZoneCapacity, ...] | None:
    """None if no controller's database answers."""
    if "nova" not in cluster.specs.api.services:
        return ()
    found = snapshot.first(PROBE)
    return found if isinstance(found, tuple) else None
