"""Sends ARP requests for the VIP and records every MAC address that replies.

Two nodes can hold an address for a while without harm, but two that answer ARP disrupt clients at once. This
needs a raw socket on the VIP's network.
"""

from __future__ import annotations

import asyncio
import socket
import struct
import time
from dataclasses import dataclass
from ipaddress import IPv4Address
from pathlib import Path

from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.operation import Outcome

LISTEN_S = 0.15
ETH_P_ARP, REQUEST, REPLY = 0x0806, 1, 2
_BROADCAST = b"\xff" * 6
_ARP = struct.Struct("!HHBBH6s4s6s4s")
_HEADER = 14


@dataclass(slots=True)
class ArpWorkload:
    """``result`` is the MAC addresses that replied, joined by commas. See ``workload.Workload``."""

    host: str
    path: str
    period_s: float
    op: str = "who has"
    _kept: socket.socket | None = None

    async def start(self) -> None:
        """Nothing to prepare."""

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        sent_s = time.monotonic()
        try:
            link = await self._link()
        except (OSError, ValueError) as problem:
            return Reply(Outcome.UNKNOWN, None, f"cannot send: {type(problem).__name__}")
        desired = socket.inet_aton(self.host)
        mine = link.getsockname()[4]
        loop = asyncio.get_running_loop()
        responders: set[str] = set()
        try:
            link.send(_BROADCAST + mine + struct.pack("!H", ETH_P_ARP) + _ARP.pack(
                1, 0x0800, 6, 4, REQUEST, mine, b"\0" * 4, b"\0" * 6, desired))   # an ARP probe (RFC 5227)
            async with asyncio.timeout(LISTEN_S):
                while True:
                    frame = await loop.sock_recv(link, 2048)
                    if responder := _responder(frame, desired):
                        responders.add(responder)
        except TimeoutError:
            pass
        except OSError as problem:
            return Reply(Outcome.UNKNOWN, sent_s, f"cannot send: {type(problem).__name__}")
        if not responders:
            return Reply(Outcome.FAIL, sent_s, "no reply")
        return Reply(Outcome.OK, sent_s, result=",".join(sorted(responders)))

    async def finish(self) -> None:
        """Close the socket."""
        if self._kept is not None:
            self._kept.close()

    async def _link(self) -> socket.socket:
        if self._kept is None:
            self._kept = await asyncio.to_thread(_open, self.host)
        return self._kept


def _responder(frame: bytes, desired: bytes) -> str:
    """The MAC address in an ARP reply for ``desired``. Empty for any other frame."""
    if len(frame) < _HEADER + _ARP.size:
        return ""
    *_, operation, hardware, protocol, _, _ = _ARP.unpack_from(frame, _HEADER)
    return hardware.hex(":") if operation == REPLY and protocol == desired else ""


def _open(host: str) -> socket.socket:
    """A socket on the interface that is on the address's network. Raises ValueError if there is none."""
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))
    try:
        link.bind((interface_to(IPv4Address(host), Path("/proc/net/route").read_text()), ETH_P_ARP))
    except BaseException:
        link.close()
        raise
    link.setblocking(False)
    return link


def interface_to(address: IPv4Address, routes: str) -> str:
    """``routes`` is ``/proc/net/route``, whose addresses are hexadecimal in host byte order."""
    for line in routes.splitlines()[1:]:
        name, destination, gateway, *_, mask, _, _, _ = line.split()
        network, bits = (int.from_bytes(bytes.fromhex(word)[::-1], "big") for word in (destination, mask))
        if int(gateway, 16) == 0 and bits and int(address) & bits == network:
            return name
    raise ValueError(f"{address} is not on a network of this host")
