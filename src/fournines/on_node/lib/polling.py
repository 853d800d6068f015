"""Wait for a condition, or repeat an action, for a limited time."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from typing import TypeVar

from fournines.on_node.lib.errors import Refused

Result = TypeVar("Result")


def attempts(within_s: float, pause_s: float) -> Iterator[None]:
    """Yield at once, and again after a pause, until an attempt has ended after ``within_s``."""
    deadline = time.monotonic() + within_s
    yield
    while time.monotonic() < deadline:
        time.sleep(pause_s)
        yield


def wait_until(condition: Callable[[], object], within_s: float, pause_s: float) -> bool:
    """Whether the condition became true in time."""
    return any(condition() for _ in attempts(within_s, pause_s))


def retried(action: Callable[[], Result], within_s: float, pause_s: float,
            is_lasting: Callable[[Refused], bool] = lambda error: False) -> Result:
    """The result of the first attempt that does not raise Refused. Otherwise the last error is raised."""
    for _ in attempts(within_s, pause_s):
        try:
            return action()
        except Refused as error:
            if is_lasting(error):
                raise
            last = error
    raise last
