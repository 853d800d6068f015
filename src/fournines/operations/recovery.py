"""Manual recovery of DRBD volumes: from a split-brain, and from the loss of one replica."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.errors import Interrupted, NodeError, Refused
from fournines.operations.connection import Via, connected
from fournines.operations.context import Opened

if TYPE_CHECKING:
    from fournines.blueprint.snapshot import Snapshot
    from fournines.blueprint.volumes import MirroredVolume
    from fournines.engine.events import Event
    from fournines.layers.drbd.split import Resolution
    from fournines.layers.drbd.survivor import Promotion
    from fournines.operations.operation import Context, Operation, Stage
    from fournines.transport.node import Node

TALK_WITHIN_S = 60.0
"""How long the two nodes get to reconnect."""
PROMOTE_WITHIN_S = 180.0
"""How long Pacemaker gets to promote a surviving replica."""


def plan_split_brain_recovery(opened: Opened, resource: str, discard: str, *, via: Via = Via.AUTO,
                              ssh_config: Path | None = None) -> Resolution:
    """Work out what discarding the data on the node ``discard`` would lose. Changes nothing."""
    from fournines.engine.observe import observe
    from fournines.layers.drbd import health
    from fournines.layers.drbd.split import resolution

    volume = _volume(opened, resource)
    names = tuple(node.name for node in opened.cluster.controllers)

    async def run() -> Resolution:
        async with connected(opened.locate(via, ssh_config), opened.cluster) as nodes:
            return resolution(volume, names, await observe(nodes, health.probes(names)), discard)

    return asyncio.run(run())


def split_brain_recovery(planned: Resolution) -> Operation:
    """The operation that discards the data as planned. Its result has DRBD's ``connection`` state.

    It is refused if the volume has changed since it was planned.
    """
    from fournines.layers.drbd import health, split
    from fournines.operations.operation import Local, Operation, Steps

    names = tuple(node for node, _ in planned.sides)

    async def note_connection(context: Context) -> None:
        side = split.side_of(await context.observe(health.probes(names)), planned.loser, planned.volume)
        context.result["connection"] = side.connection if isinstance(side, health.Device) else str(side)

    async def stages(context: Context) -> list[Stage]:
        volume = _volume(context.opened, planned.volume)
        current = split.resolution(volume, names, await context.observe(health.probes(names)), planned.loser)
        if current.rests_on != planned.rests_on:
            raise Refused(f"{volume.name} has changed since it was shown, so nothing was discarded",
                          hint="run the command again")
        return [Steps(f"resynchronise {planned.loser}", split.work(volume, current, TALK_WITHIN_S)),
                Local("read the connection state", note_connection)]

    return Operation(f"split-brain recovery of {planned.volume}", stages, uses_secrets=False)


def recover_split_brain(opened: Opened, planned: Resolution, *, via: Via = Via.AUTO,
                        ssh_config: Path | None = None) -> str:
    """Run ``split_brain_recovery``. Return DRBD's connection state afterwards."""
    return str(_run(opened, split_brain_recovery(planned), via, ssh_config)["connection"])


def plan_promotion(opened: Opened, resource: str, node: str, *, via: Via = Via.AUTO,
                   ssh_config: Path | None = None) -> Promotion:
    """Work out whether the replica on ``node`` is the only one left, and what may be lost. Changes
    nothing."""
    from fournines.layers.drbd.survivor import promotion

    volume, names = _volume(opened, resource), tuple(each.name for each in opened.cluster.controllers)

    async def run() -> Promotion:
        async with connected(opened.locate(via, ssh_config), opened.cluster) as nodes:
            return promotion(volume, names, await _replicas(opened, nodes, names), node)

    return asyncio.run(run())


def promotion_of(planned: Promotion) -> Operation:
    """The operation that declares the replica up to date, and waits until Pacemaker has promoted it.

    It is refused if the volume has changed since it was planned.
    """
    from fournines.layers.drbd import survivor
    from fournines.operations.operation import Operation, Steps

    async def stages(context: Context) -> list[Stage]:
        opened, node = context.opened, planned.node
        volume = _volume(opened, planned.volume)
        names = tuple(each.name for each in opened.cluster.controllers)
        current = survivor.promotion(volume, names, await _replicas(opened, context.nodes, names), node)
        if current.rests_on != planned.rests_on:
            raise Refused(f"{volume.name} has changed since it was shown, so nothing was promoted",
                          hint="run the command again")
        return [Steps(f"promote {planned.node}", survivor.work(volume, current, PROMOTE_WITHIN_S))]

    return Operation(f"promotion of {planned.volume} on {planned.node}", stages, uses_secrets=False)


def promote_survivor(opened: Opened, planned: Promotion, *, via: Via = Via.AUTO,
                     ssh_config: Path | None = None) -> None:
    """Run ``promotion_of``."""
    _run(opened, promotion_of(planned), via, ssh_config)


def _run(opened: Opened, operation: Operation, via: Via, ssh_config: Path | None) -> Mapping[str, object]:
    """The operation's result. Unlike ``operate``, it raises if a step fails."""
    from fournines.engine.events import ActionFailed
    from fournines.operations.running import operate

    events: list[Event] = []
    ended = operate(opened, operation, via=via, ssh_config=ssh_config, on_event=events.append)
    for event in events:
        if isinstance(event, ActionFailed):
            raise NodeError(event.node, event.problem, hint=event.hint)
    if ended.outcome != "done":
        raise Interrupted("interrupted", hint="see fournines status, and run the command again if needed")
    return ended.result


async def _replicas(opened: Opened, nodes: Mapping[str, Node], names: tuple[str, ...]) -> Snapshot:
    """The replicas, and Pacemaker's view of the cluster."""
    from fournines.blueprint.resources import RESOURCES
    from fournines.blueprint.volumes import DEVICES
    from fournines.engine.observe import observe

    return await observe(nodes, opened.blueprint_with_placeholders().probes,
                         [(name, probe) for name in names for probe in (DEVICES, RESOURCES)])


def _volume(opened: Opened, name: str) -> MirroredVolume:
    from fournines.blueprint.volumes import MirroredVolume, volume_named

    volume = volume_named(opened.cluster, name)
    if not isinstance(volume, MirroredVolume):
        raise Refused(f"the cluster {opened.cluster.name} has no DRBD resource {name}",
                      hint="use a name from layers.storage.resources in the cluster file")
    return volume
