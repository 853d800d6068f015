"""Poll a condition until it holds or a timeout expires."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from fournines.blueprint.predicate import Judgement
from fournines.errors import GateTimeout, Interrupted

FIRST_PAUSE_S = 0.1
LONGEST_PAUSE_S = 1.0
# Polling loads the nodes, which may need all their CPU. So pause for REST times as long as a poll takes, but
# for at most the fraction LATER of the time waited so far.
REST, LATER = 4.0, 0.1
Progress = Callable[[str, float], None]


async def wait_until(look: Callable[[], Awaitable[Judgement]], waiting_for: str, timeout_s: float, *,
                     progress: Progress | None = None, stop: asyncio.Event | None = None) -> Judgement:
    """Call ``look`` until its judgement is true.

    ``progress`` gets each new reason, with the seconds elapsed. Raises ``GateTimeout`` with the last reason,
    or ``Interrupted`` once ``stop`` is set.
    """
    clock = asyncio.get_running_loop().time
    began = clock()
    pause_s, last_seen = FIRST_PAUSE_S, ""
    while True:
        polled = clock()
        judgement = await _poll_once(look, began + timeout_s)
        rest_s = min(REST * (clock() - polled), LATER * (clock() - began))
        if judgement is not None and judgement.truth:
            return judgement
        if judgement is not None and judgement.because != last_seen:
            last_seen = judgement.because
            if progress is not None:
                progress(last_seen, clock() - began)
        left_s = began + timeout_s - clock()
        if left_s <= 0:
            raise GateTimeout(waiting_for, timeout_s, last_seen or "no answer at all")
        await _pause(min(max(pause_s, rest_s), left_s), stop)
        pause_s = min(pause_s * 1.5, LONGEST_PAUSE_S)


async def _poll_once(look: Callable[[], Awaitable[Judgement]], deadline: float) -> Judgement | None:
    """Poll once. Return None if the deadline passes first."""
    try:
        async with asyncio.timeout_at(deadline):
            return await look()
    except TimeoutError:
        return None


async def _pause(pause_s: float, stop: asyncio.Event | None) -> None:
    if stop is None:
        await asyncio.sleep(pause_s)
        return
    try:
        async with asyncio.timeout(pause_s):
            await stop.wait()
    except TimeoutError:
        return
    raise Interrupted("interrupted while waiting", hint="run the same command to continue")
