"""An event loop for tests on fake nodes, whose timeouts are fractions of a second.

Its clock runs only while the loop waits. So a busy host or a garbage collection cannot use up a timeout.
"""

from __future__ import annotations

import asyncio
import selectors
import time

FOLDERS = ("tests/operations/", "tests/engine/", "tests/rotation/", "tests/upgrade/")
TURN_S = 1e-5
"""The cost of a turn without a wait, so that timers also expire in a loop that is never idle."""


class TimedSelector(selectors.DefaultSelector):
    def __init__(self):
        super().__init__()
        self.now = time.monotonic()

    def select(self, timeout=None):
        began = time.monotonic()
        events = super().select(timeout)
        waited_s = time.monotonic() - began
        self.now += TURN_S + (waited_s if timeout is None else min(waited_s, timeout))
        return events


class IdleClockLoop(asyncio.SelectorEventLoop):
    def __init__(self):
        self.timed_selector = TimedSelector()
        super().__init__(self.timed_selector)

    def time(self):
        return self.timed_selector.now
