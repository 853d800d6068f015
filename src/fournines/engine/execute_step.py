"""Run one step on one node: observe, decide, send the requests, wait for the gate, write the stamp."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Generic, TypeVar

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.requests import (
    Failed,
    InstallPackages,
    MakeDirectory,
    Request,
    SendFile,
    SendPackages,
    SendWheels,
    Unit,
    WriteFile,
)
from fournines.blueprint.snapshot import Snapshot, combined
from fournines.blueprint.steps import Gate, On, Pause, Step
from fournines.engine.compile import Blueprint
from fournines.engine.configuration.crashes import Crashed, FormerFiles, Watch
from fournines.engine.environment import packages, wheels
from fournines.engine.events import ActionBegan, ActionWaiting, Event
from fournines.engine.observe import Asked, consulted, observe_twice
from fournines.engine.steps.decide import (
    Decision,
    DecisionKind,
    candidates,
    decide,
    decide_for,
    precondition_holds,
    still_needed,
)
from fournines.engine.steps.desired_state import FILES, PACKAGES, UNITS
from fournines.engine.steps.service_steps import writes
from fournines.engine.verify import not_true
from fournines.engine.wait import Movement, metering, wait_until
from fournines.errors import FourninesError, GateTimeout, Interrupted, Refused, RequestFailed, Unreachable
from fournines.transport.node import Node

Result = TypeVar("Result")
Tell = Callable[[Event], None]
PATIENCE_S = 60.0   # the probe timeout: a node that is copying data answers slowly
DAEMON_RELOAD = Unit("daemon-reload")
_BATCH_BYTES = 4 << 20
_SLOWEST_BYTES_PER_S = 50_000   # a batch of computes shares the workstation's link
_ENGINE_PROBES = (FILES, PACKAGES, UNITS)
_JOBS_GO_ON = ("run the same command to keep waiting, or add --work-timeout 1s to go on regardless; "
               "fournines repair frees resources that are stuck")


class Acting:
    """Runs the actions of one apply."""

    def __init__(self, blueprint: Blueprint, nodes: Mapping[str, Node], tell: Tell,
                 stop: asyncio.Event, work_timeout_s: float | None = None) -> None:
        self._work_timeout_s = work_timeout_s
        self._blueprint, self._nodes, self._tell, self._stop = blueprint, nodes, tell, stop
        self._reloads = {name: Reloads(node) for name, node in nodes.items()}
        self._polls: dict[tuple[frozenset[Asked], tuple[str, ...]], _Shared[Snapshot]] = {}
        self._former = {name: FormerFiles(node) for name, node in nodes.items()}
        self._proven: set[tuple[str, str]] = set()
        self.crashed: list[tuple[Step, str]] = []
        """The restarts to undo, each with its node."""

    async def act(self, step: Step, planned_for: str) -> str:
        """Run the step on one node. Return an empty string, or the reason why it was unnecessary.

        A FIRST step chooses its node again, because earlier steps may have changed the right choice. Raises
        ``Refused`` if the precondition fails or a node's state is unknown; also ``Interrupted``,
        ``GateTimeout`` and ``NodeError``.
        """
        # These probes should always answer. Retry them, because no answer would count as not up to date.
        snapshot = await self._observe(self._conditions(step, planned_for), retry=_ENGINE_PROBES)
        decision = (decide(step, snapshot)[0] if step.on is On.FIRST
                    else decide_for(step, planned_for, snapshot))
        if decision.verdict is DecisionKind.NOTHING:
            return decision.because
        self._refuse(step, decision, snapshot)
        node = decision.node
        self._tell(ActionBegan(step.name, node, decision.because))
        requests = still_needed(step.do[node], snapshot, node)
        async with self._paused(step, node) as has_waited:
            has_moved = node in step.handover and await self._hand_over(step, node)
            if has_waited or has_moved:
                self._refuse(step, decision, await self._observe(self._conditions(step, node)))
            if step.until is None:
                await self._run(node, requests)
            elif node in step.watched and await self._former[node].keep(step, requests):
                await self._restart_watched(step, node, requests, step.until)
            else:
                await self._run_until(step, node, requests, step.until)
            stamp = self._blueprint.stamps.get(step.name, {}).get(node)
            if stamp is not None:
                await self._run(node, writes([stamp]))
        return ""

    async def _restart_watched(self, step: Step, node: str, requests: Sequence[Request], gate: Gate) -> None:
        watch, settings = Watch(self._nodes[node], step.unit), (step.unit, step.watched[node])
        await self._run(node, requests)
        try:
            await self._wait(step, node, gate, watch=watch)
            if settings not in self._proven:
                await wait_until(watch.poll, f"{node}: {step.unit} has started", gate.timeout_s,
                                 stop=self._stop)
        except Crashed:
            self.crashed.append((step, node))
            raise
        self._proven.add(settings)

    async def undo(self, step: Step, node: str) -> None:
        """Undo a restart of ``crashed``, even after Ctrl-C. No other restart may be running on the node."""
        for request in self._former[node].restoring(step.unit):
            await _send(self._nodes[node], [request])

    @asynccontextmanager
    async def _paused(self, step: Step, node: str) -> AsyncIterator[bool]:
        """Keep new work away from the member, and let its jobs finish. Yields whether that was done."""
        pause = step.pause.get(node)
        is_ready = pause is not None and await self.gate_holds(step, node)
        runner = await self._runner(pause.hold, node) if pause and is_ready else ""
        if pause is None or not runner:
            yield False
            return
        try:
            await self._run(runner, pause.hold.do[runner])
            if pause.hold.until is not None:
                await self._wait(step, node, pause.hold.until)
            yield True
        except FourninesError:
            with suppress(FourninesError):   # the first error says more, and the next apply releases it
                await self._release(runner, pause)
            raise
        await self._release(runner, pause)

    async def _release(self, runner: str, pause: Pause) -> None:
        if requests := pause.release.get(runner):
            await _send(self._nodes[runner], requests)

    async def _runner(self, first: Step, node: str) -> str:
        """The node on which a FIRST step is needed and allowed now, or an empty string."""
        snapshot = await self._observe(self._conditions(first, node))
        (decision,) = decide(first, snapshot)
        is_due = decision.verdict is DecisionKind.ACT and precondition_holds(first, decision, snapshot)
        return decision.node if is_due else ""

    async def _hand_over(self, step: Step, node: str) -> bool:
        """Move the node's role away, if it has one that can move. Returns whether it did."""
        move = step.handover[node]
        runner = await self._runner(move, node)
        if not runner:
            return False
        await self._run(runner, move.do[runner])
        if move.until is not None:
            await self._wait(step, node, move.until)
        return True

    def _conditions(self, step: Step, node: str) -> frozenset[Asked]:
        """The probes needed to decide the step and to leave out requests that are already satisfied."""
        pairs: set[Asked] = set()
        for each in candidates(step) if step.on is On.FIRST else (node,):
            pairs |= consulted((step.unless, step.only_if), each, self._blueprint.nodes)
            if any(isinstance(request, InstallPackages) for request in step.do[each]):
                pairs.add((each, PACKAGES))
            if any(isinstance(request, WriteFile | MakeDirectory) for request in step.do[each]):
                pairs.add((each, FILES))
        return frozenset(pairs)

    def _refuse(self, step: Step, decision: Decision, snapshot: Snapshot) -> None:
        if decision.verdict is DecisionKind.UNKNOWN:
            raise Refused(f"refused: {decision.because}",
                          hint="bring the node back, then apply again; a step does not run on unknown state")
        if step.only_if is None:
            return
        precondition = step.only_if.evaluate(snapshot, decision.node)
        if precondition.truth is not True:
            raise Refused(f"refused: the precondition {not_true(precondition)}\n"
                          f"expected: {step.only_if}\nfound: {precondition.because}", hint=step.refusal)

    async def settle(self, step: Step, node: str) -> None:
        """Before the next node of a rolling step, wait for its precondition.

        The previous member serves again but may still be catching up. After a timeout, ``act`` refuses.
        """
        if step.only_if is not None and step.until is not None:
            with suppress(GateTimeout, Interrupted):
                await self._run_until(step, node, (), replace(step.until, holds=step.only_if))

    async def gate_holds(self, step: Step, node: str) -> bool:
        """Whether the step has a gate and it holds on the node now."""
        if step.until is None:
            return False
        snapshot = await self._observe(consulted((step.until.holds,), node, self._blueprint.nodes))
        return step.until.holds.evaluate(snapshot, node).truth is True

    async def _observe(self, pairs: frozenset[Asked], retry: tuple[str, ...] = ()) -> Snapshot:
        """Run the probes, and retry those in ``retry`` if they get no answer.

        Concurrent actions share their polls. Otherwise forty steps would each hash every file on a node, and
        every compute would fetch a controller's list of hypervisors.
        """
        groups: dict[tuple[str, str], set[Asked]] = {}
        for node, probe in pairs:
            groups.setdefault((node, probe if probe in _ENGINE_PROBES else ""), set()).add((node, probe))
        polls = [self._shared_poll(frozenset(group), retry) for _, group in sorted(groups.items())]
        return combined(await asyncio.gather(*polls))

    def _shared_poll(self, pairs: frozenset[Asked], retry: tuple[str, ...]) -> Awaitable[Snapshot]:
        poll = partial(observe_twice, self._nodes, self._blueprint.probes, pairs, retry, timeout_s=PATIENCE_S)
        return self._polls.setdefault((pairs, retry), _Shared(poll)).after_now()

    async def _run(self, name: str, requests: Sequence[Request]) -> None:
        """Send the requests in order, and stop at the first failure."""
        for batch in _batches(requests):
            if self._stop.is_set():
                raise Interrupted("interrupted", hint="run the same command to continue")
            if batch == [DAEMON_RELOAD]:
                await self._reloads[name].after_now()
            elif isinstance(send := batch[0], SendWheels):
                for wheel in send.wheels:   # one at a time, because each is held in memory
                    await self._run(name, (await asyncio.to_thread(wheels.as_file, wheel, send.directory),))
            elif isinstance(send, SendPackages):
                for package in send.packages:
                    file = await asyncio.to_thread(packages.as_file, package, send.directory)
                    await self._run(name, (file,))
            elif isinstance(send, SendFile):
                for piece in _pieces(send):
                    await self._run(name, (piece,))
            else:
                await _send(self._nodes[name], batch)

    async def _run_until(self, step: Step, node: str, requests: Sequence[Request], gate: Gate) -> None:
        """Send the requests, and wait for the gate."""
        if (meter := gate.meter) is None:
            await self._run(node, requests)
            await self._wait(step, node, gate)
            return
        async with metering(lambda: (meter,), self._nodes, node, gate.timeout_s) as movement:
            if requests and isinstance(last := requests[-1], Unit):
                await self._run(node, requests[:-1])
                await self._start_slowly(step, node, last, movement)
            else:
                await self._run(node, requests)
            await self._wait(step, node, gate, movement)

    async def _start_slowly(self, step: Step, node: str, job: Unit, movement: Movement) -> None:
        """A unit may copy its data before it is active. systemd goes on after systemctl has timed out, so
        that is no failure if data have moved meanwhile."""
        clock = asyncio.get_running_loop().time
        began = clock()
        movement.on_change = lambda left: self._tell(ActionWaiting(
            step.name, node, f"{node}: {job.unit} is active", left, clock() - began, job.timeout_s))
        try:
            await self._run(node, (job,))
        except RequestFailed:
            if clock() - began < job.timeout_s or movement.last_at < began:
                raise
        movement.on_change = None

    async def _wait(self, step: Step, node: str, gate: Gate, movement: Movement | None = None,
                    watch: Watch | None = None) -> None:
        pairs = consulted((gate.holds,), node, self._blueprint.nodes)

        async def poll() -> Evaluation:
            if watch is not None:
                with suppress(Unreachable):   # the gate waits for the node
                    await watch.poll()
            return gate.holds.evaluate(await self._observe(pairs), node)

        def progress(last_seen: str, elapsed_s: float) -> None:
            self._tell(ActionWaiting(step.name, node, waiting_for, last_seen, elapsed_s, timeout_s))

        waiting_for = f"{node}: {gate.holds}"
        limit_s = self._work_timeout_s if gate.for_work else None
        timeout_s = limit_s or gate.timeout_s
        try:
            await wait_until(poll, waiting_for, timeout_s, progress=progress, stop=self._stop,
                             movement=movement)
        except GateTimeout as timeout:
            if limit_s:
                progress(f"going on, although {timeout.last_seen}", limit_s)
            elif gate.for_work:
                raise GateTimeout(waiting_for, timeout_s, timeout.last_seen, hint=_JOBS_GO_ON) from None
            else:
                raise


