"""Turn the steps of a stage into an ordinary blueprint and plan, and run it."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from dataclasses import replace

from fournines.blueprint.operation import Work
from fournines.blueprint.snapshot import Snapshot
from fournines.engine.apply import ActionOutcome, apply
from fournines.engine.compile import Blueprint
from fournines.engine.environment import wheels
from fournines.engine.events import Event
from fournines.engine.observe import consulted, consulted_by
from fournines.engine.plan import Plan, PlannedStep, Wave, Words
from fournines.engine.planner import make_plan
from fournines.engine.steps.desired_state import FILES
from fournines.engine.steps.step_order import refuse_twice
from fournines.engine.steps.wording import Wording
from fournines.engine.verify import Checked, missing, verify_one
from fournines.errors import Refused
from fournines.findings import Severity
from fournines.operations.operation import Context, Steps

UNKNOWN_FOR_S, _POLLS = 120.0, 30
_STILL_UNKNOWN = "fournines status shows what does not answer; then run the command again"


def work_of(context: Context, stage: Steps) -> Work:
    """Some stages compute their work from the results of earlier ones."""
    return stage.work if isinstance(stage.work, Work) else stage.work(context)


def blueprint_of(context: Context, stage: Steps, work: Work) -> Blueprint:
    """The cluster's blueprint with the steps of the work instead of its own."""
    base = context.blueprint
    refuse_twice("step", (step.name for step in work.steps))
    probes = {probe.name: probe for probe in (*base.probes, *work.probes)}
    leaving = {node: () for step in work.steps for node in step.do if node not in base.files}
    return replace(base, steps=work.steps, probes=tuple(probes.values()), distro=None,
                   nodes=(*base.nodes, *leaving), files={**base.files, **leaving},
                   invariants=() if stage.healthy_within_s is None else
                   tuple(filter(stage.awaits, base.invariants)),
                   computes=base.computes if stage.batched else frozenset())


async def plan_now(context: Context, blueprint: Blueprint, work: Work) -> Plan:
    """Observe and plan. The plan is blocked if it has actions and a required condition does not hold."""
    # The files tell whether a node was deployed with another secret store.
    asked = consulted_by(work.steps, blueprint.nodes) | {(node, FILES) for step in work.steps
                                                         for node in step.do}
    plan = make_plan(blueprint, await context.observe(blueprint.probes, asked), context.mask)
    if plan.blocking or not plan.actions or not work.requires:
        return plan
    mask, found = context.mask, [each.finding for each in await _required(context, blueprint, work)]
    unmet = [replace(each, detail=mask(each.detail)) for each in found if each is not None]
    return replace(plan, blocking=tuple(each for each in unmet if each.severity is Severity.ERROR),
                   preflight=tuple(each for each in unmet if each.severity is not Severity.ERROR))


async def _required(context: Context, blueprint: Blueprint, work: Work) -> list[Checked]:
    """Wait while they are only unknown although their nodes answer, as for a minute after a failover."""
    asked = consulted((each.holds for each in work.requires), "", blueprint.nodes)
    give_up, is_first = time.monotonic() + UNKNOWN_FOR_S, True
    while True:
        snapshot = await context.observe(blueprint.probes, asked)
        checked = [verify_one(each, snapshot) for each in work.requires]
        unmet = [each for each in checked if missing([each])]
        if not unmet or any(each.evaluation.truth is False or each.gone for each in unmet):
            return checked
        if time.monotonic() >= give_up or context.stop.is_set():
            return [replace(each, invariant=replace(each.invariant, remedy=_STILL_UNKNOWN)) if each in unmet
                    else each for each in checked]
        if is_first:
            context.notice(f"waiting up to {UNKNOWN_FOR_S:g} s to learn whether {unmet[0].invariant.name}")
        is_first = False
        await asyncio.sleep(UNKNOWN_FOR_S / _POLLS)


def plan_ahead(context: Context, blueprint: Blueprint) -> Plan:
    """Every step, for the preview of a later stage. Today's state says nothing about what it will need."""
    plan = make_plan(blueprint, Snapshot({}, {}), context.mask)
    wording = Wording(Snapshot({}, {}), (probe.name for probe in blueprint.probes))
    only_ifs = {step.name: step.only_if for step in blueprint.steps}

    def ahead(step: PlannedStep) -> PlannedStep:
        reason, only_if = "if it is needed then", only_ifs[step.name]
        in_words = context.mask(wording.condition(only_if)) if only_if else ""
        actions = []
        for action in step.actions:
            words = action.words and Words(reason, in_words, action.words.gate)
            actions.append(replace(action, reason=reason, precondition=context.mask(str(only_if or "")),
                                   changes=(), words=words, is_tentative=False))
        return replace(step, actions=tuple(actions))

    waves = tuple(Wave(tuple(map(ahead, wave.steps))) for wave in plan.waves)
    return replace(plan, relied_on=(), waves=waves)


def why_blocked(plan: Plan) -> str:
    """A line for each finding that blocks it."""
    return "\n".join(": ".join(filter(None, (each.summary, each.detail))) for each in plan.blocking)


async def run_steps(context: Context, stage: Steps, on_plan: Callable[[Plan], None],
                    on_event: Callable[[Event], None]) -> ActionOutcome:
    """Plan the stage and run it. Raises ``Refused`` if its plan is blocked."""
    work = work_of(context, stage)
    blueprint = blueprint_of(context, stage, work)
    plan = await plan_now(context, blueprint, work)
    for warning in plan.preflight:
        context.notice(warning.as_lines())
    if plan.blocking:
        raise Refused(why_blocked(plan), hint=plan.blocking[0].remedy)
    await wheels.fetch_for(plan, blueprint, context.notice, context.stop)
    on_plan(plan)
    ended = await apply(plan, blueprint, context.nodes, on_event, context.mask, stop=context.stop,
                        comes_late_s=stage.healthy_within_s or 0.0, always_wait=True,
                        without=(*stage.without, *context.skipped), paced=context.paced,
                        work_timeout_s=context.opened.work_timeout_s, in_repair=context.repairs.computes)
    if ended.outcome == ActionOutcome.INTERRUPTED and work.undo:
        undo = Work(work.undo, work.probes)
        blueprint = replace(blueprint_of(context, stage, undo), invariants=())
        on_plan(plan := await plan_now(context, blueprint, undo))
        await apply(plan, blueprint, context.nodes, on_event, context.mask)
    return ActionOutcome(ended.outcome)
