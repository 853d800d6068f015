"""Apply a cluster file, under the cluster's lock and with a journal."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

from fournines.cluster.secrets import SecretStore
from fournines.engine.apply import COMES_LATE_S, ActionOutcome
from fournines.engine.apply import apply as run_plan
from fournines.engine.compile import Blueprint
from fournines.engine.environment import wheels
from fournines.engine.events import CARRIED_OUT, ApplyEnded, Event
from fournines.engine.journal import Journal, last_run
from fournines.engine.lock import only_one
from fournines.engine.plan import Plan
from fournines.engine.plan_file import refuse_stale
from fournines.findings import Finding, Severity
from fournines.operations import signals, tls_stages
from fournines.operations.backup.progress import refuse_half_loaded
from fournines.operations.checking import refuse_unsafe
from fournines.operations.connection import Location, Via, connected
from fournines.operations.context import Notify, Opened, ignore
from fournines.operations.nodes import roster
from fournines.operations.planning import check_hosts, plan_with_diffs
from fournines.operations.record import applied
from fournines.operations.record.changes import announce, pending
from fournines.operations.record.precondition import locked, refuse_outdated_store
from fournines.operations.record.repairs import read_repairs
from fournines.operations.rotate.fernet_state import note_keys
from fournines.operations.rotate.spare_heat_keys import refuse_half_rotated
from fournines.transport.node import Node

_JOINED_S = 600.0   # a joining node may still be copying data after the last step


def apply(opened: Opened, saved: Plan | None = None, *, via: Via = Via.AUTO, ssh_config: Path | None = None,
          on_plan: Callable[[Plan], None] = ignore, on_event: Callable[[Event], None] = ignore,
          on_notice: Notify = ignore, preflight: bool = True,
          accepted: Collection[Finding] | None = None) -> ApplyEnded:
    """Bring the nodes to the state in the cluster file, then check every invariant.

    With ``saved``, an earlier result of ``plan``, raises ``PlanStale`` if anything that it relied on has
    changed. Raises ``Refused`` if the plan is blocked, the secret store is outdated or another run holds the
    lock, and ``ClusterFileError`` as ``plan`` does. A step that fails raises nothing: check that the result's
    ``outcome`` is ``done``.

    ``on_plan`` gets the plan before it runs, and ``on_event`` each event after it is in the journal.
    ``preflight`` is as for ``plan``, and ``on_notice`` gets its warnings and the disruptive changes. With
    ``accepted``, raises ``Unconfirmed`` if the plan's ``disruptive`` has others than those.

    Turning TLS on in a running cluster takes three plans, each with its own events. ``saved`` covers one.
    Changing a VIP takes two, and ``saved`` covers both.
    """
    async def run() -> ApplyEnded:
        async with connected(location, opened.cluster) as nodes, locked(opened, nodes, what):
            await refuse_outdated_store(opened, store, nodes, location, on_notice)
            await refuse_half_loaded(nodes, [node.name for node in opened.cluster.controllers])
            return await apply_connected(opened, store, nodes, saved=saved, location=location,
                                         on_plan=on_plan, on_event=on_event, on_notice=on_notice,
                                         accepted=accepted, preflight=preflight)

    refuse_unsafe(opened)
    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)
    what = f"apply of {opened.cluster.name}"
    with only_one(opened.state, what):
        store = opened.store()
        opened.secrets(store)   # a missing secret is reported before any connection is opened
        location.add_machines(opened.cluster, opened.hardware, on_notice)
        return signals.run(run(), "run the same command to continue")


async def apply_connected(opened: Opened, store: SecretStore, nodes: Mapping[str, Node],
                          stop: asyncio.Event | None = None, *, location: Location,
                          on_plan: Callable[[Plan], None], on_event: Callable[[Event], None],
                          on_notice: Notify, preflight: bool = True,
                          saved: Plan | None = None, accepted: Collection[Finding] | None = None,
                          adapt: Callable[[Blueprint], Blueprint] | None = None) -> ApplyEnded:
    """``apply`` for a caller that holds the lock and has checked the store.

    With ``stop``, the caller also handles signals.
    """
    def compiled(stage: Opened) -> Blueprint:
        whole = stage.blueprint(store)
        return adapt(whole) if adapt else changes.completed(whole, stage, store)

    async def planned(blueprint: Blueprint) -> Plan:
        return await plan_with_diffs(blueprint, nodes, store.mask, stage, changes.former)

    async def carry_out(plan: Plan, blueprint: Blueprint) -> ApplyEnded:
        before = last_run(opened.state)
        resumes = before.resumes if before and not location.is_newer_than(before.began) else ""
        on_plan(plan)
        if not plan.blocking:
            await wheels.fetch_for(plan, blueprint, on_notice, stop)
            await applied.save(opened, store, nodes, files)
            await roster.record(members.begun(), members, nodes)
        with Journal(opened.state) as journal, \
                nullcontext(stop) if stop else signals.stop_on_signals() as stopping:
            def tell(event: Event) -> None:
                journal.write(event)
                on_event(event)

            return await run_plan(plan, blueprint, nodes, tell, store.mask, stop=stopping, resumes=resumes,
                                  comes_late_s=_JOINED_S if members.joining else COMES_LATE_S,
                                  paced=location.is_paced(opened.cluster),
                                  work_timeout_s=opened.work_timeout_s, in_repair=repairs.computes)

    if not opened.repairing:   # the rotation needs every controller, so a lost one must be replaced first
        refuse_half_rotated(store)
    changes = await pending(opened, store, nodes)
    repairs = await read_repairs(opened.cluster, nodes)
    blueprint = compiled(opened)
    files = applied.Files.of(opened, store)
    for note in store.notes:
        on_notice(note)
    members = await roster.survey(opened.cluster, blueprint, nodes)
    if members.joining != opened.joining:
        opened = replace(opened, joining=members.joining)
        blueprint = compiled(opened)
    findings = await check_hosts(opened, blueprint, nodes) if preflight and location.needs_preflight else ()
    for finding in findings:
        if finding.severity is not Severity.ERROR:
            on_notice(finding.as_lines())
    findings = (*members.findings, *(() if changes.is_known else members.unrecorded_vip), *findings)
    stages = await tls_stages.stages(opened, store, nodes)
    is_announced = False
    for stage in stages:
        staged = blueprint if stage is opened else compiled(stage)
        plan = changes.classified(await planned(staged)).after_preflight(findings)
        is_saved = saved is not None and (stage is opened or plan.exit_code != 0)
        if saved is not None and is_saved:
            refuse_stale(saved, plan)
        if len(stages) > 1:
            on_notice(tls_stages.describe(stage, stages))
        if plan.disruptive and not plan.blocking and not is_announced:
            announce(plan.disruptive, accepted, on_notice, plan)
            is_announced = True
        if not plan.blocking and (halt := changes.stopping(staged, stage, store)) \
                and (first := await planned(halt)).waves:
            if (ended := await carry_out(first, halt)).outcome != ActionOutcome.DONE:
                return ended
            plan = await planned(staged)
        ended = await carry_out(plan, staged)
        if stage is not opened and (is_saved or ended.outcome != ActionOutcome.DONE):
            on_notice(f"{tls_stages.unfinished(stage)}; the next apply continues")
            break
    if ended.outcome in (*CARRIED_OUT, ActionOutcome.PARTIAL):   # every controller has the Fernet keys
        note_keys(opened, store, location)
        await roster.record(members.finished(ended.skipped_nodes), members, nodes)
        if not changes.is_known or (stage is opened and adapt is None):
            await applied.save(opened, store, nodes, files, completed=True)
    return ended
