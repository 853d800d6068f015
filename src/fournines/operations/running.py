"""Preview an operation, or run it under the cluster's lock and with a journal."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import quote

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.reasons import listed, of_nodes
from fournines.durable import make_private_directory, write_durably
from fournines.engine.apply import ActionOutcome
from fournines.engine.events import Event, NodeSkipped, OperationBegan, OperationEnded, StageBegan
from fournines.engine.journal import Journal
from fournines.engine.lock import only_one
from fournines.engine.plan import Plan, PlannedStage, Preview
from fournines.errors import FourninesError, Interrupted, PlanStale, Refused
from fournines.operations import side_by_side, signals, staging
from fournines.operations.applying import apply_connected
from fournines.operations.connection import Location, Via, connected
from fournines.operations.context import Notify, Opened, ignore
from fournines.operations.operation import Apply, Context, Local, Operation, SideBySide, Stage, Steps
from fournines.operations.planning import plan_with_diffs
from fournines.operations.record import applied
from fournines.operations.record.changes import pending
from fournines.operations.record.precondition import locked, refuse_outdated_store
from fournines.operations.rotate.fernet_state import refuse_shared_store

_AGAIN = "run the same command to continue"


def preview(opened: Opened, operation: Operation, *, via: Via = Via.AUTO, ssh_config: Path | None = None,
            on_notice: Notify = ignore) -> Preview:
    """What ``operate`` would do. Changes no node. Raises ``Refused`` if the operation makes no sense now."""
    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)

    async def run() -> Preview:
        async with connected(location, opened.cluster) as nodes, AsyncExitStack() as closing:
            _, remembered = _Unfinished.of(opened, operation, location).read()
            context = Context(opened, nodes, on_notice, location, remembered, operation.uses_secrets,
                              closing=closing)
            stages = await _stages(context, operation, announce=True)
            planned: list[PlannedStage] = []
            for stage in stages:
                is_next = all(each.is_idle for each in planned)
                planned.append(PlannedStage(stage.title, await _plan(context, stage, is_next=is_next)))
            return Preview(opened.cluster.name, operation.name, tuple(planned), _destroyed(stages))

    return signals.run(run(), "nothing was changed")


def operate(opened: Opened, operation: Operation, confirmed: Preview | None = None, *, via: Via = Via.AUTO,
            ssh_config: Path | None = None, on_plan: Callable[[Plan], None] = ignore,
            on_event: Callable[[Event], None] = ignore, on_notice: Notify = ignore) -> OperationEnded:
    """Run the operation without asking. Running it again continues it after a failure or a kill.

    With ``confirmed``, an earlier result of ``preview``, raises ``PlanStale`` if it would now destroy
    something else. Raises ``Refused`` if a stage is unsafe or another run holds the lock. A step that fails
    raises nothing: check that the result's ``outcome`` is ``done``. The callbacks are as for ``apply``.
    """
    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)

    async def run() -> OperationEnded:
        unfinished = _Unfinished.of(opened, operation, location)
        began, remembered = unfinished.read()
        async with connected(location, opened.cluster) as nodes, locked(opened, nodes, operation.name), \
                AsyncExitStack() as closing:
            context = Context(opened, nodes, on_notice, location, remembered, operation.uses_secrets,
                              closing=closing)
            if confirmed is not None:
                context.confirmed_steps = _step_names(confirmed)
            stages = await _stages(context, operation)
            if confirmed is not None and not set(_destroyed(stages)) <= set(confirmed.destroys):
                raise PlanStale("the cluster has changed since the plan was shown, so nothing was done",
                                hint="run the command again")
            with Journal(opened.state / "operations") as journal, signals.stop_on_signals() as context.stop:
                def tell(event: Event) -> None:
                    journal.write(event)
                    on_event(event)

                return await _Run(context, unfinished, tell, on_plan).all(operation, stages, began)

    with only_one(opened.state, operation.name):
        return signals.run(run(), _AGAIN)


async def _stages(context: Context, operation: Operation, *, announce: bool = False) -> Sequence[Stage]:
    if operation.uses_secrets:
        await refuse_outdated_store(context.opened, context.store, context.nodes, context.location,
                                    context.notice)
    if operation.is_rotation and not context.location.owns_store:
        refuse_shared_store(context.opened)
    if operation.repairs:
        context.opened = replace(context.opened, repairing=True)
    await context.skip_computes_in_repair()
    stages = await operation.stages(context)
    if any(isinstance(stage, Apply) for stage in stages):   # its apply must not be refused halfway
        changes = await pending(context.opened, context.store, context.nodes)
        if refused := changes.refused:
            raise Refused("\n".join(each.summary for each in refused), hint=refused[0].remedy)
        for finding in changes.disruptive if announce else ():
            context.notice(finding.as_lines())
    return stages


def _step_names(shown: Preview) -> frozenset[str]:
    names: set[str] = set()
    for stage in shown.stages:
        if stage.plan is not None:
            names.update(action.step for action in stage.plan.actions)
    return frozenset(names)


def _destroyed(stages: Sequence[Stage]) -> tuple[str, ...]:
    return tuple(what for stage in stages if isinstance(stage, Steps) and isinstance(stage.work, Work)
                 for what in stage.work.destroys)


async def _plan(context: Context, stage: Stage, *, is_next: bool) -> Plan | None:
    """Only the first stage that has something to do can be planned from the nodes' present state."""
    if isinstance(stage, Apply) and is_next:
        opened = stage.opened or context.opened
        blueprint = opened.blueprint(context.store)
        former = (context.opened.cluster,) if stage.opened else ()
        return await plan_with_diffs(stage.adapt(blueprint) if stage.adapt else blueprint, context.nodes,
                                     context.store.mask, opened, former)
    if isinstance(stage, SideBySide):
        stage = Steps(stage.title, next(iter(stage.works.values())))
        is_next = False   # the others may have something to do although the first has not
    if not isinstance(stage, Steps) or not (is_next or isinstance(stage.work, Work)):
        return None
    work = staging.work_of(context, stage)
    blueprint = staging.blueprint_of(context, stage, work)
    return (await staging.plan_now(context, blueprint, work) if is_next
            else staging.plan_ahead(context, blueprint))


