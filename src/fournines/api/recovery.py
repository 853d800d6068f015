"""Manual recovery of DRBD volumes: from a split-brain, and from the loss of one replica."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.api.connection import Via, connected
from fournines.api.context import Opened
from fournines.errors import Refused, RequestFailed

if TYPE_CHECKING:
    from fournines.blueprint.snapshot import Snapshot
    from fournines.blueprint.volumes import MirroredVolume
    from fournines.layers.storage.split import Resolution
    from fournines.layers.storage.survivor import Promotion
    from fournines.nodes.node import Node

TALK_WITHIN_S = 60.0
"""How long the two nodes get to reconnect."""
PROMOTE_WITHIN_S = 180.0
"""How long Pacemaker gets to promote a surviving replica."""


def plan_split_brain_recovery(opened: Opened, resource: str, discard: str, *, via: Via = Via.AUTO,
                              ssh_config: Path | None = None) -> Resolution:
    """Work out what discarding the data on the node ``discard`` would lose. Changes nothing."""
    from fournines.engine.observe import observe
    from fournines.layers.storage import health
    from fournines.layers.storage.split import resolution

    volume = _volume(opened, resource)
    names = tuple(node.name for node in opened.cluster.controllers)

    async def run() -> Resolution:
        async with connected(opened, via, ssh_config) as nodes:
            return resolution(volume, names, await observe(nodes, health.probes(names)), discard)

    return asyncio.run(run())


def recover_split_brain(opened: Opened, planned: Resolution, *, via: Via = Via.AUTO,
                        ssh_config: Path | None = None) -> str:
    """Discard the data as planned, under the cluster's lock. Return DRBD's connection state afterwards.

    The nodes are observed again first. Raises ``Refused`` if the volume has changed since it was planned.
    """
    from fournines.engine.lock import only_one

    with only_one(opened.state, f"split-brain recovery of {planned.volume}"):
        return asyncio.run(_recover(opened, _volume(opened, planned.volume), planned, via, ssh_config))


def plan_promotion(opened: Opened, resource: str, node: str, *, via: Via = Via.AUTO,
                   ssh_config: Path | None = None) -> Promotion:
    """Work out whether the replica on ``node`` is the only one left, and what may be lost. Changes
    nothing."""
    from fournines.layers.storage.survivor import promotion

    volume, names = _volume(opened, resource), tuple(each.name for each in opened.cluster.controllers)

    async def run() -> Promotion:
        async with connected(opened, via, ssh_config) as nodes:
            return promotion(volume, names, await _replicas(opened, nodes, names), node)

    return asyncio.run(run())


def promote_survivor(opened: Opened, planned: Promotion, *, via: Via = Via.AUTO,
                     ssh_config: Path | None = None) -> None:
    """Declare the replica up to date under the cluster's lock, and wait until Pacemaker has promoted it.

    The nodes are observed again first. Raises ``Refused`` if the volume has changed since it was planned.
    """
    from fournines.blueprint.predicate import Judgement
    from fournines.blueprint.requests import Failed
    from fournines.blueprint.resources import Runs
    from fournines.engine.lock import only_one
    from fournines.engine.wait import wait_until
    from fournines.layers.storage.survivor import promotion

    volume, names = _volume(opened, planned.volume), tuple(each.name for each in opened.cluster.controllers)
    node = planned.node

    async def run() -> None:
        async with connected(opened, via, ssh_config) as nodes:
            current = promotion(volume, names, await _replicas(opened, nodes, names), node)
            if current.rests_on != planned.rests_on:
                raise Refused(f"{volume.name} has changed since it was shown, so nothing was promoted",
                              hint="run the command again")
            for request in current.requests:
                (reply,) = await nodes[node].ask([request])
                if isinstance(reply, Failed):
                    raise RequestFailed(node, f"{request.describe()}: {reply.reason}")

            async def poll() -> Judgement:
                promoted = Runs(volume.primitive_id, (node,), "Promoted")
                return promoted.judge(await _replicas(opened, nodes, (node,)), node)

            await wait_until(poll, f"Pacemaker has promoted {volume.name} on {node}", PROMOTE_WITHIN_S)

    with only_one(opened.state, f"promotion of {volume.name} on {node}"):
        asyncio.run(run())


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


async def _recover(opened: Opened, volume: MirroredVolume, planned: Resolution, via: Via,
                   ssh_config: Path | None) -> str:
    from fournines.blueprint.predicate import Judgement
    from fournines.blueprint.requests import Failed
    from fournines.engine.observe import observe
    from fournines.engine.wait import wait_until
    from fournines.layers.storage import health
    from fournines.layers.storage.split import resolution, side_of

    names = tuple(node.name for node in opened.cluster.controllers)
    probes = health.probes(names)
    async with connected(opened, via, ssh_config) as nodes:
        current = resolution(volume, names, await observe(nodes, probes), planned.loser)
        if current.rests_on != planned.rests_on:
            raise Refused(f"{volume.name} has changed since it was shown, so nothing was discarded",
                          hint="run the command again")
        for node, request in current.requests:
            (reply,) = await nodes[node].ask([request])
            if isinstance(reply, Failed):
                raise RequestFailed(node, f"{request.describe()}: {reply.reason}")

        async def poll() -> Judgement:
            return health.talking(volume).judge(await observe(nodes, probes), planned.loser)

        await wait_until(poll, f"{volume.name} is connected", TALK_WITHIN_S)
        side = side_of(await observe(nodes, probes), planned.loser, volume.name)
        return side.connection if isinstance(side, health.Device) else str(side)
