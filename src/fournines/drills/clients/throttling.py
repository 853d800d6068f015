"""Waits for a cloud that answers 429. Such a request had no effect, so any request may be sent again.

Probes do not wait: they keep their schedule, and are counted as throttled.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    import httpx

Listener: TypeAlias = Callable[[float], None]

PATIENCE_S = 600.0
LEAST_WAIT_S, MOST_BACKOFF_S = 1.0, 30.0
_listener: ContextVar[Listener | None] = ContextVar("throttling", default=None)


@contextmanager
def reporting_waits(listener: Listener) -> Iterator[None]:
    """``listener`` gets the seconds of each wait of this task and its children, when the wait begins."""
    token = _listener.set(listener)
    try:
        yield
    finally:
        _listener.reset(token)


def describe_wait(wait_s: float) -> str:
    return f"throttled by the cloud (status 429): waiting {wait_s:.0f} s"


class Patience:
    """Sends requests again after 429, until it has waited ``limit_s`` in all."""

    def __init__(self, limit_s: float = PATIENCE_S) -> None:
        self._limit_s = limit_s
        self.waited_s = 0.0

    async def send(self, request: Callable[[], Awaitable[httpx.Response]]) -> httpx.Response:
        """The first response that is not 429, or the last 429 if the limit allows no further wait."""
        backoff_s = LEAST_WAIT_S
        while (response := await request()).status_code == HTTPStatus.TOO_MANY_REQUESTS:
            asked_s = _retry_after_s(response.headers.get("Retry-After", ""))
            wait_s = backoff_s if asked_s is None else max(asked_s, LEAST_WAIT_S)
            if self.waited_s + wait_s > self._limit_s:
                break
            await response.aclose()
            self.waited_s += wait_s
            if listener := _listener.get():
                listener(wait_s)
            await asyncio.sleep(wait_s)
            backoff_s = min(2 * backoff_s, MOST_BACKOFF_S)
        return response


def _retry_after_s(header: str) -> float | None:
    """The header has seconds or a date. None if it has neither."""
    if header.isdecimal():
        return float(header)
    try:
        return (parsedate_to_datetime(header) - datetime.now(UTC)).total_seconds()
    except (ValueError, TypeError):
        return None