class _Shared(Generic[Result]):
    """Work that concurrent callers share. One run serves everyone who called before it started."""

    def __init__(self, work: Callable[[], Awaitable[Result]]) -> None:
        self._work = work
        self._lock = asyncio.Lock()
        self._requested = self._served = 0
        self._result: Result

    async def after_now(self) -> Result:
        """Return the result of a run that started after this call."""
        self._requested += 1
        mine = self._requested
        async with self._lock:
            if self._served < mine:
                serves = self._requested
                self._result = await self._work()
                self._served = serves
            return self._result


class Reloads(_Shared[None]):
    """``systemctl daemon-reload`` on one node. It takes a second, and many steps write unit files at once."""

    def __init__(self, node: Node) -> None:
        super().__init__(partial(_send, node, [DAEMON_RELOAD]))


async def _send(node: Node, batch: Sequence[Request]) -> None:
    size = sum(len(request.content) for request in batch if isinstance(request, WriteFile))
    replies = await node.ask(batch, timeout_s=PATIENCE_S + size // _SLOWEST_BYTES_PER_S)
    for request, reply in zip(batch, replies, strict=True):
        if isinstance(reply, Failed):
            raise RequestFailed(node.name, f"{request.describe()}: {reply.reason}")


def _pieces(send: SendFile) -> Iterator[WriteFile]:
    try:
        with open(send.source, "rb") as file:
            for number, content in enumerate(iter(partial(file.read, _BATCH_BYTES), b"")):
                yield WriteFile(f"{send.directory}/{number:08}", content, 0o600)
    except OSError as problem:
        raise FourninesError(f"{send.source}: {problem.strerror}",
                             hint="copy the file there, or correct its path in the cluster file") from None


def _batches(requests: Sequence[Request]) -> Iterator[list[Request]]:
    """Group files and directories up to a size, as a partly written group is harmless. Others go alone.

    A private file ends its group. A node goes on after a failed request, and the next write may replace the
    only other copy of a key that moves within a key repository."""
    batch: list[Request] = []
    size = 0
    for request in requests:
        if not isinstance(request, WriteFile | MakeDirectory):
            if batch:
                yield batch
            yield [request]
            batch, size = [], 0
            continue
        weight = len(request.content) if isinstance(request, WriteFile) else 0
        if batch and size + weight > _BATCH_BYTES:
            yield batch
            batch, size = [], 0
        batch.append(request)
        size += weight
        if isinstance(request, WriteFile) and request.mode == 0o600:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
