"""Reads a memcached key and sets it to a unique value, on one connection through the VIP.

A cache may forget a value. It must not return one that was replaced, as a server does that comes back with
old data.
"""

from __future__ import annotations

import asyncio
import contextlib
import ssl
import time
from dataclasses import dataclass, field

from fournines.drills.clients.outcomes import CacheError, of_cache
from fournines.drills.clients.workloads.workload import CONNECT_TIMEOUT_S, REPLY_TIMEOUT_S, Reply
from fournines.drills.model.operation import Outcome

LINE_LIMIT = 4096


@dataclass(slots=True)
class MemcachedWorkload:
    """See ``workload.Workload``."""

    host: str
    port: int
    key: str
    """This run's key."""
    path: str
    period_s: float
    op: str = "exchange"
    tls: ssl.SSLContext | None = None
    _streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
    _busy: asyncio.Lock = field(default_factory=asyncio.Lock)
    """The protocol has no request IDs, so probes take turns."""

    async def start(self) -> None:
        """Nothing to prepare. Services work without a cache, so the drill does not wait for it."""

    async def attempt(self, value: str) -> Reply:
        """Waiting for the lock counts as latency, but not as sent."""
        async with self._busy:
            sent_s: float | None = None
            try:
                async with asyncio.timeout(CONNECT_TIMEOUT_S):
                    reader, writer = await self._connected()
                sent_s = time.monotonic()
                async with asyncio.timeout(REPLY_TIMEOUT_S):
                    return await self._exchange(reader, writer, value, sent_s)
            except (TimeoutError, OSError, EOFError, ValueError):
                await self.finish()
                error = CacheError.NOT_CONNECTED if sent_s is None else CacheError.NO_ANSWER
                return Reply(of_cache(error), sent_s, error.value)

    async def _connected(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        if self._streams is None:
            self._streams = await asyncio.open_connection(self.host, self.port, limit=LINE_LIMIT,
                                                          ssl=self.tls)
        return self._streams

    async def _exchange(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, value: str,
                        sent_s: float) -> Reply:
        writer.write(f"get {self.key}\r\n".encode())
        before = ""
        line = await _line(reader)
        if line.startswith("VALUE "):
            before = await _line(reader)
            line = await _line(reader)
        if line != "END":
            raise ValueError(line)
        writer.write(f"set {self.key} 0 0 {len(value)}\r\n{value}\r\n".encode())
        if (line := await _line(reader)) != "STORED":
            return Reply(of_cache(CacheError.NOT_STORED), sent_s, CacheError.NOT_STORED.value)
        return Reply(Outcome.OK, sent_s, result=before)

    async def finish(self) -> None:
        """Close the connection."""
        if self._streams is not None:
            writer, self._streams = self._streams[1], None
            writer.transport.abort()   # closing TLS would wait for the peer, which may be dead
            with contextlib.suppress(OSError, TimeoutError):
                async with asyncio.timeout(CONNECT_TIMEOUT_S):
                    await writer.wait_closed()


async def _line(reader: asyncio.StreamReader) -> str:
    line = await reader.readline()
    if not line.endswith(b"\r\n"):
        raise EOFError("the server ended the connection")
    return line[:-2].decode()
