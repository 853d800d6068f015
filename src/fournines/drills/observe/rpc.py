"""The RPC client path. The runner drives it, because only the runner can start a program on a node."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import asdict, dataclass, field

from fournines.blueprint import scripts
from fournines.drills.clients.line_service import LineService, Pipe
from fournines.drills.clients.workloads.workload import Reply
from fournines.errors import Unreachable
from fournines.on_node.drills.node_rpc import READY
from fournines.transport.channel import Channel, Transport
from fournines.transport.pipe import send_program

START_TIMEOUT_S = 90.0


@dataclass(frozen=True, slots=True)
class RpcSettings:
    """The first input line of ``node_rpc.py``."""

    config: str
    """The file on the node with the broker's addresses and oslo.messaging's options."""
    user: str
    password: str = field(repr=False)
    vhost: str
    timeout_s: float = 10.0
    site: str = ""
    """The site-packages of the release's virtual environment, if it has one."""


class RpcWorkload:
    """One RPC call per probe, with client and server on the node behind ``transport``. See ``Workload``."""

    op = "call"

    def __init__(self, transport: Transport, settings: RpcSettings, path: str, period_s: float) -> None:
        self.path, self.period_s = path, period_s
        self._transport, self._settings = transport, settings
        self._lines = LineService(self._started, settings.timeout_s + 1.0)

    async def start(self) -> None:
        await self._lines.start()

    async def attempt(self, value: str) -> Reply:
        return await self._lines.request(value)

    async def finish(self) -> None:
        """Let the program delete its queues, then end it."""
        try:
            await self._lines.request("quit")
        finally:
            await self.close()

    async def close(self) -> None:
        """End the program now."""
        await self._lines.close()

    @asynccontextmanager
    async def _started(self) -> AsyncIterator[Pipe]:
        source = scripts.source("drills", "node_rpc.py").encode()
        try:
            channel = await send_program(self._transport, source, READY)
        except Unreachable as problem:
            raise OSError(problem.message) from None
        try:
            channel.writer.write(json.dumps(asdict(self._settings)).encode() + b"\n")
            lines = _lines_of(channel)
            async with asyncio.timeout(START_TIMEOUT_S):
                if await anext(lines, b"") != b"ready":
                    raise OSError(f"{self._transport.name}: {await channel.ending()}")
            yield channel.writer.write, lines
        finally:
            await channel.close()


async def _lines_of(channel: Channel) -> AsyncIterator[bytes]:
    pending = b""
    while piece := await channel.reader.read(65536):
        *lines, pending = (pending + piece).split(b"\n")
        for line in filter(None, lines):
            yield line
