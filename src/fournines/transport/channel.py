"""Channel, a byte pipe to a process on a node, and Transport, which opens channels."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Protocol

SAID_LIMIT = 4096   # bytes of stderr kept to explain why a process ended


class Reader(Protocol):
    """The reading methods common to asyncio's and asyncssh's streams."""

    async def read(self, n: int = -1) -> bytes: ...

    async def readexactly(self, n: int) -> bytes: ...


class Writer(Protocol):
    """The writing methods common to asyncio's and asyncssh's streams."""

    def write(self, data: bytes) -> None: ...

    async def drain(self) -> None: ...


class Channel(Protocol):
    """A process on a node, with its stdout and stdin."""

    @property
    def reader(self) -> Reader: ...

    @property
    def writer(self) -> Writer: ...

    async def ending(self) -> str:
        """Describe how the process ended. Waits briefly for its exit status and its stderr."""
        ...

    async def close(self) -> None:
        """Close its stdin, wait briefly for it to exit, then kill it."""
        ...


class Transport(Protocol):
    """A transport that opens channels to one node. It raises only ``Unreachable``."""

    @property
    def name(self) -> str: ...

    async def open(self, argv: Sequence[str]) -> Channel: ...

    async def close(self) -> None: ...


async def keep_last_words(reader: Reader, said: bytearray) -> None:
    """Read to the end, keeping the last ``SAID_LIMIT`` bytes in ``said``."""
    try:
        while piece := await reader.read(4096):
            said += piece
            del said[:-SAID_LIMIT]
    except (OSError, asyncio.IncompleteReadError):
        return   # the pipe broke; keep what was read
