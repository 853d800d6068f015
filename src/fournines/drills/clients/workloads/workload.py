"""The interface of a client path."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Protocol

from fournines.drills.model.operation import Outcome

CONNECT_TIMEOUT_S = 2.0
REPLY_TIMEOUT_S = 5.0
"""A typical client's timeouts."""
# All clients log in at once. Keystone also hashes the password of one that has given up, so retries add load.
LOGIN_TIMEOUT_S = 45.0
Emit = Callable[[Mapping[str, object]], None]


@dataclass(frozen=True, slots=True)
class Reply:
    """The result of one probe."""

    outcome: Outcome
    sent_s: float | None = None
    """None if nothing was sent."""
    error: str = ""
    """The class of the error."""
    result: str = ""
    """What an acknowledged request returned, if a checker needs it."""
    status: int | None = None
    """The HTTP status, if it was not the desired one."""


class Workload(Protocol):
    """One client path. Probes run concurrently, and one that hangs must not delay the next."""

    @property
    def path(self) -> str: ...

    @property
    def op(self) -> str: ...

    @property
    def period_s(self) -> float: ...

    async def start(self) -> None:
        """Prepare the probes. Any exception means that the path is not served yet."""
        ...

    async def attempt(self, value: str) -> Reply:
        """One probe. It ends within its timeouts, and raises only if it is cancelled."""
        ...

    async def finish(self) -> None:
        """After the last probe: collect what is still pending, and release everything."""
        ...
