"""ICMP echo requests to a floating IP."""

from __future__ import annotations

import asyncio
import os
import socket
import struct
import time
from dataclasses import dataclass

from fournines.drills.clients.workloads.workload import CONNECT_TIMEOUT_S, Reply
from fournines.drills.model.operation import Outcome

ECHO_REQUEST, ECHO_REPLY = 8, 0
_HEADER = struct.Struct("!BBHHH")


@dataclass(slots=True)
class PingWorkload:
    """One request per probe, never repeated. See ``workload.Workload``."""

    host: str
    path: str
    period_s: float
    op: str = "ping"

    async def start(self) -> None:
        """Raises OSError if this user may not ping, or the address does not reply."""
        await self._echo("start")

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        sent_s = time.monotonic()
        try:
            await self._echo(value)
        except OSError as problem:
            return Reply(Outcome.FAIL, sent_s, problem.strerror or "no reply")
        return Reply(Outcome.OK, sent_s)

    async def finish(self) -> None:
        """Nothing to release."""

    async def _echo(self, value: str) -> None:
        payload = f"fournines {os.getpid()} {value}".encode().ljust(32)
        loop = asyncio.get_running_loop()
        with _open() as link:
            link.setblocking(False)
            link.connect((self.host, 0))
            link.send(echo_request(payload))
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                while True:
                    packet = await loop.sock_recv(link, 2048)
                    # A raw socket also gets the IP header, and the replies to other probes.
                    message = packet[-_HEADER.size - len(payload):]
                    if message.endswith(payload) and message[0] == ECHO_REPLY:
                        return


def may_ping() -> bool:
    """Whether this user may send ICMP."""
    try:
        _open().close()
    except PermissionError:
        return False
    return True


def _open() -> socket.socket:
    """An unprivileged ICMP socket if ``ping_group_range`` allows one, else a raw socket."""
    try:
        return socket.socket(socket.AF_INET, socket.SOCK_DGRAM, socket.IPPROTO_ICMP)
    except PermissionError:
        return socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)


def echo_request(payload: bytes) -> bytes:
    """The ICMP message, with the checksum of RFC 1071."""
    identifier = os.getpid() & 0xFFFF
    data = _HEADER.pack(ECHO_REQUEST, 0, 0, identifier, 0) + payload + b"\0" * (len(payload) % 2)
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return _HEADER.pack(ECHO_REQUEST, 0, ~total & 0xFFFF, identifier, 0) + payload
