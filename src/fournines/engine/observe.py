"""Run probes on the nodes, with one round trip per node, and parse the replies into a Snapshot."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain

from fournines.blueprint.predicate import Predicate
from fournines.blueprint.requests import Failed, Reply, Request, UnitFacts
from fournines.blueprint.snapshot import Absent, Gone, Probe, Snapshot, combined
from fournines.blueprint.steps import Step
from fournines.errors import Unreachable
from fournines.transport.node import Node

OBSERVE_TIMEOUT_S = 20.0
LONGEST_REST_S = 0.25
PACED_PROBES = 2
Asked = tuple[str, str]
"""A (node, probe) pair."""


async def observe(nodes: Mapping[str, Node], probes: Sequence[Probe], only: Collection[Asked] | None = None,
                  *, timeout_s: float = OBSERVE_TIMEOUT_S, gently: bool = False) -> Snapshot:
    """Run the probes on all nodes concurrently. ``only`` restricts them to those pairs and their nodes.

    A node is ``Gone`` if it is unreachable, or does not answer within ``timeout_s`` plus the requests' own
    timeouts. A failed request or unreadable reply is ``Absent``. With ``gently``, each node's probes run in
    turn with pauses, so that they do not disturb a drill's measurements.
    """
    async def probe_node(name: str, node: Node) -> Mapping[str, object] | Gone:
        mine = [probe for probe in probes if name in probe.requests
                and (only is None or (name, probe.name) in only)]
        return await _probe_node(name, node, mine, timeout_s, gently)

    concerned = nodes if only is None else sorted({name for name, _ in only if name in nodes})
    asked = {name: nodes[name] for name in concerned}
    answers = await asyncio.gather(*(probe_node(name, node) for name, node in asked.items()))
    found = dict(zip(asked, answers, strict=True))
    return Snapshot({name: answer for name, answer in found.items() if not isinstance(answer, Gone)},
                    {name: answer for name, answer in found.items() if isinstance(answer, Gone)})


async def observe_paced(nodes: Mapping[str, Node], probes: Sequence[Probe],
                        only: Collection[Asked] | None = None, *,
                        timeout_s: float = OBSERVE_TIMEOUT_S) -> Snapshot:
    """Like ``observe``, with few probes at a time. A whole cloud's probes together overload a lab host.

    Probes that share their requests run together. A node that is gone gets no further probes, so that
    its timeout passes only once.
    """
    groups: list[list[Probe]] = []
    for probe in probes:
        if group := next((each for each in groups if _share_requests(each[0], probe)), None):
            group.append(probe)
        else:
            groups.append([probe])
    room = asyncio.Semaphore(PACED_PROBES)
    gone: dict[str, Gone] = {}

    async def run(group: Sequence[Probe]) -> Snapshot:
        async with room:
            names = {name for probe in group for name in probe.requests}
            asked = {name: node for name, node in nodes.items() if name in names and name not in gone}
            found = await observe(asked, group, only, timeout_s=timeout_s)
            gone.update(found.gone)
            return Snapshot(found.values, {})

    without_values = await observe(nodes, (), only)   # keeps the nodes' order, and those without a probe
    parts = await asyncio.gather(*map(run, groups))
    lost = Snapshot({}, {name: gone[name] for name in nodes if name in gone})
    return combined((without_values, *parts, lost))


def _share_requests(one: Probe, other: Probe) -> bool:
    requests = chain(one.requests.values(), other.requests.values())
    return one.requests == other.requests or all(isinstance(each, UnitFacts) for each in requests)


async def observe_twice(nodes: Mapping[str, Node], probes: Sequence[Probe],
                        only: Collection[Asked] | None = None, again: Collection[str] | None = None, *,
                        timeout_s: float = OBSERVE_TIMEOUT_S, paced: bool = False) -> Snapshot:
    """Like ``observe``, but retry unanswered probes once, or only those named in ``again``.

    Use it before acting or giving a verdict, so that a briefly overloaded node does not count as broken.
    ``paced`` selects ``observe_paced``.
    """
    poll = observe_paced if paced else observe
    first = await poll(nodes, probes, only, timeout_s=timeout_s)
    silent = {(node, probe) for node, answers in first.values.items() for probe, answer in answers.items()
              if isinstance(answer, Absent) and (again is None or probe in again)}
    return first.merged(await poll(nodes, probes, silent, timeout_s=timeout_s)) if silent else first


async def _probe_node(name: str, node: Node, probes: Sequence[Probe], timeout_s: float,
                gently: bool) -> Mapping[str, object] | Gone:
    """Several probes may share one request. All units share one, because each would start a systemctl."""
    own = [probe.requests[name] for probe in probes]
    units = (unit for request in own if isinstance(request, UnitFacts) for unit in request.units)
    all_units = UnitFacts(tuple(dict.fromkeys(units)))
    shared = [all_units if isinstance(request, UnitFacts) else request for request in own]
    requests: list[Request] = []
    for request in shared:
        if request not in requests:
            requests.append(request)
    try:
        replies = (await _one_by_one(node, requests, timeout_s) if gently
                   else await node.ask(requests, together=True, timeout_s=timeout_s))
    except Unreachable as problem:
        return Gone(problem.message_for(name))
    return {probe.name: _typed(probe, _part_for(probe.requests[name], replies[requests.index(request)]))
            for probe, request in zip(probes, shared, strict=True)}


def _part_for(request: Request, reply: Reply) -> Reply:
    if isinstance(request, UnitFacts) and isinstance(reply, Mapping):
        return {unit: reply[unit] for unit in request.units if unit in reply}
    return reply


async def _one_by_one(node: Node, requests: Sequence[Request], timeout_s: float) -> list[Reply]:
    """Pause after each request for as long as it took, which leaves half of the CPU to others.

    A slow request is presumably waiting and not computing, so the next one starts beside it.
    """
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
        return Absent("; ".join(reply.reason.split("\n")))   # it is quoted within one line
    try:
        return probe.parse(reply)
    except ValueError as problem:   # Unreadable, or an error of int() or json
        return Absent(f"unreadable: {problem}")


class _NoValues(Mapping[str, Mapping[str, object]]):
    """Maps each node to no values. Unlike a dict, it takes constant time to create."""

    def __init__(self, nodes: Collection[str]) -> None:
        self._nodes = nodes

    def __getitem__(self, node: str) -> Mapping[str, object]:
        if node not in self._nodes:
            raise KeyError(node)
        return {}

    def __iter__(self) -> Iterator[str]:
        return iter(self._nodes)

    def __len__(self) -> int:
        return len(self._nodes)


@dataclass(frozen=True, slots=True)
class _Recorder(Snapshot):
    """An empty snapshot that records which values are read."""

    asked: set[Asked] = field(default_factory=set)

    def value(self, node: str, probe: str) -> object:
        self.asked.add((node, probe))
        return Absent("not looked at")


def consulted(predicates: Iterable[Predicate | None], node: str, nodes: Iterable[str]) -> frozenset[Asked]:
    """The probes needed to evaluate the predicates for ``node``. ``nodes`` are all nodes of the cluster."""
    recorder = _Recorder(_NoValues(nodes if isinstance(nodes, Collection) else tuple(nodes)), {})
    for predicate in predicates:
        if predicate is not None:
            predicate.evaluate(recorder, node)
    return frozenset(recorder.asked)


def consulted_by(steps: Iterable[Step], nodes: Collection[str]) -> frozenset[Asked]:
    """The probes needed to plan the steps. These are fewer than ``verify`` runs to exercise the services."""
    return frozenset(pair for step in steps for node in step.do
                     for pair in consulted((step.unless, step.only_if), node, nodes))
