"""Run a command on a node, and stream its input and output. ``data_command.py`` is the far end.

The agent's requests hold their data in memory, so they cannot carry a database.
"""

from __future__ import annotations

import asyncio
import json
import math
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass

from fournines.blueprint import scripts
from fournines.blueprint.datasets import Dataset
from fournines.blueprint.requests import Failed, Run
from fournines.errors import Interrupted, Refused, RequestFailed, Unreachable
from fournines.on_node.backup.data_command import CHUNK_BYTES, READY, frame
from fournines.operations.connection import leave
from fournines.operations.context import Notify
from fournines.operations.operation import Context
from fournines.transport.channel import Channel, Transport
from fournines.transport.pipe import send_program

SILENCE_S = 3600.0   # covers building the index of a large table
_TICK_S, _NOTICE_S = 0.25, 10.0
_READY_S = 60.0


def size_text(size: int) -> str:
    """A number of bytes for people."""
    unit = min(max(size.bit_length() - 1, 0) // 10, 4)
    return f"{size / 1024 ** unit:.1f} {' KMGT'[unit]}iB" if unit else f"{size} bytes"


async def ready_node(context: Context, dataset: Dataset, among: Sequence[str]) -> str:
    """The first node whose copy of the dataset is current. Raises ``Refused``."""
    reasons = []
    for name in among:
        try:
            [reply] = await context.nodes[name].ask([Run(dataset.ready, timeout_s=_READY_S)])
        except Unreachable as problem:
            reasons.append(problem.message)
            continue
        if not isinstance(reply, Failed):
            return name
        reasons.append(f"{name}: {reply.reason}")
    raise Refused(context.store.mask("\n".join((f"no node can serve {dataset.title}", *reasons))),
                  hint="see fournines status")


@dataclass(frozen=True, slots=True)
class Streams:
    """Transports to the nodes, beside those of the agents."""

    transports: Mapping[str, Transport]
    stop: asyncio.Event
    notice: Notify
    mask: Callable[[str], str]

    async def run(self, node: str, what: str, argv: Sequence[str], *, source: Iterator[bytes] | None = None,
                  sink: Callable[[bytes], object] = len, harmless: str = "",
                  most_bytes: float = math.inf) -> int:
        """Return the number of bytes moved. ``what`` completes "cannot ...", as ``read the databases``.

        Raises ``NodeError`` or ``Interrupted``. The node kills the command when the connection ends.
        """
        program = scripts.source("backup", "data_command.py")
        channel = await send_program(self.transports[node], program.encode(), READY)
        transfer = _Transfer(channel, most_bytes)
        channel.writer.write(frame(json.dumps({"argv": argv, "harmless": harmless}).encode()))
        sending = asyncio.create_task(transfer.send(source or iter(())))
        receiving = asyncio.create_task(transfer.receive(sink))
        try:
            await self._watch(node, what, transfer, sending, receiving)
            problem = receiving.result()
            if problem is None:
                raise Unreachable(node, f"cannot {what}: the connection ended: {await channel.ending()}",
                                  hint="run the same command again")
        finally:
            transfer.abandoned = True
            await channel.close()
            # Not cancelled: a thread may be inside the source or the sink, which the caller closes next.
            _, stuck = await asyncio.wait((sending, receiving), timeout=_READY_S)
            for task in stuck:
                task.cancel()
            await asyncio.gather(sending, receiving, return_exceptions=True)
        if problem:
            raise RequestFailed(node, self.mask(f"cannot {what}: {problem}"),
                                hint="fix the cause, then run the same command again")
        return transfer.moved

    async def _watch(self, node: str, what: str, transfer: _Transfer, sending: asyncio.Task[None],
                     receiving: asyncio.Task[str | None]) -> None:
        clock = asyncio.get_running_loop().time
        moved, moved_at_s, told_at_s = 0, clock(), clock()
        while not receiving.done():
            await asyncio.wait((receiving,), timeout=_TICK_S)
            if sending.done():
                sending.result()
            if self.stop.is_set():
                raise Interrupted("interrupted", hint="run the same command again")
            if transfer.moved != moved:
                moved, moved_at_s = transfer.moved, clock()
            elif clock() - moved_at_s > SILENCE_S:
                raise RequestFailed(node, f"cannot {what}: no progress for {SILENCE_S:g} s after "
                                          f"{size_text(moved)}", hint="see fournines status")
            if clock() - told_at_s > _NOTICE_S:
                told_at_s = clock()
                self.notice(f"{node}: {what}: {size_text(moved)} so far")


@dataclass(slots=True)
class _Transfer:
    """Both directions of one command. The source and the sink may block, so they run in threads."""

    channel: Channel
    most_bytes: float
    moved: int = 0
    abandoned: bool = False

    async def send(self, source: Iterator[bytes]) -> None:
        while (piece := await asyncio.to_thread(next, source, None)) is not None:
            for start in range(0, len(piece), CHUNK_BYTES):
                chunk = piece[start:start + CHUNK_BYTES]
                if not await self._write(chunk):
                    return
                self.moved += len(chunk)
        await self._write(b"")

    async def _write(self, data: bytes) -> bool:
        if not self.abandoned:
            with suppress(OSError):   # the command has ended, and its result says why
                self.channel.writer.write(frame(data))
                await self.channel.writer.drain()
                return True
        return False

    async def receive(self, sink: Callable[[bytes], object]) -> str | None:
        """Why the command failed, an empty string, or None if the connection ended first."""
        while data := await self._read():
            if self.moved + len(data) > self.most_bytes:
                return f"it sent more than {size_text(int(self.most_bytes))}"
            if not self.abandoned:
                await asyncio.to_thread(sink, data)
                self.moved += len(data)
        problem = None if data is None else await self._read()
        return None if problem is None else problem.decode(errors="replace")

    async def _read(self) -> bytes | None:
        reader = self.channel.reader
        with suppress(OSError, asyncio.IncompleteReadError):
            return await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
        return None


@asynccontextmanager
async def streams(context: Context) -> AsyncIterator[Streams]:
    """Connections are made on demand, and closed afterwards."""
    transports = context.location.transports(context.opened.cluster)
    try:
        yield Streams(transports, context.stop, context.notice, context.mask)
    finally:
        await leave({}, transports)
