"""Read the controllers' record of the computes that are out for repair."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.blueprint import out_for_repair
from fournines.cluster.topology import Cluster
from fournines.engine.observe import observe_twice
from fournines.transport.node import Node


async def read_repairs(cluster: Cluster, nodes: Mapping[str, Node]) -> out_for_repair.Record:
    """The newest copy on a controller that answers."""
    if "compute" not in cluster.layers:
        return out_for_repair.Record()
    controllers = {node.name: nodes[node.name] for node in cluster.controllers}
    return out_for_repair.newest(await observe_twice(controllers, (out_for_repair.probe(controllers),)))
