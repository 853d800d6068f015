"""Nova's list of hypervisors, in one query. Its API makes several queries for each of them."""

from __future__ import annotations

from typing import Any

from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import Cluster
from fournines.layers.common.service_registry import HYPERVISORS, USAGE, USAGE_FIELDS, entries
from fournines.layers.openstack.capacity import rows, zones


def _query(cluster: Cluster) -> str:
    """As in the API, a compute is left out until it is mapped to a cell."""
    computed = {"state": f"IF({zones.is_down(cluster)}, 'down', 'up')",
                "status": "IF(s.disabled IS TRUE, 'disabled', 'enabled')"}
    columns = ", ".join(computed.get(field, f"n.{field}") for field in USAGE_FIELDS)
    return (f"SELECT JSON_ARRAY({columns}) FROM {zones.COMPUTES}"
            " JOIN nova_api.host_mappings m ON m.host = n.host WHERE n.deleted = 0")


def _entries(found: list[Any]) -> frozenset[str]:
    return entries(["hypervisor", name, state, status] for name, state, status, *_usage in found)


def probes(cluster: Cluster) -> tuple[Probe, ...]:
    """Their states and their usage share one request."""
    if "nova" not in cluster.specs.api.services:
        return ()
    query = _query(cluster)
    return rows.probe(HYPERVISORS, cluster, query, _entries), rows.probe(USAGE, cluster, query, list)
