"""Waits until the cluster is fully healthy again, and records when that was.

Healthy is more than serving. Every invariant holds, every queue has its consumers, only the writer has
database sessions, and every agent has reported. Until then, the cluster may not tolerate another failure.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from fournines.blueprint.contribution import Invariant
from fournines.drills.model.drill import Target
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.settings import ClientSettings
from fournines.drills.model.verdict import Redundancy
from fournines.drills.observe.environment import Environment, Health
from fournines.drills.observe.liveness import Work, unheard_of, unresponsive, without_removed_computes
from fournines.drills.run.preflight import Progress, wait_until_healthy
from fournines.drills.store.writer import RunFolder
from fournines.errors import GateTimeout

POLL_S, PROGRESS_S = 2.0, 60.0


@dataclass(frozen=True, slots=True)
class Convergence:
    """The result of waiting for recovery."""

    because: str
    """A sentence for the verdict."""
    missing_s: float | None
    """When a check last failed. None if none did."""
    healthy_s: float | None
    """When all checks passed. None if they did not in time."""
    last: str = ""
    """The check that failed last."""
    certain: bool = False
    """The last failure was a violation, not merely unknown."""
    timed_out: bool = False
    """That violation was only a probe's timeout."""

    @property
    def truth(self) -> bool | None:
        """Whether the cluster became healthy again."""
        return True if self.healthy_s is not None else False if self.certain else None

    def redundancy(self, timeline: Timeline) -> Redundancy:
        """Counted from the fault."""
        lower_s = max(0.0, self.missing_s - timeline.injected_s) if self.missing_s is not None else 0.0
        if self.healthy_s is None:
            return Redundancy(lower_s, math.inf, math.inf, self.last)
        return Redundancy(lower_s, self.healthy_s - timeline.injected_s, self.healthy_s - timeline.healed_s,
                          self.last)


async def converge(env: Environment, settings: ClientSettings, before: Work, healed_s: float,
                   within_s: float, progress: Progress) -> Convergence:
    """Poll until the cluster is healthy, or until ``within_s`` after ``healed_s``.

    The first and the last poll run all cheap checks, and the others only the failing ones.
    """
    missing_s, last, told_s = None, "", time.monotonic()
    wanting: Sequence[Invariant] = ()
    while True:
        asked_s = time.monotonic()
        is_last = asked_s - healed_s > within_s
        health = None if is_last else await env.recheck(wanting)
        if health is None:
            health = await env.health()
        wanting = health.wanting
        missing, certain = _first(health), health.certain
        if not missing:
            missing, certain = await _stalled(env, settings, before, healed_s)
        seen_s = time.monotonic()
        if not missing:
            return _recovered(healed_s, missing_s, seen_s, last)
        missing_s, last = asked_s if certain else missing_s, missing
        if is_last:
            return replace(_never(within_s, missing_s, missing, certain=certain), timed_out=health.timed_out)
        if seen_s - told_s >= PROGRESS_S:
            progress(f"not yet healthy: {missing}")
            told_s = seen_s
        await asyncio.sleep(POLL_S)


async def confirm(env: Environment, found: Convergence, folder: RunFolder, healed_s: float, within_s: float,
                  progress: Progress) -> Convergence:
    """After the clients have stopped, run all checks including the costly ones, and record them.

    If one fails, wait for the rest of the time.
    """
    polls: list[Health] = []
    missing_s, since_s = found.missing_s, time.monotonic()

    def keep(health: Health) -> None:
        nonlocal missing_s, since_s   # a poll begins after the previous one has ended
        missing_s, since_s = since_s if health.certain else missing_s, time.monotonic()
        polls.append(health)
        folder.write_health("after.json", health)

    progress("running all checks")
    keep(await env.health(gently=False))
    if found.healthy_s is None or not polls[0].broken:
        return found
    try:
        await wait_until_healthy(env, max(0.0, healed_s + within_s - time.monotonic()), progress, keep)
    except GateTimeout:
        never = _never(within_s, missing_s, _first(polls[-1]), certain=polls[-1].certain)
        return replace(never, timed_out=polls[-1].timed_out)
    return _recovered(healed_s, missing_s, time.monotonic(), _first(polls[-2]))


def _recovered(healed_s: float, missing_s: float | None, seen_s: float, last: str) -> Convergence:
    ending = f"; last to recover: {last}" if last else ""
    return Convergence(f"healthy again {seen_s - healed_s:.1f} s after the undo{ending}", missing_s, seen_s,
                       last)


def _never(within_s: float, missing_s: float | None, missing: str, *, certain: bool) -> Convergence:
    return Convergence(f"not within {within_s:g} s: {missing}", missing_s, None, missing, certain)


async def _stalled(env: Environment, settings: ClientSettings, before: Work, healed_s: float) -> tuple[str,
                                                                                                       bool]:
    """A service that has stopped working, or an empty text, and whether that is certain."""
    writer: Collection[str] = ()
    if "database" in env.cluster.layers:
        writer = await env.find(Target.DATABASE_WRITER, settings)
    healed_s_ago = time.monotonic() - healed_s
    now = await env.work()
    before = without_removed_computes(before, now, env.nodes.keys())
    if said := next(iter(unresponsive(before, now, writer)), ""):
        return said, now.consumers is not None
    return unheard_of(before, now, healed_s_ago)


def _first(health: Health) -> str:
    """The first error, or an empty text.

    Its remedy is only in ``after.json``, because most errors clear by themselves.
    """
    if not health.broken:
        return ""
    finding = replace(health.broken[0], remedy="")
    return f"{finding} ({finding.detail})" if finding.detail else str(finding)
