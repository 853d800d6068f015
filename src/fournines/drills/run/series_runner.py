"""Runs drills in turn, and waits for a healthy cluster between them.

Ctrl-C undoes the current fault and ends the series. The completed runs are its result.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path

from fournines.drills.analysis.result import Result
from fournines.drills.observe.environment import Environment, Health, Machine
from fournines.drills.run.preflight import (
    Progress,
    heal_left_behind,
    refuse_what_cannot_be,
    silently,
    wait_until_healthy,
)
from fournines.drills.run.runner import run
from fournines.drills.run.series import Attempt, Planned, Series, attempted, without_result
from fournines.drills.store.writer import RunFolder
from fournines.errors import FourninesError, GateTimeout, Refused

HEALTHY_WITHIN_S = 300.0
UP_TIMEOUT_S = 120.0


async def run_series(title: str, planned: Sequence[Planned], env: Environment, runs: Path,
                     progress: Progress = silently, *, name: str,
                     healthy_within_s: float = HEALTHY_WITHIN_S) -> Series:
    """Run each drill in its own folder, below a new folder in ``runs`` that is named after ``name``.

    Cancellation ends the series without raising. Raises ``Refused`` if none of the drills can run here.
    """
    _refuse_if_none_can_be(planned, env)
    series = Series(title, RunFolder.create(runs, name).path, len(planned))
    series.write()
    task = asyncio.current_task()
    try:
        whole = None
        for number, item in enumerate(planned, 1):
            if number > 1:
                whole = await become_healthy(env, series.folder, progress, healthy_within_s)
            progress(f"run {number} of {len(planned)}: {item.name}")
            attempt = await _attempt(number, item, env, series.folder, progress, whole)
            if task is not None and task.cancelling():   # it was cancelled, and then the undo failed
                raise asyncio.CancelledError
            series = series.with_attempt(attempt)
            series.write()
    except asyncio.CancelledError:
        if task is not None:
            task.uncancel()
        series = _stopped(series, "interrupted; the current drill was undone and does not count",
                          interrupted=True)
    except FourninesError as problem:
        series = _stopped(series, f"the cluster did not recover: {problem}")
    series.write()
    return series


def _refuse_if_none_can_be(planned: Sequence[Planned], env: Environment) -> None:
    refusals = []
    for item in planned:
        try:
            refuse_what_cannot_be(item.drill, env, item.named)
        except Refused as refusal:
            refusals.append(refusal)
    if refusals and len(refusals) == len(planned):
        raise refusals[0]


async def _attempt(number: int, item: Planned, env: Environment, folder: Path, progress: Progress,
                   whole: Health | None) -> Attempt:
    try:
        result = await run(item.drill, env, folder, progress, named=item.named, seed=item.seed,
                           whole=whole, expect=item.expect)
    except FourninesError as problem:
        progress(f"run {number} has no result: {problem}")
        return without_result(number, item, str(problem))
    progress(f"run {number}: {_told(result)}")
    return attempted(number, item, result)


def _told(result: Result) -> str:
    words = {True: "kept", False: "broken", None: "unknown"}
    truth = ", ".join(f"{name} {words[each.truth]}" for name, each in result.results.items()) \
        or words[result.verdict.truth]
    worst = max(result.rows, key=lambda row: max(row.gap_upper_s, row.return_upper_s), default=None)
    gap_s = max(worst.gap_upper_s, worst.return_upper_s) if worst else 0.0
    return f"{truth}; " + (f"longest gap {gap_s:.2f} s ({worst.path})" if worst and gap_s else "no gap seen")


def _stopped(series: Series, because: str, *, interrupted: bool = False) -> Series:
    return Series(series.title, series.folder, series.asked, series.attempts, because, interrupted)


async def become_healthy(env: Environment, runs: Path, progress: Progress, within_s: float) -> Health:
    """Undo recorded faults, start and thaw machines, restore links, and wait until the cluster is healthy.

    Raises ``Refused`` if it stays unhealthy.
    """
    await heal_left_behind(env, runs, progress)
    await asyncio.gather(*(asyncio.to_thread(_start, machine, tuple(env.cluster.node(name).addresses))
                           for name, machine in env.machines.items()))
    try:
        return await wait_until_healthy(env, within_s, progress)
    except GateTimeout as timeout:
        raise Refused(f"not healthy within {within_s:g} s: {timeout.last_seen}",
                      hint="see 'fournines verify'") from None


def _start(machine: Machine, networks: Sequence[str]) -> None:
    """Blocks. ``networks`` are those that the machine is on; an arbitrator is not on all."""
    if machine.power == "frozen":
        machine.thaw()
    for network in networks:
        if not machine.has_link(network):
            machine.heal(network)
    if machine.power in ("off", "starting"):
        machine.power_on()
        machine.wait_up(UP_TIMEOUT_S)
