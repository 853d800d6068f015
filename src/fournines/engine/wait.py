"""Poll a condition until it holds or a timeout expires. While data move, the timeout starts again."""

from __future__ import annotations

import asyncio
import math
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import asynccontextmanager, suppress

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.steps import Meter, Remaining
from fournines.engine.observe import observe
from fournines.errors import GateTimeout, Interrupted
from fournines.transport.node import Node

FIRST_PAUSE_S = 0.1
LONGEST_PAUSE_S = 1.0
# Polling loads the nodes, which may need all their CPU. So pause for REST times as long as a poll takes, but
# for at most the fraction LATER of the time waited so far.
REST, LATER = 4.0, 0.1
METER_PAUSE_S = 15.0
Progress = Callable[[str, float], None]


class Movement:
    """What the meters of one wait have shown."""

    def __init__(self) -> None:
        self.last_at = -math.inf
        """The loop's time of the last progress."""
        self.left = ""
        """The latest reading in words, if there is one."""
        self.on_change: Callable[[str], None] | None = None
        self._ranges: dict[str, tuple[float, float]] = {}

    def note(self, meter: str, remaining: Remaining, now: float) -> None:
        """Progress is a new low since the highest amount. Ceph's count, for one, rises before it falls, and
        an amount that only swings must not keep a wait alive."""
        low, high = self._ranges.get(meter, (-math.inf, -math.inf))
        if remaining.amount > high:
            self._ranges[meter] = (remaining.amount, remaining.amount)
        elif remaining.amount < low:
            self._ranges[meter], self.last_at = (remaining.amount, high), now
        if remaining.text != self.left:
            self.left = remaining.text
            if self.on_change is not None:
                self.on_change(self.left)


@asynccontextmanager
async def metering(meters: Callable[[], Iterable[Meter]], nodes: Mapping[str, Node], node: str,
                   timeout_s: float) -> AsyncIterator[Movement]:
    """Read the meters in the background, for the node that waits. A short wait reads none."""
    movement, over = Movement(), asyncio.Event()

    async def read() -> None:
        with suppress(Interrupted):
            while True:
                await _pause(min(METER_PAUSE_S, timeout_s / 4), over)
                for meter in meters():
                    if remaining := meter.read(await observe(nodes, (meter.probe,)), node):
                        movement.note(meter.probe.name, remaining, asyncio.get_running_loop().time())

    reading = asyncio.create_task(read())
    try:
        yield movement
        over.set()
        await reading
    finally:
        reading.cancel()
        await asyncio.wait([reading])


async def wait_until(poll: Callable[[], Awaitable[Evaluation]], waiting_for: str, timeout_s: float, *,
                     progress: Progress | None = None, stop: asyncio.Event | None = None,
                     movement: Movement | None = None) -> Evaluation:
    """Call ``poll`` until its evaluation is true.

    ``progress`` gets each new reason, with the seconds elapsed. Raises ``GateTimeout`` with the last reason,
    or ``Interrupted`` once ``stop`` is set. The timeout counts from the last progress in ``movement``.
    """
    clock = asyncio.get_running_loop().time
    began = clock()
    pause_s, last_seen, moved = FIRST_PAUSE_S, "", movement or Movement()
    while True:
        polled = clock()
        evaluation = await _poll_once(poll, max(began, moved.last_at) + timeout_s)
        rest_s = min(REST * (clock() - polled), LATER * (clock() - began))
        if evaluation is not None and evaluation.truth:
            return evaluation
        seen = "; ".join(filter(None, (moved.left, evaluation.because))) if evaluation else last_seen
        if seen != last_seen:
            last_seen = seen
            if progress is not None:
                progress(last_seen, clock() - began)
        left_s = max(began, moved.last_at) + timeout_s - clock()
        if left_s <= 0:
            raise GateTimeout(waiting_for, timeout_s,
                              f"no progress in that time; {last_seen}" if moved.left else
                              last_seen or "no answer at all")
        await _pause(min(max(pause_s, rest_s), left_s), stop)
        pause_s = min(pause_s * 1.5, LONGEST_PAUSE_S)


async def _poll_once(poll: Callable[[], Awaitable[Evaluation]], deadline: float) -> Evaluation | None:
    """Poll once. Return None if the deadline passes first."""
    try:
        async with asyncio.timeout_at(deadline):
            return await poll()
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
