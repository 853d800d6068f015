"""Requests and replies as lines, over a remote process that is restarted whenever it ends."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager
from typing import TypeAlias

from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.operation import Outcome

RETRY_S = 1.0
SILENT_S = 150.0   # without any reply, the connection is given up; TCP retransmits at least every 120 s

Pipe: TypeAlias = tuple[Callable[[bytes], None], AsyncIterator[bytes]]
"""A function that writes to the process, and the lines that it prints."""


class LineService:
    """Sends ``VALUE ...`` and expects ``VALUE ok`` or ``VALUE ERROR``. Many requests may be pending.

    A late reply does not end the connection, because a tenant's TCP connection would also survive it.
    ``connect`` starts the process and raises OSError if it cannot. ``silent_s`` replaces ``SILENT_S``.
    """

    def __init__(self, connect: Callable[[], AbstractAsyncContextManager[Pipe]], timeout_s: float,
                 silent_s: float = 0.0) -> None:
        self._connect, self._timeout_s, self._silent_s = connect, timeout_s, silent_s or SILENT_S
        self._write: Callable[[bytes], None] | None = None
        self._pending: dict[str, asyncio.Future[str]] = {}
        self._task: asyncio.Task[None] | None = None
        self._connections = 0
        self._error = "not connected yet"

    async def start(self) -> None:
        """Begin to connect. Raises OSError with the last error until there is a connection."""
        self._task = self._task or asyncio.create_task(self._keep_connected())
        if self._write is None:
            raise OSError(self._error)

    async def request(self, value: str, *words: str) -> Reply:
        """A successful reply's ``result`` is the number of its connection, from 1."""
        if self._write is None:
            return Reply(Outcome.FAIL, None, "not connected")
        sent_s, connection = time.monotonic(), self._connections
        reply = self._pending[value] = asyncio.get_running_loop().create_future()
        try:
            self._write(f"{' '.join((value, *words))}\n".encode())
            async with asyncio.timeout(self._timeout_s):
                status = await reply
        except TimeoutError:
            status = "no reply in time"
        except OSError:
            status = "connection lost"
        finally:
            del self._pending[value]
        if status != "ok":
            return Reply(Outcome.UNKNOWN, sent_s, status)
        return Reply(Outcome.OK, sent_s, result=str(connection))

    async def close(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)

    async def _keep_connected(self) -> None:
        while True:
            try:
                async with self._connect() as (write, lines):
                    self._connections += 1
                    self._write = write
                    await self._read(lines)
                self._error = "the remote process ended"
            except OSError as problem:
                self._error = str(problem) or type(problem).__name__
            await asyncio.sleep(RETRY_S)

    async def _read(self, lines: AsyncIterator[bytes]) -> None:
        try:
            with contextlib.suppress(StopAsyncIteration):
                while line := await self._next(lines):
                    value, _, status = line.decode(errors="replace").strip().partition(" ")
                    if (reply := self._pending.get(value)) is not None and not reply.done():
                        reply.set_result(status)
        finally:
            self._write = None
            for reply in self._pending.values():
                if not reply.done():
                    reply.set_result("connection lost")

    async def _next(self, lines: AsyncIterator[bytes]) -> bytes:
        """Raises TimeoutError after a long silence. The peer may have rebooted without resetting us."""
        async with asyncio.timeout(self._silent_s):
            return await anext(lines)
