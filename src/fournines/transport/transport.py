"""Reach a node through a local command, such as ``nsenter`` for a lab node."""

from __future__ import annotations

import asyncio
import contextlib
from asyncio import SubprocessTransport
from asyncio.subprocess import PIPE, Process, SubprocessStreamProtocol
from collections.abc import Sequence

from fournines.errors import Unreachable
from fournines.transport.channel import Reader, Writer, keep_last_words

CLOSE_GRACE_S = 2.0
ENDING_GRACE_S = 1.0
BUFFER_LIMIT = 1 << 16   # asyncio's default


class CommandChannel:
    """A child process; see ``channel.Channel``."""

    def __init__(self, process: Process, transport: SubprocessTransport) -> None:
        if process.stdin is None or process.stdout is None or process.stderr is None:
            raise ValueError("the process must have been started with three pipes")
        self._process = process
        self._transport = transport
        self.reader: Reader = process.stdout
        self.writer: Writer = process.stdin
        self._stdin = process.stdin
        self._stderr = bytearray()
        self._reading = asyncio.create_task(keep_last_words(process.stderr, self._stderr))

    async def ending(self) -> str:
        """See ``channel.Channel``."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(ENDING_GRACE_S):
                await self._process.wait()
                await asyncio.shield(self._reading)
        code = self._process.returncode
        said = self._stderr.decode("utf-8", "replace").strip()
        return ": ".join(part for part in ("" if code is None else f"exit status {code}", said) if part)

    async def close(self) -> None:
        """See ``channel.Channel``."""
        self._stdin.close()
        try:
            async with asyncio.timeout(CLOSE_GRACE_S):
                await self._process.wait()
        except TimeoutError:
            with contextlib.suppress(ProcessLookupError):
                self._process.kill()
            # Its children may be frozen with their node and still hold the pipes. wait() would wait for them
            # too, unless the pipes are closed here.
            self._transport.close()
            await self._process.wait()
        finally:
            self._reading.cancel()
            await asyncio.gather(self._reading, return_exceptions=True)
            with contextlib.suppress(OSError):
                await self._stdin.wait_closed()


class CommandTransport:
    """Opens channels by putting ``prefix`` before the command: ``("nsenter", "--target=4711", "--all")``."""

    def __init__(self, name: str, prefix: Sequence[str] = ()) -> None:
        self._name = name
        self._prefix = tuple(prefix)

    @property
    def name(self) -> str:
        return self._name

    async def open(self, argv: Sequence[str]) -> CommandChannel:
        """See ``channel.Transport``. In its own session, so that Ctrl-C reaches this program only."""
        command = [*self._prefix, *argv]
        try:
            loop = asyncio.get_running_loop()
            transport, protocol = await loop.subprocess_exec(
                lambda: SubprocessStreamProtocol(limit=BUFFER_LIMIT, loop=loop), *command,
                stdin=PIPE, stdout=PIPE, stderr=PIPE, start_new_session=True)
        except OSError as problem:
            raise Unreachable(self._name, f"{command[0]} cannot be started: {problem.strerror}",
                              hint=f"install {command[0]} on this machine") from None
        return CommandChannel(Process(transport, protocol, loop), transport)

    async def close(self) -> None:
        """Each channel is its own process, so there is nothing shared to close."""
