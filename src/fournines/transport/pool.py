"""Limits on connections, for clusters with more nodes than a process should connect to at once."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from fournines.blueprint.requests import Reply, Request
from fournines.transport.channel import Channel, Transport
from fournines.transport.node import Node

MAX_OPEN = 256
"""Open connections. The usual limit on a process's open files is 1,024."""
MAX_BUSY = 64
"""Requests in flight."""
MAX_LOGINS = 8
"""Simultaneous logins. A jump host's sshd drops connections beyond 10 (``MaxStartups``)."""
LOGIN_SLOT_S = 1.0
"""How long a login counts toward ``MAX_LOGINS``, so that dead nodes do not delay the others."""


class Pool:
    """Shared limits for a group of nodes. To make room, the connection idle for longest is closed."""

    def __init__(self, max_open: int = MAX_OPEN, max_busy: int = MAX_BUSY) -> None:
        if max_busy > max_open:
            raise ValueError("max_busy exceeds max_open")
        self._max_open = max_open
        self._busy = asyncio.Semaphore(max_busy)
        self._logins = asyncio.Semaphore(MAX_LOGINS)
        self._in_flight: dict[str, int] = {}
        self._idle: dict[str, Node] = {}   # oldest first
        self._closing: dict[str, asyncio.Task[None]] = {}

    def node(self, node: Node) -> Node:
        """``node`` within the limits. Time spent in the queue does not count toward a request's timeout."""
        return _PooledNode(self, node)

    def transport(self, transport: Transport) -> Transport:
        """``transport`` within the limit on simultaneous logins."""
        return _PacedTransport(transport, self._logins)

    async def ask(self, node: Node, requests: Sequence[Request], together: bool,
                  timeout_s: float) -> list[Reply]:
        """Send the requests once there is room."""
        async with self._busy:
            self._idle.pop(node.name, None)
            self._in_flight[node.name] = self._in_flight.get(node.name, 0) + 1
            try:
                if len(self._in_flight) + len(self._idle) > self._max_open:
                    oldest = self._idle.pop(next(iter(self._idle)))
                    self._closing[oldest.name] = asyncio.create_task(oldest.close())
                    await self.closed(oldest.name)
                await self.closed(node.name)
                return await node.ask(requests, together=together, timeout_s=timeout_s)
            finally:
                self._in_flight[node.name] -= 1
                if not self._in_flight[node.name]:
                    del self._in_flight[node.name]
                    self._idle[node.name] = node

    async def closed(self, name: str) -> None:
        """Wait if the pool is closing that node's connection. Cancelling does not interrupt the closing."""
        if closing := self._closing.get(name):
            await asyncio.shield(closing)


class _PooledNode:
    """Implements ``node.Node``."""

    def __init__(self, pool: Pool, node: Node) -> None:
        self._pool, self._node = pool, node

    @property
    def name(self) -> str:
        return self._node.name

    def approach(self) -> None:
        """A pooled node connects only for a request."""

    async def ask(self, requests: Sequence[Request], *, together: bool = False,
                  timeout_s: float = 60.0) -> list[Reply]:
        return await self._pool.ask(self._node, requests, together, timeout_s)

    async def close(self) -> None:
        await self._pool.closed(self.name)
        await self._node.close()


class _PacedTransport:
    """Implements ``channel.Transport``."""

    def __init__(self, transport: Transport, logins: asyncio.Semaphore) -> None:
        self._transport, self._logins = transport, logins

    @property
    def name(self) -> str:
        return self._transport.name

    async def open(self, argv: Sequence[str]) -> Channel:
        await self._logins.acquire()
        release = [self._logins.release]

        def release_once() -> None:
            with suppress(IndexError):
                release.pop()()

        timer = asyncio.get_running_loop().call_later(LOGIN_SLOT_S, release_once)
        try:
            return await self._transport.open(argv)
        finally:
            timer.cancel()
            release_once()

    async def close(self) -> None:
        await self._transport.close()
