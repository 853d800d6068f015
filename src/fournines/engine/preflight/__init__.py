"""The preflight of real hosts: whether they can take the cluster, before anything is installed.

Only a new node can fail it. On a deployed node the cluster itself holds the ports, addresses and memory, and
an apply may be the repair.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace

from fournines.blueprint.node_names import name_list
from fournines.blueprint.ports import Port
from fournines.cluster.topology import Cluster
from fournines.engine.compile import Blueprint
from fournines.engine.preflight import checks, facts
from fournines.findings import Finding, worst_first
from fournines.transport.node import Node


async def preflight(cluster: Cluster, blueprint: Blueprint, ports: Sequence[Port],
                    nodes: Mapping[str, Node]) -> tuple[Finding, ...]:
    """The problems of the reachable nodes. One finding names all nodes that have the same problem."""
    gathered = await asyncio.gather(*(facts.gather(name, node) for name, node in nodes.items()))
    affected: dict[Finding, list[str]] = {}
    for name, host in zip(nodes, gathered, strict=True):
        if host is not None:
            problems = checks.problems(cluster, blueprint, ports, cluster.node(name), host)
            for finding in dict.fromkeys(problems):
                affected.setdefault(finding, []).append(name)
    return worst_first(replace(finding, summary=f"{name_list(names)}: {finding.summary}")
                       for finding, names in affected.items())
