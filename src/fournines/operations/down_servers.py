"""Add the servers that are down to the status. Nova's database is asked only while a compute is missing."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from fournines.blueprint import out_for_repair
from fournines.blueprint.out_for_repair import Repair
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.topology import Cluster
from fournines.engine.observe_for import observe_for
from fournines.engine.status import Status
from fournines.layers.openstack.services.nova import stranded
from fournines.transport.node import Node


async def added(status: Status, cluster: Cluster, snapshot: Snapshot, nodes: Mapping[str, Node]) -> Status:
    """A compute counts as dead only if both we and Nova miss it: its servers outlive SSH and nova-compute."""
    repairs = out_for_repair.newest(snapshot).computes
    missing = [node.name for node in cluster.computes if node.name in snapshot.gone or node.name in repairs]
    if "compute" not in cluster.layers or not missing:
        return status
    reachable = {name: node for name, node in nodes.items() if name not in snapshot.gone}
    answers = await observe_for(lambda seen: seen.first(stranded.PROBE), reachable,
                                (stranded.probe(cluster, missing),))
    computes = answers.first(stranded.PROBE)
    if not isinstance(computes, dict):
        return replace(status, down_servers=None)
    down = []
    for node, compute in computes.items():
        if compute.is_down or repairs.get(node, Repair()).blocklisted:
            down += [server.as_down(cluster, node) for server in compute.servers if server.should_run]
    return replace(status, down_servers=tuple(down))
