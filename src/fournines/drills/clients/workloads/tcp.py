"""Opens and closes a TCP connection to the VIP. This tests the route, and no backend."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import time
from dataclasses import dataclass

from fournines.drills.clients.workloads.workload import CONNECT_TIMEOUT_S, Reply
from fournines.drills.model.operation import Outcome


@dataclass(slots=True)
class TcpWorkload:
    """See ``workload.Workload``."""

    host: str
    port: int
    path: str
    period_s: float
    op: str = "connect"

    async def start(self) -> None:
        """Nothing to prepare."""

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        sent_s = time.monotonic()
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                _, writer = await asyncio.open_connection(self.host, self.port)
        except TimeoutError:
            return Reply(Outcome.FAIL, sent_s, "no answer in time")
        except OSError as problem:
            return Reply(Outcome.FAIL, sent_s, errno.errorcode.get(problem.errno or 0, "error"))
        writer.close()
        with contextlib.suppress(OSError):
            await writer.wait_closed()
        return Reply(Outcome.OK, sent_s)

    async def finish(self) -> None:
        """Nothing to release."""
