"""The drills' polling loops."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import AsyncIterator, Callable, Sequence

PENDING_POLL_S, TELL_EVERY_S = 0.5, 30.0


async def polls(pause_s: float, within_s: float = math.inf,
                clock_s: Callable[[], float] = time.monotonic) -> AsyncIterator[int]:
    """Yields the number of each attempt, from 0, with a pause between two, until the time is over."""
    end_s, number = clock_s() + within_s, 0
    while clock_s() < end_s:
        yield number
        number += 1
        await asyncio.sleep(pause_s)


async def until_none(pending: Callable[[], Sequence[str]], tell: Callable[[str], None],
                     within_s: float = math.inf) -> None:
    """Wait until nothing is pending or the time is over. Names what is pending from time to time."""
    told_s = time.monotonic()
    async for _ in polls(PENDING_POLL_S, within_s):
        if not (waiting := pending()):
            return
        if time.monotonic() > told_s + TELL_EVERY_S:
            tell(f"waiting for: {'; '.join(waiting)}")
            told_s = time.monotonic()
