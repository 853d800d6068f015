"""What ``shutdown`` and ``start`` both need to know of the nodes and the layers."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping

from fournines.blueprint.operation import Work
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.topology import COMPUTE
from fournines.errors import Refused
from fournines.layers.common.layer import Site
from fournines.layers.common.lifecycle import Lifecycle, Skip, Stop
from fournines.layers.nova_compute import guests
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.operations.nodes.maintenance import require_known
from fournines.operations.operation import Context, Phase


def included(context: Context, without: Collection[str]) -> tuple[str, ...]:
    """All nodes but those, and the computes that are out for repair."""
    cluster = context.opened.cluster
    require_known(cluster, without)
    if all(node.name in without for node in cluster.controllers):
        raise Refused("all controllers are left out", hint="give --without only for nodes that are off")
    return tuple(node.name for node in cluster.nodes if node.name not in (*without, *context.skipped))


def hypervisors(context: Context, nodes: Iterable[str]) -> tuple[str, ...]:
    """Those that can have guests, and have not been skipped."""
    cluster = context.opened.cluster
    if "compute" not in cluster.layers:
        return ()
    return tuple(name for name in nodes if cluster.node(name).has(COMPUTE) and name not in context.skipped)


def stops(context: Context) -> list[Stop]:
    """Of the layers that stop, in start order."""
    return [life.stop for life in context.lifecycles.values() if isinstance(life.stop, Stop)]


def in_phases(context: Context, phases: Iterable[Phase],
              part_of: Callable[[Stop], Mapping[Phase, Callable[[Site, str], Work]]], node: str) -> Work:
    """The layers' work for one node."""
    def part(life: Lifecycle) -> Mapping[Phase, Callable[[Site, str], Work]] | Skip:
        return part_of(life.stop) if isinstance(life.stop, Stop) else life.stop

    return context.in_phases(phases, part, node)


async def name_guests(context: Context, nodes: Iterable[str], what: str,
                      select: Callable[[Snapshot, str], list[Domain]]) -> list[str]:
    """Print a notice for each guest that ``select`` finds, and return their IDs."""
    asked = hypervisors(context, nodes)
    snapshot = await context.observe(guests.probes(asked))
    found = []
    for node in asked:
        for domain in select(snapshot, node):
            context.notice(f"server {domain.uuid} on {node} {what}")
            found.append(domain.uuid)
    return found


def machines_off(context: Context, nodes: Iterable[str]) -> tuple[str, ...]:
    """Of those whose power Fournines controls."""
    machines = context.location.machines(context.opened.cluster).controls
    return tuple(name for name in nodes if name in machines and machines[name].power == "off")