@dataclass(frozen=True, slots=True)
class _Unfinished:
    """A file that exists from an operation's first change until it is done."""

    path: Path
    outdated: Callable[[str], bool]
    """Whether a run that began then was on machines that no longer exist."""

    @staticmethod
    def of(opened: Opened, operation: Operation, location: Location) -> _Unfinished:
        name = quote(operation.name, safe="")[:200]
        if opened.cluster.is_second_site:   # both sites share the state directory
            name += ".second"
        path = opened.state / "operations" / f"{name}.{location.via}.json"
        return _Unfinished(path, location.is_newer_than)

    def read(self) -> tuple[str, dict[str, object]]:
        """When the unfinished run began, and what it remembered. Both are empty if there is none."""
        try:
            data = json.loads(self.path.read_bytes())
            began = str(data["began"])
            return ("", {}) if self.outdated(began) else (began, dict(data["remembered"]))
        except FileNotFoundError:
            return "", {}
        except (OSError, ValueError, KeyError, TypeError) as problem:
            raise FourninesError(f"{self.path}: cannot be read: {problem}",
                                 hint="remove it to start the operation from its beginning") from problem

    def write(self, began: str, remembered: dict[str, object]) -> None:
        make_private_directory(self.path.parent)
        write_durably(self.path, json.dumps({"began": began, "remembered": remembered}).encode())


