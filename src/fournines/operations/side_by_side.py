"""Run one stage for several computes, and go on without those that fail."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Step
from fournines.engine.apply import ActionOutcome
from fournines.engine.compile import Blueprint
from fournines.engine.events import ActionFailed, Event
from fournines.engine.observe import observe_twice
from fournines.engine.plan import Plan
from fournines.engine.verify import missing, verify
from fournines.errors import Refused
from fournines.operations import staging
from fournines.operations.operation import Context, SideBySide, Steps


def joined(works: Mapping[str, Work]) -> tuple[Work, dict[str, str]]:
    """One work in which no compute's steps wait for another's, and the compute of each step."""
    steps: list[Step] = []
    undo: list[Step] = []
    probes: dict[str, Probe] = {}
    owners = {}
    for node, work in works.items():
        own = [_of_compute(step, node) for step in work.steps]
        owners.update(dict.fromkeys((step.name for step in own), node))
        steps += own
        undo += [_of_compute(step, node) for step in work.undo]
        for probe in work.probes:
            known = probes.get(probe.name, probe).requests
            if any(known.get(asked, request) != request for asked, request in probe.requests.items()):
                raise ValueError(f"the probe {probe.name} asks one node about two computes")
            probes[probe.name] = replace(probe, requests={**known, **probe.requests})
    return Work(tuple(steps), tuple(probes.values()), undo=tuple(undo)), owners


def _of_compute(step: Step, node: str) -> Step:
    def named(name: str) -> str:
        return name if node in name.split() else f"{name} ({node})"

    return replace(step, name=named(step.name), needs=tuple(map(named, step.needs)))


async def run(context: Context, stage: SideBySide, on_plan: Callable[[Plan], None],
              on_event: Callable[[Event], None]) -> ActionOutcome:
    """Raises ``Refused`` once more computes have failed than the stage allows."""
    works = {node: work for node, work in stage.works.items() if node not in context.skipped}
    refusals = await asyncio.gather(*(_refusal(context, stage, work) for work in works.values()))
    give_up(context, {node: why for node, why in zip(works, refusals, strict=True) if why}, stage.may_fail)
    work, owners = joined({node: work for node, work in works.items() if node not in context.skipped})
    failures: dict[str, str] = {}

    def tell(event: Event) -> None:
        if isinstance(event, ActionFailed) and event.step in owners:
            compute = owners[event.step]
            where = "" if event.node == compute else f"on {event.node}: "
            failures.setdefault(compute, where + event.problem)
        on_event(event)

    outcome = await staging.run_steps(context, Steps(stage.title, work), on_plan, tell)
    if outcome is ActionOutcome.INTERRUPTED or (outcome is ActionOutcome.FAILED and not failures):
        return outcome
    give_up(context, failures, stage.may_fail)
    if stage.healthy_within_s is None:
        return ActionOutcome.DONE
    wait = Steps(stage.title, Work(), stage.healthy_within_s, awaits=stage.awaits)
    outcome = await staging.run_steps(context, wait, on_plan, on_event)
    return await excused(context, outcome, staging.blueprint_of(context, wait, Work()), stage.may_fail)


async def _refusal(context: Context, stage: SideBySide, work: Work) -> str:
    blueprint = staging.blueprint_of(context, Steps(stage.title, work), work)
    return staging.why_blocked(await staging.plan_now(context, blueprint, work))


def give_up(context: Context, reasons: Mapping[str, str], may_fail: int) -> None:
    """Leave these computes out of the later stages. Raises ``Refused`` if that makes too many."""
    if not reasons:
        return
    context.failed.update(reasons)
    context.skipped = (*context.skipped, *reasons)
    context.result["failed_nodes"] = dict(context.failed)
    if len(context.failed) > may_fail:
        raise Refused(f"more computes have failed than the {may_fail} allowed: {name_list(context.failed)}",
                      hint="fix the cause and run the same command again, or raise --max-failed")


async def excused(context: Context, outcome: ActionOutcome, blueprint: Blueprint,
                  may_fail: int) -> ActionOutcome:
    """``DONE`` in place of ``NOT_HEALTHY`` if only some computes are at fault, which are then given up."""
    if outcome is not ActionOutcome.NOT_HEALTHY:
        return outcome
    asked = {name: node for name, node in context.nodes.items() if name not in context.skipped}
    snapshot = await observe_twice(asked, blueprint.probes, paced=context.paced)
    computes = [name for name in asked if name in context.blueprint.computes]

    def unmet(included: Sequence[str]) -> tuple[str, ...]:
        without = {*context.skipped, *computes}.difference(included)
        return missing(verify(blueprint, snapshot, without))

    # Some invariants need a compute, so each suspect is judged beside one that is healthy.
    healthy = next((name for name in computes if not unmet([name])), None)
    if healthy is None:
        return outcome

    def blamed(suspects: Sequence[str]) -> dict[str, str]:
        if not (problems := unmet([healthy, *suspects])):
            return {}
        if len(suspects) == 1:
            return {suspects[0]: context.mask(problems[0])}
        half = len(suspects) // 2
        return blamed(suspects[:half]) | blamed(suspects[half:])

    culprits = blamed(computes)
    if unmet([name for name in computes if name not in culprits]):
        return outcome
    give_up(context, culprits, may_fail)
    return ActionOutcome.DONE
