"""Run a plan. Each step starts as soon as the steps that it needs have ended.

A step's conditions are observed again when it reaches a node. Work that is already done is skipped, and a
precondition that does not hold refuses the step. An interrupted apply therefore needs no recovery: the next
one is planned and run like the first.

A failure stops every step that needs the failed one, with one exception: a compute-only node that is
unreachable or fails is skipped for the rest of the run, and the other nodes go on.

Something may break while the steps run, so an apply ends by checking every invariant.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import nullcontext
from enum import StrEnum

from fournines.blueprint.node_names import name_list
from fournines.blueprint.steps import On
from fournines.engine import graph
from fournines.engine.batches import MAX_BATCH, Rollout
from fournines.engine.compile import Blueprint
from fournines.engine.diff import Mask
from fournines.engine.events import (
    ActionDone,
    ActionFailed,
    ActionSkipped,
    ApplyBegan,
    ApplyEnded,
    CheckBegan,
    CheckWaiting,
    NodeSkipped,
    StepBegan,
    StepEnded,
    StepSkipped,
    masked,
)
from fournines.engine.execute_step import Acting, Tell
from fournines.engine.plan import Action, Plan, PlannedStep
from fournines.engine.verify import missing
from fournines.engine.wait_healthy import check
from fournines.errors import FourninesError, Interrupted, Refused
from fournines.transport.node import Node

# Some conditions have no gate, such as an agent's next report. They take up to a minute, or two on a slow
# host.
COMES_LATE_S = 120.0
_AGAIN = "fix the cause and run the same command again; completed steps are kept"


class ActionOutcome(StrEnum):
    """How an action or an apply ended. The values appear in JSON and in journals."""

    DONE = "done"
    NOT_HEALTHY = "not whole"
    PARTIAL = "partial"
    ALREADY = "already so"
    FAILED = "failed"
    SKIPPED = "skipped"
    INTERRUPTED = "interrupted"


async def apply(plan: Plan, blueprint: Blueprint, nodes: Mapping[str, Node], tell: Tell, mask: Mask, *,
                stop: asyncio.Event | None = None, resumes: str = "",
                comes_late_s: float = COMES_LATE_S, always_wait: bool = False, without: Sequence[str] = (),
                paced: bool = False, work_timeout_s: float | None = None,
                in_repair: Collection[str] = ()) -> ApplyEnded:
    """Run the plan, and pass each event to ``tell`` with secrets masked. Raises ``Refused`` if it is blocked.

    Once ``stop`` is set, requests in flight finish and no new one starts. Cancelling does not wait: the
    agents kill their commands, except those that systemd runs (``RunInUnit``). Either way the outcome is
    ``interrupted``. ``resumes`` describes where an earlier apply stopped.

    After the last action, the invariants get up to ``comes_late_s`` seconds to hold, and longer while data
    move. After an empty plan they are checked once, unless ``always_wait``. ``without`` and ``paced`` are as
    for ``check``. With ``work_timeout_s``, a daemon is stopped after that long even if its jobs still run.
    Skipping a compute of ``in_repair`` does not make the outcome ``partial``.
    """
    if plan.blocking:
        raise Refused("\n".join(finding.summary for finding in plan.blocking), hint=plan.blocking[0].remedy)
    run = _Run(plan, blueprint, nodes, lambda event: tell(masked(event, mask)), stop or asyncio.Event(),
               work_timeout_s, in_repair)
    return await run.execute(resumes, comes_late_s if plan.actions or always_wait else 0.0, without, paced)


class _Run:
    """One running apply."""

    def __init__(self, plan: Plan, blueprint: Blueprint, nodes: Mapping[str, Node], tell: Tell,
                 stop: asyncio.Event, work_timeout_s: float | None, in_repair: Collection[str]) -> None:
        self._plan, self._blueprint, self._nodes, self._tell, self._stop = plan, blueprint, nodes, tell, stop
        self._acting = Acting(blueprint, nodes, tell, stop, work_timeout_s)
        self._steps = {step.name: step for step in blueprint.steps}
        needs, planned = blueprint.needs, {step.name for step in plan.steps}
        self._before = {step.name: graph.ancestors(needs, step.name) & planned for step in plan.steps}
        self._outcomes: dict[tuple[str, str], ActionOutcome] = {}
        self._failed_steps: set[str] = set()
        self._skipped_nodes: set[str] = set()
        self._in_repair = frozenset(in_repair)
        self._ended = {step.name: asyncio.Event() for step in plan.steps}
        self._exclusive = asyncio.Lock()
        self._compute_slots = asyncio.Semaphore(MAX_BATCH)
        self._clock = asyncio.get_running_loop().time
        self._began = self._clock()

    async def execute(self, resumes: str, comes_late_s: float, without: Sequence[str],
                      paced: bool) -> ApplyEnded:
        self._tell(ApplyBegan(self._plan.cluster, len(self._plan.actions), resumes))
        outcome = ActionOutcome.INTERRUPTED
        unmet: tuple[str, ...] = ()
        try:
            for node, reason in self._plan.skipped:
                self._skip_node(node, reason)
            async with asyncio.TaskGroup() as tasks:
                for steps in self._groups():
                    tasks.create_task(self._group(steps), name=steps[0].name)
            if ActionOutcome.INTERRUPTED in self._outcomes.values():
                outcome = ActionOutcome.INTERRUPTED
            elif self._failed_steps:
                outcome = ActionOutcome.FAILED
            elif unmet := await self._unmet_invariants(comes_late_s, without, paced):
                outcome = ActionOutcome.NOT_HEALTHY
            else:
                is_partial = bool(self._skipped_nodes - self._in_repair)
                outcome = ActionOutcome.PARTIAL if is_partial else ActionOutcome.DONE
        except Interrupted:   # during the final check
            pass
        finally:
            ended = self._summary(outcome, unmet)
            self._tell(ended)
        return ended

    async def _unmet_invariants(self, within_s: float, without: Sequence[str],
                                paced: bool) -> tuple[str, ...]:
        def progress(last_seen: str, elapsed_s: float) -> None:
            self._tell(CheckWaiting(last_seen, elapsed_s, within_s))

        self._tell(CheckBegan(len(self._blueprint.invariants)))
        if not self._blueprint.invariants:
            return ()
        return missing(await check(self._blueprint, self._nodes, within_s, progress, self._stop,
                                   without={*self._skipped_nodes, *without}, paced=paced, metered=True))

    def _summary(self, outcome: ActionOutcome, unmet: tuple[str, ...]) -> ApplyEnded:
        count = list(self._outcomes.values()).count
        done, already = count(ActionOutcome.DONE), count(ActionOutcome.ALREADY)
        failed = count(ActionOutcome.FAILED)
        return ApplyEnded(outcome.value, self._clock() - self._began, done, already, failed,
                          skipped=len(self._plan.actions) - done - already - failed, missing=unmet,
                          skipped_nodes=tuple(sorted(self._skipped_nodes)))

    def _groups(self) -> Iterable[Sequence[PlannedStep]]:
        """The steps that run as one. Those of one level cannot wait for each other."""
        levels = {name: number for number, names in enumerate(graph.levels(self._before)) for name in names}
        groups: dict[tuple[int, str], list[PlannedStep]] = {}
        for planned in self._plan.steps:
            group = "" if planned.batch else self._steps[planned.name].group
            groups.setdefault((levels[planned.name], group or planned.name), []).append(planned)
        return groups.values()

    async def _group(self, steps: Sequence[PlannedStep]) -> None:
        try:
            await self._run_when_ready(steps)
            for planned in steps:
                self._tell(StepEnded(planned.name, self._clock() - self._began))
        finally:
            for planned in steps:
                self._ended[planned.name].set()

    async def _run_when_ready(self, steps: Sequence[PlannedStep]) -> None:
        ancestors = {name for planned in steps for name in self._before[planned.name]}
        before = [name for name in self._ended if name in ancestors]
        for name in before:
            await self._ended[name].wait()
        for planned in steps:
            if self._stop.is_set():
                self._record(planned.actions, ActionOutcome.INTERRUPTED)
            elif failed := [name for name in before if name in self._failed_steps]:
                self._record(planned.actions, ActionOutcome.SKIPPED)
                more = f" and {len(failed) - 1} more that failed" if len(failed) > 1 else ""
                self._tell(StepSkipped(planned.name, f"it needs: {failed[0]}{more}"))
            else:
                self._tell(StepBegan(planned.name, planned.why))
        if self._stop.is_set() or self._failed_steps.intersection(before):
            return
        is_rolling = steps[0].on is On.ROLLING
        # Restarting two services on two nodes at once would disturb two nodes out of three.
        async with self._exclusive if is_rolling or self._steps[steps[0].name].alone else nullcontext():
            await (self._rolling(steps) if is_rolling else self._parallel(steps[0]))

    def _record(self, actions: Iterable[Action], outcome: ActionOutcome) -> None:
        for action in actions:
            self._outcomes[action.step, action.node] = outcome

    def _skip_node(self, node: str, because: str) -> None:
        if node not in self._skipped_nodes:
            self._skipped_nodes.add(node)
            self._tell(NodeSkipped(node, because))

    async def _parallel(self, planned: PlannedStep) -> None:
        async with asyncio.TaskGroup() as tasks:
            for action in planned.actions:
                tasks.create_task(self._action(action))

    async def _rolling(self, steps: Sequence[PlannedStep]) -> None:
        """One node at a time, then the compute-only nodes in batches. The plan lists those last.

        Each step keeps its own order of nodes, and those that have reached the same node change it together.
        """
        left = [action for planned in steps for action in planned.actions]
        firsts = [planned.actions[0] for planned in steps]
        while left:
            if (node := left[0].node) in self._blueprint.computes:
                await self._in_batches(steps[0], left)
                return
            due = {action.step: action for action in reversed(left)}
            now = [action for action in left if action is due[action.step] and action.node == node]
            left = [action for action in left if action not in now]
            async with asyncio.TaskGroup() as tasks:
                ends = [tasks.create_task(self._rolling_action(each, first=each in firsts)) for each in now]
            await self._undo_crashes()
            if bad := [end.result() for end in ends
                       if end.result() not in (ActionOutcome.DONE, ActionOutcome.ALREADY)]:
                self._record(left, ActionOutcome.SKIPPED)
                if ActionOutcome.FAILED in bad:
                    self._failed_steps.update(action.step for action in left)
                for action in left:
                    self._tell(ActionSkipped(action.step, action.node, f"unchanged: {node} {bad[0]}"))
                return

    async def _undo_crashes(self) -> list[str]:
        """Give the daemons that have crashed their former files back. Returns their nodes."""
        crashed, self._acting.crashed = self._acting.crashed, []
        for step, node in crashed:
            self._failed_steps.add(step.name)
            try:
                await self._acting.undo(step, node)
            except FourninesError as problem:
                self._tell(ActionFailed(step.name, node, f"it was not undone: {problem.message}", _AGAIN))
        return [node for _, node in crashed]

    async def _rolling_action(self, action: Action, *, first: bool) -> ActionOutcome:
        if not first and not self._stop.is_set() and action.node not in self._skipped_nodes:
            await self._acting.settle(self._steps[action.step], action.node)
        return await self._action(action)

    async def _in_batches(self, planned: PlannedStep, actions: Sequence[Action]) -> None:
        rollout = Rollout(planned.batch or 1)
        left = [action for action in actions if action.node not in self._skipped_nodes]
        while left and not self._stop.is_set():
            batch, left = left[:rollout.size], left[rollout.size:]
            async with asyncio.TaskGroup() as tasks:
                broke = {action.node: tasks.create_task(self._breaks(action, action is planned.actions[0]))
                         for action in batch}
            crashed = await self._undo_crashes()
            rollout.record(len(batch), [node for node in broke if broke[node].result() or node in crashed])
            if left and (crashed or rollout.must_stop):
                self._failed_steps.add(planned.name)
                self._tell(StepSkipped(planned.name, f"it broke {name_list(rollout.broken)}, so it was not "
                                                     f"run on {name_list(action.node for action in left)}"))
                return
        self._record(left, ActionOutcome.INTERRUPTED)

    async def _breaks(self, action: Action, first: bool) -> bool:
        """Run the action. Return whether it failed and left a service unhealthy that was healthy before."""
        step = self._steps[action.step]
        was_healthy = await self._acting.gate_holds(step, action.node)
        failed = await self._rolling_action(action, first=first) is ActionOutcome.FAILED
        return was_healthy and failed and not await self._acting.gate_holds(step, action.node)

    async def _action(self, action: Action) -> ActionOutcome:
        if action.node in self._blueprint.computes:
            async with self._compute_slots:
                outcome = await self._attempt(action)
        else:
            outcome = await self._attempt(action)
        self._record([action], outcome)
        if outcome is ActionOutcome.FAILED:
            step = self._steps[action.step]
            # A step for one node only has then run nowhere, whichever node that was.
            if action.node in self._blueprint.computes and step.on is not On.FIRST and not step.vital:
                self._skip_node(action.node, f"failed in {action.step}")
            else:
                self._failed_steps.add(action.step)
        return outcome

    async def _attempt(self, action: Action) -> ActionOutcome:
        began, step = self._clock(), self._steps[action.step]
        if self._stop.is_set():
            return ActionOutcome.INTERRUPTED
        if action.node in self._skipped_nodes and step.on is not On.FIRST:
            return ActionOutcome.SKIPPED
        try:
            already = await self._acting.act(step, action.node)
        except Interrupted:
            return ActionOutcome.INTERRUPTED
        except FourninesError as problem:
            what = problem.message_for(action.node)
            self._tell(ActionFailed(action.step, action.node, what, problem.hint or _AGAIN))
            return ActionOutcome.FAILED
        if already:
            self._tell(ActionSkipped(action.step, action.node, f"already done: {already}", already_done=True))
            return ActionOutcome.ALREADY
        self._tell(ActionDone(action.step, action.node, self._clock() - began))
        return ActionOutcome.DONE
