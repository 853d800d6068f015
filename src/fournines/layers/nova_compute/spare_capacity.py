"""Whether the other computes of a zone or an aggregate could take over the instances of any one.

It compares sums of memory and CPUs, so a large instance may still fit on no single compute.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from fournines.blueprint.check import Check
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import FirstKnown
from fournines.cluster.specs.compute_hardware import cpus_in
from fournines.cluster.topology import Cluster, Node
from fournines.findings import Severity
from fournines.layers.common import backends
from fournines.layers.common.service_registry import USAGE, USAGE_FIELDS
from fournines.layers.nova_compute import host_memory
from fournines.layers.nova_compute.spec import ComputeSpec

NAME = "the other computes of a zone or aggregate have room for the instances of any one"
_MEMORY, _CPUS = "MiB of memory", "vCPUs"


def _amounts(cluster: Cluster, spec: ComputeSpec, node: Node,
             usage: Mapping[str, Any]) -> dict[str, tuple[float, float]]:
    """What a compute's instances use and may use, by resource."""
    options = {option.name: ",".join(option.value.items)
               for option in (*cluster.config, *node.config) if option.service == "nova"}

    def number(name: str, default: float) -> float:
        with suppress(KeyError, ValueError):
            return float(options[name])
        return default

    reserved_mb = number("reserved_host_memory_mb", host_memory.reserved_mb(cluster, spec, node))
    reserved_cpus = number("reserved_host_cpus", 0)
    ram_ratio = number("ram_allocation_ratio", 0) or number("initial_ram_allocation_ratio", 1)
    cpu_ratio = number("cpu_allocation_ratio", 0) or number("initial_cpu_allocation_ratio", 4)
    dedicated = cpus_in(options.get("cpu_dedicated_set", spec.hardware_of(node.name).dedicated_cpus))
    return {_MEMORY: (usage["memory_mb_used"] - reserved_mb, (usage["memory_mb"] - reserved_mb) * ram_ratio),
            _CPUS: (usage["vcpus_used"] - reserved_cpus,
                    (usage["vcpus"] - reserved_cpus) * cpu_ratio + len(dedicated))}


def _sets(cluster: Cluster) -> dict[str, list[str]]:
    sets = {f"group {group}": list(cluster.computes_in(group)) for group in cluster.aggregates}
    for node in cluster.computes:
        sets.setdefault(f"zone {backends.availability_zone(cluster, node) or 'nova'}", []).append(node.name)
    return sets


class Room:
    """What the computes of each zone and aggregate use and have free, from the rows of the probe."""

    def __init__(self, cluster: Cluster, rows: list[list[Any]]) -> None:
        spec = cluster.spec(ComputeSpec) or ComputeSpec()
        usage = {row[0].partition(".")[0]: dict(zip(USAGE_FIELDS, row, strict=True)) for row in rows}
        amounts = {node.name: _amounts(cluster, spec, node, usage[node.name])
                   for node in cluster.computes if node.name in usage}
        self._known = amounts.keys()
        self._shares: list[tuple[str, str, dict[str, float], dict[str, float]]] = []
        for title, members in _sets(cluster).items():
            for resource in (_MEMORY, _CPUS):
                used, free = {}, {}
                for name in filter(amounts.__contains__, members):
                    used[name], capacity = amounts[name][resource]
                    takes_instances = (usage[name]["state"], usage[name]["status"]) == ("up", "enabled")
                    free[name] = max(capacity - used[name], 0) if takes_instances else 0
                self._shares.append((title, resource, used, free))

    def shortages(self) -> Iterator[str]:
        """Each zone or aggregate that could not lose its largest compute."""
        for title, resource, used, free in self._shares:
            share, largest = max(((used[name] + free[name], name) for name in used), default=(0, ""))
            if share > (spare := sum(free.values())):
                yield (f"the instances of {largest} use {used[largest]:.0f} {resource}, and the rest of "
                       f"{title} has {spare - free[largest]:.0f} free")

    def can_spare(self, computes: Sequence[str]) -> bool:
        """Whether the others have room for the instances of these, and of one more that fails meanwhile."""
        for _, _, used, free in self._shares:
            if leaving := [used[name] + free[name] for name in computes if name in used]:
                largest = max(used[name] + free[name] for name in used)
                if sum(leaving) + largest > sum(free.values()):
                    return False
        return self._known >= set(computes)


def invariant(cluster: Cluster) -> Invariant:
    """A warning, because nothing has failed yet."""
    controllers = tuple(node.name for node in cluster.controllers)
    has_room = Check(USAGE, list, NAME, lambda rows, _node: "; ".join(Room(cluster, rows).shortages()),
                     names_node=False)
    return Invariant(NAME, FirstKnown(controllers, has_room),
                     "add or resume a compute there, or shelve instances", Severity.WARNING)
