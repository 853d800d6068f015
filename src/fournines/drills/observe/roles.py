"""Resolves a drill's target to nodes, at the start and again just before the fault."""

from __future__ import annotations

import random
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, replace

from fournines.blueprint.predicate import holders
from fournines.blueprint.requests import Run
from fournines.cluster.topology import CONTROLLER
from fournines.drills.model.drill import Target
from fournines.drills.model.settings import ClientSettings
from fournines.engine.compile import Blueprint
from fournines.engine.observe import consulted, observe
from fournines.layers.linuxbridge.artifacts import AGENTS
from fournines.layers.openstack.active_passive import resource
from fournines.layers.openstack.services.keystone import SERVICE as KEYSTONE
from fournines.layers.rabbitmq.accounts import DRILL_VHOST
from fournines.layers.rabbitmq.health import BROKER
from fournines.transport.node import Node, try_run

Find = Callable[[Target, ClientSettings], Awaitable[tuple[str, ...]]]
"""Returns the nodes that have the target's role. In a healthy cluster that is one."""

SINGLETONS: Mapping[Target, tuple[str, ...]] = {
    Target.DATABASE_WRITER: ("database writer", "database"), Target.CACHE_IN_USE: ("cache in use",),
    Target.QUEUE_LEADER: ("broker",), Target.API: (f"resource {resource(KEYSTONE)}",),
    Target.NETWORK: (f"resource {AGENTS[0].resource}",), Target.GATEWAY: ("active gateway",),
    Target.NORTHBOUND_LEADER: ("ovn northbound leader",),
    Target.SOUTHBOUND_LEADER: ("ovn southbound leader",), Target.ETCD_LEADER: ("etcd leader",)}
"""Each target's singleton role: the first name that the cluster has.

With clustered brokers the target is the queue's leader instead.
"""
_SHOW_LEADER = (   # a local lookup that takes milliseconds; see RabbitMQ's status.erl
    "{{ok, Queue}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"{vhost}\">>, queue, <<\"{queue}\">>)),"
    " io:put_chars(atom_to_list(element(2, amqqueue:get_pid(Queue)))).\n")   # erl_call needs the newline


@dataclass(frozen=True, slots=True)
class Role:
    """Phrases that describe a target."""

    which: str
    """Such as ``which holds 192.0.2.1``."""
    was: str
    """Such as ``held 192.0.2.1``."""
    thing: str
    """What has exactly one holder."""


def role(target: Target, address: str, unit: str, *, named: bool, node_role: str = CONTROLLER) -> Role:
    """The phrases for a target.

    A node that was named, drawn or chosen by Pacemaker is described by its unit.
    """
    if target is Target.RACK:
        return Role("which is in the rack", "was in the rack", "the rack")
    if named or target.is_drawn or target in (Target.ALL, Target.NETWORK):
        kind = node_role if node_role == CONTROLLER else f"{node_role} node".strip()
        does, did = (f"runs {unit}", f"ran {unit}") if unit else (f"is a {kind}", f"was a {kind}")
        return Role(f"which {does}", did, "the target")
    if target is Target.VIP_HOLDER:
        return Role(f"which holds {address}", f"held {address}", address)
    if target is Target.ARBITRATOR:
        return Role("which is the arbitrator", "was the arbitrator", "the arbitrator")
    if target is Target.INSTANCE_HOST:
        return Role("which runs the drill's instance", "ran the drill's instance", "the drill's instance")
    if target is Target.QUEUE_LEADER:
        return Role("which leads the drill's queue", "led the drill's queue", "the lead of the drill's queue")
    singleton = f"the {SINGLETONS[target][0]}"
    return Role(f"which is {singleton}", f"was {singleton}", singleton)


def draw(candidates: Sequence[str], seed: int, count: int = 1) -> tuple[str, ...]:
    """Up to ``count`` candidates in their order, the same for the same seed."""
    drawn = random.Random(seed).sample(candidates, min(count, len(candidates)))  # noqa: S311 - no secret
    return tuple(name for name in candidates if name in drawn)


def finding(blueprint: Blueprint, nodes: Mapping[str, Node]) -> Find:
    """Finds the holders of a singleton role, or the leader of the drill's queue."""
    singletons = {singleton.name: singleton for singleton in blueprint.singletons}
    questions = blueprint.requests(BROKER, Run)

    async def find(target: Target, settings: ClientSettings) -> tuple[str, ...]:
        singleton = next((singletons[name] for name in SINGLETONS[target] if name in singletons), None)
        if singleton is None and target is Target.QUEUE_LEADER:
            queue = settings.amqp.queue if settings.amqp is not None else ""
            return await _leader(nodes, questions, queue)
        if singleton is None:
            return ()
        needed = {pair for node in singleton.candidates
                  for pair in consulted([singleton.holder], node, nodes)}
        return holders(singleton.holder, await observe(nodes, blueprint.probes, needed), singleton.candidates)

    return find


async def _leader(nodes: Mapping[str, Node], questions: Mapping[str, Run], queue: str) -> tuple[str, ...]:
    """Queries every broker, because they must agree."""
    said = set()
    for name, question in questions.items():
        asked = replace(question, stdin=_SHOW_LEADER.format(vhost=DRILL_VHOST, queue=queue))
        if done := await try_run(nodes[name], asked):
            said.add(done.stdout.strip().removeprefix("rabbit@"))
    return tuple(sorted(said & set(nodes)))
