"""PipeNode: sends the agent to ``python3`` on a node through a byte pipe, then exchanges frames with it.

The ``agent`` package describes the frames. Several ``ask`` calls may be in flight. Replies are matched by
number, so a later call never reads the reply to a cancelled one.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
import struct
from collections.abc import Sequence

from fournines.blueprint import scripts
from fournines.blueprint.requests import NODE_PYTHON, Failed, JsonValue, Reply, Request
from fournines.errors import Unreachable
from fournines.on_node.agent import MAX_FRAME, READY
from fournines.transport.channel import Channel, Reader, Transport

# The program comes through stdin and stdin stays open for it.
_BOOTSTRAP = ("import sys;s=sys.stdin.buffer;"
              "exec(compile(s.read(int(s.readline())),'<sent by fournines>','exec'))")
PYTHON = (*NODE_PYTHON, "-c", _BOOTSTRAP)
BANNER_LIMIT = 64 << 10   # the most that a login shell may print before the agent starts
START_TIMEOUT_S = 20.0


def pack(frame: JsonValue) -> bytes:
    """Encode one frame. Raises ValueError if it is too large for the agent."""
    data = json.dumps(frame, separators=(",", ":")).encode()
    if len(data) > MAX_FRAME:
        raise ValueError(f"a frame of {len(data)} bytes is too large")
    return struct.pack(">I", len(data)) + data


async def unpack(reader: Reader) -> JsonValue:
    """The next frame. EOFError at a clean end, IncompleteReadError in the middle, ValueError for garbage."""
    try:
        head = await reader.readexactly(4)
    except asyncio.IncompleteReadError as end:
        if end.partial:
            raise
        raise EOFError from None
    size = struct.unpack(">I", head)[0]
    if size > MAX_FRAME:
        raise ValueError(f"a frame of {size} bytes cannot be right")
    frame: JsonValue = json.loads(await reader.readexactly(size))
    return frame


async def send_program(transport: Transport, source: bytes, ready: bytes, *,
                       timeout_s: float = START_TIMEOUT_S) -> Channel:
    """Start ``source`` under the node's ``python3`` and skip whatever is printed before ``ready``.

    The program then has stdin and stdout to itself. Raises ``Unreachable``.
    """
    channel: Channel | None = None
    try:
        async with asyncio.timeout(timeout_s):
            channel = await transport.open(PYTHON)
            with contextlib.suppress(OSError):   # it exited at once, and its output has the reason
                channel.writer.write(b"%d\n" % len(source) + source)
                await channel.writer.drain()
            banner = await _skip_until(channel.reader, ready)
            if banner is None:
                return channel
            problem = _no_program(transport.name, banner, await channel.ending())
    except TimeoutError:
        problem = Unreachable(transport.name, f"python3 did not start there within {timeout_s:g} s",
                              hint="check whether a manual login hangs too")
    except BaseException:
        await _close(channel)
        raise
    await _close(channel)
    raise problem


async def _close(channel: Channel | None) -> None:
    if channel is not None:
        await channel.close()


async def _skip_until(reader: Reader, ready: bytes) -> bytes | None:
    """Read through ``ready`` and return None. If it does not come, return what was read."""
    seen = bytearray()
    with contextlib.suppress(OSError):   # treat a broken pipe as the end of the stream
        while len(seen) < BANNER_LIMIT:
            byte = await reader.read(1)   # one byte at a time, to leave what follows ``ready`` unread
            if not byte:
                break
            seen += byte
            if seen.endswith(ready):
                return None
    return bytes(seen)


def _no_program(node: str, banner: bytes, ending: str) -> Unreachable:
    printed = banner.decode("utf-8", "replace").strip()[-300:]
    said = "; ".join(part for part in (ending, f"it printed: {printed}" if printed else "") if part)
    if "sudo:" in said:
        return Unreachable(node, f"sudo did not start python3: {said}", hint=(
            "let the login user run python3 with NOPASSWD in sudoers, or log in as root (reach: user:)"))
    if "not found" in said or "No such file" in said:
        return Unreachable(node, f"there is no python3: {said}",
                           hint="install python3 (3.9 or newer) on the node")
    return Unreachable(node, f"python3 did not start: {said}",
                       hint="the login shell on the node must run commands without asking anything")


class _Session:
    """One running agent. Numbers the batches, and runs a task that dispatches their replies."""

    def __init__(self, name: str, channel: Channel) -> None:
        self._name = name
        self._channel = channel
        self._numbers = itertools.count(1)
        self._waiting: dict[int, asyncio.Future[list[Reply]]] = {}
        self._lost = ""
        self._listening = asyncio.create_task(self._listen(), name=f"replies of {name}")

    @property
    def alive(self) -> bool:
        return not self._lost

    async def ask(self, requests: Sequence[Request], together: bool) -> list[Reply]:
        number = next(self._numbers)
        wired: list[JsonValue] = [request.to_wire() for request in requests]
        replies: asyncio.Future[list[Reply]] = asyncio.get_running_loop().create_future()
        self._waiting[number] = replies
        try:
            self._write({"id": number, "together": together, "requests": wired})
            await self._channel.writer.drain()
            return await replies
        except OSError as broken:
            raise self._problem(await self._with_ending(str(broken))) from None
        except asyncio.CancelledError:
            with contextlib.suppress(OSError):
                self._write({"cancel": number})
            raise
        finally:
            del self._waiting[number]
            replies.cancel()

    def _write(self, frame: JsonValue) -> None:
        """Write a complete frame. ``write`` buffers all of it, so frames cannot interleave."""
        if self.alive:
            self._channel.writer.write(pack(frame))

    async def _listen(self) -> None:
        try:
            self._lost = await self._dispatch()
            self._lost = await self._with_ending(self._lost)
        finally:   # however this task ends, fail every pending call
            self._lost = self._lost or "another request got no reply, which closed the connection"
            for waiting in self._waiting.values():
                if not waiting.done():
                    waiting.set_exception(self._problem(self._lost))

    async def _with_ending(self, reason: str) -> str:
        ending = await self._channel.ending()
        return f"{reason}: {ending}" if ending else reason

    async def _dispatch(self) -> str:
        """Pass each reply to its caller until the stream ends. Return the reason why it ended."""
        try:
            while True:
                number, replies = _replies(await unpack(self._channel.reader))
                waiting = self._waiting.get(number)
                if waiting is not None and not waiting.done():
                    waiting.set_result(replies)
        except asyncio.IncompleteReadError:
            return "the connection broke in the middle of a reply"
        except EOFError:
            return "the connection ended"
        except (ValueError, KeyError, TypeError) as garbage:
            return f"what came back is not a reply: {garbage}"
        except OSError as broken:
            return str(broken) or type(broken).__name__

    def _problem(self, reason: str) -> Unreachable:
        return Unreachable(self._name, reason, hint="the request may or may not have run; try again")

    async def close(self) -> None:
        self._listening.cancel()
        await asyncio.gather(self._listening, return_exceptions=True)
        await self._channel.close()


def _replies(frame: JsonValue) -> tuple[int, list[Reply]]:
    if not isinstance(frame, dict):
        raise TypeError(f"{frame!r:.100}")
    number, replies = frame["id"], frame["replies"]
    if not isinstance(number, int) or not isinstance(replies, list):
        raise TypeError(f"{frame!r:.100}")
    return number, [_reply(item) for item in replies]


def _reply(item: JsonValue) -> Reply:
    if not isinstance(item, dict):
        raise TypeError(f"{item!r:.100}")
    return Failed(str(item["failed"])) if "failed" in item else item["ok"]


class PipeNode:
    """Implements ``node.Node`` over a transport. Connects on demand, and again after a connection is lost."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._connecting = asyncio.Lock()
        self._approach: asyncio.Task[_Session] | None = None
        self._session: _Session | None = None

    @property
    def name(self) -> str:
        return self._transport.name

    async def ask(self, requests: Sequence[Request], *, together: bool = False,
                  timeout_s: float = 60.0) -> list[Reply]:
        """See ``node.Node``."""
        if not requests:
            return []
        own = [float(getattr(request, "timeout_s", 0.0)) for request in requests]
        allowed_s = timeout_s + (max(own) if together else sum(own))
        try:
            async with asyncio.timeout(allowed_s):
                conversation = await self._connected()
                return await conversation.ask(requests, together)
        except TimeoutError:
            await self.close()   # the connection itself may be hanging
            raise Unreachable(self.name, f"no reply within {allowed_s:g} s", hint=(
                "the node or its network hangs; the request may or may not have run")) from None

    def approach(self) -> None:
        """See ``node.Node``."""
        self._approach = asyncio.create_task(self._connect(), name=f"connect to {self.name}")

    async def _connected(self) -> _Session:
        async with self._connecting:
            if self._session is not None and not self._session.alive:
                await self._drop()
            if self._session is None:
                approach, self._approach = self._approach, None
                self._session = await (approach or self._connect())
            return self._session

    async def _connect(self) -> _Session:
        source = scripts.source("agent", "conversation.py").encode()
        return _Session(self.name, await send_program(self._transport, source, READY))

    async def _drop(self) -> None:
        if self._approach is not None:   # no request has used it
            self._approach.cancel()
            (unused,) = await asyncio.gather(self._approach, return_exceptions=True)
            self._approach = None
            if isinstance(unused, _Session):
                await unused.close()
        conversation, self._session = self._session, None
        if conversation is not None:
            await conversation.close()

    async def close(self) -> None:
        """See ``node.Node``."""
        await self._drop()
        await self._transport.close()