@dataclass(slots=True)
class _Run:
    """One running operation."""

    context: Context
    unfinished: _Unfinished
    tell: Callable[[Event], None]
    on_plan: Callable[[Plan], None]
    changed: bool = False

    async def all(self, operation: Operation, stages: Sequence[Stage], earlier: str) -> OperationEnded:
        context, began_s = self.context, time.monotonic()
        self.tell(OperationBegan(context.opened.cluster.name, operation.name, len(stages),
                                 earlier and f"the run of {earlier} was not completed"))
        began = earlier or datetime.now(UTC).isoformat(timespec="seconds")
        outcome, title, problem, partial = ActionOutcome.INTERRUPTED, "", "", False
        try:
            for number, stage in enumerate(stages, start=1):
                title = stage.title
                if context.stop.is_set():
                    break
                self.unfinished.write(began, context.remembered)
                self.tell(StageBegan(title, number, len(stages)))
                result = await self._stage(stage)
                partial = partial or result is ActionOutcome.PARTIAL
                if result not in (ActionOutcome.DONE, ActionOutcome.PARTIAL):
                    outcome = result
                    break
            else:
                partial = partial or any(name not in context.repairs.computes for name in context.skipped)
                outcome, title = ActionOutcome.PARTIAL if partial else ActionOutcome.DONE, ""
        except Interrupted:
            pass
        except FourninesError as error:
            outcome, problem = ActionOutcome.FAILED, error.message
            raise
        finally:
            is_complete = not title and not context.failed
            if is_complete or not (earlier or self.changed):
                self.unfinished.path.unlink(missing_ok=True)
            else:
                self.unfinished.write(began, context.remembered)
            for line in _failures(context):
                context.notice(line)
            ended = OperationEnded(operation.name, outcome.value, time.monotonic() - began_s, self.changed,
                                   title, problem, context.result)
            self.tell(ended)
        return ended

    def _expect(self, plan: Plan) -> None:
        self.changed = self.changed or bool(plan.actions and not plan.blocking)
        self.on_plan(plan)

    async def _stage(self, stage: Stage) -> ActionOutcome:
        context = self.context
        if isinstance(stage, Local):
            self.changed = True
            before = context.store.contents if context.uses_secrets else None
            await stage.run(context)
            context.reload()
            if before is not None and context.store.contents != before:
                await applied.save(context.opened, context.store, context.nodes, None)
            return ActionOutcome.DONE
        if isinstance(stage, Apply):
            return await self._apply(stage)
        if isinstance(stage, SideBySide):
            return await side_by_side.run(context, stage, self._expect, self.tell)
        return await staging.run_steps(context, stage, self._expect, self.tell)

    async def _apply(self, stage: Apply) -> ActionOutcome:
        context = self.context
        opened = stage.opened or context.opened
        nodes = {node.name: context.nodes[node.name] for node in opened.cluster.nodes}
        reasons: dict[str, str] = {}

        def tell(event: Event) -> None:
            if isinstance(event, NodeSkipped) and event.node not in context.skipped:
                reasons[event.node] = event.because
            self.tell(event)

        ended = await apply_connected(opened, context.store, nodes, context.stop, location=context.location,
                                      on_plan=self._expect, on_event=tell, on_notice=context.notice,
                                      adapt=stage.adapt)
        outcome = ActionOutcome(ended.outcome)
        if not stage.every_node or outcome in (ActionOutcome.FAILED, ActionOutcome.INTERRUPTED):
            return outcome
        if not stage.may_fail:
            return ActionOutcome.FAILED if reasons and outcome is ActionOutcome.PARTIAL else outcome
        side_by_side.give_up(context, reasons, stage.may_fail)
        blueprint = stage.adapt(context.blueprint) if stage.adapt else context.blueprint
        return await side_by_side.excused(context, outcome, blueprint, stage.may_fail)


def _failures(context: Context) -> list[str]:
    """A line for each cause, with its computes, and then the list of all."""
    if not context.failed:
        return []
    causes = listed(of_nodes(context.failed))
    return [*(f"failed: {cause}" for cause in causes),
            f"these computes are unfinished, and may be drained: {name_list(context.failed)}"]
