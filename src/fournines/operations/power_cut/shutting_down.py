"""The operation ``shutdown``."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from functools import partial

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.errors import Refused
from fournines.layers.common.lifecycle import Shutdown
from fournines.layers.host import power
from fournines.layers.nova_compute import guests
from fournines.operations.nodes.stopping import stop_all
from fournines.operations.operation import Context, Local, Operation, Stage, Steps
from fournines.operations.power_cut import shared
from fournines.operations.side_by_side import joined

_OFF_WITHIN_S = 120


def shutdown(*, without: Sequence[str] = ()) -> Operation:
    """Shut the guests down, stop all services in order, and power the nodes off.

    The operator states that the nodes in ``without`` are off already.
    """
    async def stages(context: Context) -> list[Stage]:
        included = shared.included(context, without)
        snapshot = await context.observe(power.probes(included))
        nodes = tuple(name for name in included if name not in snapshot.gone)
        # Then only what needs no other node is repeated.
        services_stop = any(snapshot.known(power.STOPPING).values())
        if not services_stop:
            _go_on_without(context, snapshot.gone)
        context.result["nodes"] = list(nodes)
        found: list[Stage] = [Steps("mark the nodes", power.begin_shutdown(nodes))]
        found += guests_stages(context, nodes, (Shutdown.GUESTS,) if services_stop else tuple(Shutdown))
        holds = [stop.hold(context.site, nodes) for stop in shared.stops(context) if stop.hold]
        if holds and not services_stop:
            found.append(Steps("hold off the recovery", sum(holds, Work())))
        found += [Steps("stop the services", power.begin_stop(nodes).then(stop_all(context.site, nodes))),
                  Steps("power off", power.power_off(nodes))]
        if context.location.is_disposable:
            found.append(Local("wait until the machines are off", partial(_wait_until_off, nodes)))
        return found

    return Operation("shutdown", stages, "Shut down all guests, and power off all nodes?")


def _go_on_without(context: Context, gone: Mapping[str, object]) -> None:
    """Skip unreachable computes. Refuse for any other node, which could still be a running member."""
    if all(node.name in gone for node in context.opened.cluster.controllers):
        raise Refused("no controller answers, so nothing was done", hint="if the cluster is off already, "
                      "fournines start brings it back. Otherwise check the network and SSH")
    if members := [name for name in gone if name not in context.blueprint.computes]:
        flags = " ".join(f"--without {name}" for name in members)
        raise Refused(f"{members[0]} is {gone[members[0]]}",
                      hint=f"bring it back or, if it is off, add {flags}")
    if gone:
        context.skipped = (*context.skipped, *gone)
        context.result["skipped_nodes"] = list(gone)
        context.notice(f"unreachable, and not shut down: {name_list(gone)}")


def guests_stages(context: Context, nodes: tuple[str, ...], phases: Sequence[Shutdown]) -> list[Stage]:
    """They end with no guest running on these nodes."""
    work, _ = joined({node: shared.in_phases(context, phases, lambda stop: stop.shutdown, node)
                      for node in nodes})
    hypervisors = shared.hypervisors(context, nodes)
    if not hypervisors:
        return [Steps("let the jobs finish", work)] if work.steps else []
    return [Steps("let the jobs finish, and shut the guests down", work),
            Local("name the guests that still run", partial(_name_running, hypervisors)),
            Steps("power off those guests", guests.power_off(hypervisors))]


async def _name_running(nodes: tuple[str, ...], context: Context) -> None:
    what = f"has not shut down in {guests.SHUTDOWN_S} s, and loses its power"
    context.result["powered_off_servers"] = await shared.name_guests(context, nodes, what, guests.running)


async def _wait_until_off(nodes: tuple[str, ...], context: Context) -> None:
    """An earlier ``start`` would find them still on."""
    for _ in range(_OFF_WITHIN_S):
        if shared.machines_off(context, nodes) == nodes:
            return
        await asyncio.sleep(1.0)
