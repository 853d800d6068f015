"""The operation ``start``. It also undoes a shutdown that was given up."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial

from fournines import layers
from fournines.blueprint import drained
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Either, Fact, Not, OnAny, Predicate, Surely
from fournines.blueprint.steps import Gate, On, Step
from fournines.engine.batches import batch_limit
from fournines.errors import FourninesError
from fournines.layers.common.lifecycle import Start, Stop
from fournines.layers.host import power
from fournines.layers.nova_compute import guests
from fournines.operations.nodes.batches import Limits
from fournines.operations.nodes.maintenance import BOOT_WITHIN_S
from fournines.operations.operation import Context, Local, Operation, SideBySide, Stage, Steps
from fournines.operations.power_cut import shared
from fournines.operations.side_by_side import joined

_NOT_STARTED = "servers_not_started"


def start(*, without: Sequence[str] = (), within_s: float = BOOT_WITHIN_S,
          max_batch: int | None = None) -> Operation:
    """Wait for the nodes and the control plane, undo ``shutdown``, and start the guests of ``max_batch``
    computes at a time. It goes on without computes that fail, and without the nodes in ``without``.

    ``within_s`` is how long the nodes may take to boot, and then each part to become healthy.
    """
    limits = Limits(max_batch)

    async def stages(context: Context) -> list[Stage]:
        nodes = shared.included(context, without)
        context.skipped = tuple(sorted({*context.skipped, *without}))
        computes = tuple(name for name in nodes if name in context.blueprint.computes)
        others = tuple(name for name in nodes if name not in computes)
        found: list[Stage] = []
        if off := shared.machines_off(context, nodes):
            found.append(Local(f"power on {name_list(off)}", partial(_power_on, off)))
        found += _control_plane_stages(context, others, within_s)
        if computes:
            found += _computes_stages(context, computes, limits, within_s)
        ending = Steps("wait until the cluster is healthy", partial(_ending, nodes), within_s)
        if not await _may_have_guests(context, nodes):
            return [*found, ending]
        return [*found, Local("check the guests", partial(_name_not_started, nodes)), ending,
                Local("report the guests", _fail_for_guests)]

    return Operation("start", stages)


async def _power_on(nodes: tuple[str, ...], context: Context) -> None:
    machines = context.location.machines(context.opened.cluster).controls
    for name in nodes:
        await asyncio.to_thread(machines[name].power_on)


def _control_plane_stages(context: Context, nodes: tuple[str, ...], within_s: float) -> list[Stage]:
    releases = [stop.release(context.site, nodes, within_s) for stop in shared.stops(context) if stop.release]
    serving = power.start_services(nodes).then(sum(releases, Work())).then(_members(context, nodes, within_s))
    found: list[Stage] = [Steps(f"wait for {name_list(nodes)}", power.booted(nodes, within_s)),
                          Steps("wait for the control plane", serving)]
    if hypervisors := shared.hypervisors(context, nodes):
        work, _ = joined({node: _resume(context, node) for node in hypervisors})
        found.append(Steps(f"start the guests of {name_list(hypervisors)}", work))
    return found


def _members(context: Context, nodes: Collection[str], within_s: float) -> Work:
    """Wait for the members of the layers that start by themselves. A check of every invariant could fail for
    a cause that is no reason to keep the guests off."""
    steps, lifecycles = [], context.lifecycles
    for layer in layers.LAYERS:
        life = lifecycles.get(layer.name)
        if life is None or (isinstance(life.stop, Stop) and life.stop.start):
            continue
        for members in layer.contribute(context.site).members:
            healthy = Surely(drained.UnlessDrained(members.healthy))
            if awaited := [name for name in members.nodes if name in nodes]:
                steps.append(Step(f"{layer.name}: wait for {members.layer}", On.EACH,
                                  dict.fromkeys(awaited, ()), "it starts with the node", unless=healthy,
                                  until=Gate(healthy, within_s)))
    return Work(tuple(steps))


def _computes_stages(context: Context, computes: tuple[str, ...], limits: Limits,
                     within_s: float) -> list[Stage]:
    booting = {node: power.booted((node,), within_s) for node in computes}
    found: list[Stage] = [SideBySide("wait for the computes", booting, may_fail=len(computes))]
    size = limits.max_batch or batch_limit(len(computes))
    for first in range(0, len(computes), size):
        works = {node: power.start_services((node,)).then(_resume(context, node))
                 for node in computes[first:first + size]}
        found.append(SideBySide(f"start the guests of {name_list(works)}", works, may_fail=len(computes)))
    return found


def _resume(context: Context, node: str) -> Work:
    """Only what a shutdown has stopped. A drained node stays so."""
    def unless(condition: Predicate, phase: Start) -> Work:
        work = shared.in_phases(context, (phase,), lambda stop: stop.start, node)
        holds = OnAny((node,), condition)
        steps = (replace(step, unless=Either((holds, step.unless)) if step.unless else holds)
                 for step in work.steps)
        return replace(work, steps=tuple(steps))

    unmarked = Surely(Fact(power.MARKED, desired=False))
    is_drained = Not(drained.InService())
    return unless(Either((unmarked, is_drained)), Start.RECOVERY).then(unless(unmarked, Start.GUESTS))


async def _may_have_guests(context: Context, nodes: tuple[str, ...]) -> bool:
    hypervisors = shared.hypervisors(context, nodes)
    marked = (await context.observe(power.probes(hypervisors))).known(power.MARKED)
    return any(marked.get(name, True) for name in hypervisors)


async def _name_not_started(nodes: tuple[str, ...], context: Context) -> None:
    context.result[_NOT_STARTED] = await shared.name_guests(
        context, nodes, "ran before the shutdown, and has not started", guests.not_started)


def _ending(nodes: tuple[str, ...], context: Context) -> Work:
    started = tuple(name for name in nodes if name not in context.skipped)
    hypervisors = shared.hypervisors(context, started)
    return (guests.forget(hypervisors) if hypervisors else Work()).then(power.end_start(started))


async def _fail_for_guests(context: Context) -> None:
    if context.result[_NOT_STARTED]:
        raise FourninesError("the cluster has started, but the servers named above have not",
                             hint="fournines logs --resource ID shows why, and openstack server reboot "
                                  "--hard ID tries again")
