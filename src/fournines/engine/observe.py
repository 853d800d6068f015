"""Observe: put the probes to the nodes, one batched request each, and type the answers into a Snapshot."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from fournines.blueprint.predicate import Predicate
from fournines.blueprint.requests import Failed, Reply, Request
from fournines.blueprint.snapshot import Absent, Gone, Probe, Snapshot
from fournines.blueprint.steps import Step
from fournines.errors import Unreachable
from fournines.nodes.node import Node

OBSERVE_TIMEOUT_S = 20.0
LONGEST_REST_S = 0.25
Asked = tuple[str, str]
"""(node, probe): one probe put to one node."""


async def observe(nodes: Mapping[str, Node], probes: Sequence[Probe], only: Collection[Asked] | None = None,
                  *, timeout_s: float = OBSERVE_TIMEOUT_S, gently: bool = False) -> Snapshot:
    """Ask every node its probes at once; with ``only``, no more than those and no other node.

    A node that cannot be reached, or does not answer within ``timeout_s`` beyond what the requests themselves
    may take, becomes ``Gone``; a failed request or an unreadable reply ``Absent``. ``gently``: each node is
    asked one thing after another with rests between, for who measures what its clients wait for.
    """
    async def look(name: str, node: Node) -> Mapping[str, object] | Gone:
        mine = [probe for probe in probes if name in probe.requests
                and (only is None or (name, probe.name) in only)]
        return await _look(name, node, mine, timeout_s, gently)

    concerned = None if only is None else {node for node, _ in only}
    asked = {name: node for name, node in nodes.items() if concerned is None or name in concerned}
    answers = await asyncio.gather(*(look(name, node) for name, node in asked.items()))
    found = dict(zip(asked, answers, strict=True))
    return Snapshot({name: answer for name, answer in found.items() if not isinstance(answer, Gone)},
                    {name: answer for name, answer in found.items() if isinstance(answer, Gone)})


async def observe_twice(nodes: Mapping[str, Node], probes: Sequence[Probe],
                        only: Collection[Asked] | None = None, again: Collection[str] | None = None, *,
                        timeout_s: float = OBSERVE_TIMEOUT_S) -> Snapshot:
    """The same for who acts on the answers, or ends with a verdict on them: what gave none is asked a second
    time, for a node that was out of breath for a moment lacks nothing. With ``again``, of these probes only.
    """
    first = await observe(nodes, probes, only, timeout_s=timeout_s)
    silent = {(node, probe) for node, answers in first.values.items() for probe, answer in answers.items()
              if isinstance(answer, Absent) and (again is None or probe in again)}
    return first.merged(await observe(nodes, probes, silent, timeout_s=timeout_s)) if silent else first


async def _look(name: str, node: Node, probes: Sequence[Probe], timeout_s: float,
                gently: bool) -> Mapping[str, object] | Gone:
    requests: list[Request] = []
    for probe in probes:
        if probe.requests[name] not in requests:   # several probes may read one answer
            requests.append(probe.requests[name])
    try:
        replies = (await _one_by_one(node, requests, timeout_s) if gently
                   else await node.ask(requests, together=True, timeout_s=timeout_s))
    except Unreachable as problem:
        return Gone(problem.message.removeprefix(f"{name}: "))
    return {probe.name: _typed(probe, replies[requests.index(probe.requests[name])]) for probe in probes}


async def _one_by_one(node: Node, requests: Sequence[Request], timeout_s: float) -> list[Reply]:
    """With a rest after each that is as long as it took: half of the processor that it used is for others.
    What waits uses none, so the next does not wait for it."""
    asked: list[asyncio.Task[list[Reply]]] = []
    try:
        for request in requests:
            began_s = time.monotonic()
            asked.append(asyncio.create_task(node.ask([request], timeout_s=timeout_s)))
            await asyncio.wait(asked[-1:], timeout=LONGEST_REST_S)
            if any(task.done() and task.exception() for task in asked):
                break
            await asyncio.sleep(min(LONGEST_REST_S, time.monotonic() - began_s))
        return [reply for replies in await asyncio.gather(*asked) for reply in replies]
    finally:
        for task in asked:
            task.cancel()


def _typed(probe: Probe, reply: Reply) -> object:
    if isinstance(reply, Failed):
        return Absent("; ".join(reply.reason.split("\n")))   # it becomes a part of a sentence
    try:
        return probe.parse(reply)
    except ValueError as problem:   # Unreadable, or what int() and json say of the same thing
        return Absent(f"unreadable: {problem}")


@dataclass(frozen=True, slots=True)
class _Recorder(Snapshot):
    """A snapshot that knows nothing and remembers what it was asked."""

    asked: set[Asked] = field(default_factory=set)

    def value(self, node: str, probe: str) -> object:
        self.asked.add((node, probe))
        return Absent("not looked at")


def consulted(predicates: Iterable[Predicate | None], node: str, nodes: Iterable[str]) -> frozenset[Asked]:
    """What has to be observed to judge the predicates for ``node``; ``nodes`` are all there are."""
    recorder = _Recorder({each: {} for each in nodes}, {})
    for predicate in predicates:
        if predicate is not None:
            predicate.judge(recorder, node)
    return frozenset(recorder.asked)


def consulted_by(steps: Iterable[Step], nodes: Collection[str]) -> frozenset[Asked]:
    """What has to be observed to plan the steps: what judges whether each is needed and may be done. Less
    than what ``verify`` looks at, which tries the services out."""
    return frozenset(pair for step in steps for node in step.do
                     for pair in consulted((step.unless, step.only_if), node, nodes))
