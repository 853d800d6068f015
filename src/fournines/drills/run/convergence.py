"""Convergence: wait until the cluster is whole again, to its last member, and say when it was.

*Whole* is more than *served*: every invariant of ``verify`` holds, everybody who consumed from a queue does
so again, no session is with a database that is not the writer, and every agent has reported since. Until then
the next failure would find less than one expects.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from fournines.blueprint.contribution import Invariant
from fournines.drills.model.drill import Target
from fournines.drills.model.redundancy import Redundancy
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.settings import ClientSettings
from fournines.drills.observe.environment import Health, Place
from fournines.drills.observe.liveness import Work, deaf, unheard_of
from fournines.drills.run.preflight import Progress, wait_whole
from fournines.drills.store.writer import RunFolder
from fournines.errors import GateTimeout

LOOK_AGAIN_S = 2.0


@dataclass(frozen=True, slots=True)
class Convergence:
    """``because`` is a sentence for the verdict. ``missing_s`` is when something was last seen to be missing,
    None where it never was; ``whole_s`` when nothing was, None where that did not come true in time.
    ``certain``: at the last look something was known to be missing, and not only not known to be there."""

    because: str
    missing_s: float | None
    whole_s: float | None
    last: str = ""
    certain: bool = False

    @property
    def truth(self) -> bool | None:
        """Whether the cluster became whole again."""
        return True if self.whole_s is not None else False if self.certain else None

    def redundancy(self, timeline: Timeline) -> Redundancy:
        """Counted from the fault."""
        lower_s = max(0.0, self.missing_s - timeline.injected_s) if self.missing_s is not None else 0.0
        if self.whole_s is None:
            return Redundancy(lower_s, math.inf, math.inf, self.last)
        return Redundancy(lower_s, self.whole_s - timeline.injected_s, self.whole_s - timeline.healed_s,
                          self.last)


async def converge(place: Place, settings: ClientSettings, before: Work, healed_s: float,
                   within_s: float) -> Convergence:
    """Look again and again until nothing is missing, or ``within_s`` after ``healed_s``. While
    something is, only that is asked for; the first look and the last are at all that is not costly."""
    missing_s, last = None, ""
    wanting: Sequence[Invariant] = ()
    while True:
        asked_s = time.monotonic()
        is_last = asked_s - healed_s > within_s
        health = None if is_last else await place.recheck(wanting)
        if health is None:
            health = await place.health()
        wanting = health.wanting
        missing, certain = _first(health), health.certain
        if not missing:
            missing, certain = await _deaf(place, settings, before, healed_s)
        seen_s = time.monotonic()
        if not missing:
            return _whole(healed_s, missing_s, seen_s, last)
        missing_s, last = asked_s if certain else missing_s, missing
        if is_last:
            return _never(within_s, missing_s, missing, certain=certain)
        await asyncio.sleep(LOOK_AGAIN_S)


async def confirm(place: Place, found: Convergence, folder: RunFolder, healed_s: float, within_s: float,
                  progress: Progress) -> Convergence:
    """Once no client is measured any more: look at everything, also at what is costly, and keep what was
    seen. ``found`` stands where nothing is missing; else that is waited for, for what is left of the time."""
    looks: list[Health] = []
    missing_s, since_s = found.missing_s, time.monotonic()

    def keep(health: Health) -> None:
        nonlocal missing_s, since_s   # a look begins no earlier than the one before has ended
        missing_s, since_s = since_s if health.certain else missing_s, time.monotonic()
        looks.append(health)
        folder.write_health("after.json", health)

    keep(await place.health(gently=False))
    if found.whole_s is None or not looks[0].broken:
        return found
    try:
        await wait_whole(place, max(0.0, healed_s + within_s - time.monotonic()), progress, keep)
    except GateTimeout:
        return _never(within_s, missing_s, _first(looks[-1]), certain=looks[-1].certain)
    return _whole(healed_s, missing_s, time.monotonic(), _first(looks[-2]))


def _whole(healed_s: float, missing_s: float | None, seen_s: float, last: str) -> Convergence:
    ending = f"; last to come back: {last}" if last else ""
    return Convergence(f"whole again {seen_s - healed_s:.1f} s after the undo{ending}", missing_s, seen_s,
                       last)


def _never(within_s: float, missing_s: float | None, missing: str, *, certain: bool) -> Convergence:
    return Convergence(f"not within {within_s:g} s: {missing}", missing_s, None, missing, certain)


async def _deaf(place: Place, settings: ClientSettings, before: Work, healed_s: float) -> tuple[str, bool]:
    """Who does no work any more; empty where all do. And whether that is known, and not only feared."""
    writer: Collection[str] = ()
    if "database" in place.cluster.layers:
        writer = await place.find(Target.DATABASE_WRITER, settings)
    healed_s_ago = time.monotonic() - healed_s
    now = await place.work()
    if said := next(iter(deaf(before, now, writer)), ""):
        return said, now.consumers is not None
    return unheard_of(before, now, healed_s_ago)


def _first(health: Health) -> str:
    """Of what is wrong; empty where nothing is. Without its remedy, which is in ``after.json``: most of what
    is missing here comes back by itself."""
    if not health.broken:
        return ""
    finding = replace(health.broken[0], remedy="")
    return f"{finding} ({finding.detail})" if finding.detail else str(finding)
