"""ocf:openstack:reach: whether this node reaches any host on the client network.

It stores the number of responding hosts in a node attribute, capped at the number that matters.
ocf:pacemaker:ping stores the full count, which changes whenever a node is lost. Pacemaker then aborts its
transition and waits for all running actions, so one service's recovery waits for another's.
"""

from __future__ import annotations

import os
import socket
import struct
import time

from fournines.on_node.ocf.agent import ERR_CONFIGURED, ERR_GENERIC, ERR_PERM, Failure, Parameter, run
from fournines.on_node.ocf.state_file import StateFileAgent

QUESTIONS = 4   # a packet is lost now and then
ECHO_REPLY, ECHO_REQUEST = 0, 8
HEADER = "!BBHHH"   # RFC 792: type, code, checksum, identifier, sequence number


class Reach(StateFileAgent):
    """Each monitor pings the hosts and sets the node attribute."""

    name = "reach"
    short = "Network reachability"
    about = ("Pings hosts and records the number of replies in a node attribute. The number is capped, so "
             "that losing one host changes nothing while enough remain.")
    parameters = (
        Parameter("host_list", "string", "", "Addresses to ping",
                  "Separated by spaces. May include this node."),
        Parameter("enough", "integer", "2", "Maximum count", "The check ends after this many replies."),
        Parameter("name", "string", "reached", "The attribute", "Location rules test this attribute."),
        Parameter("timeout", "integer", "2", "Timeout in seconds",
                  f"Each host gets up to {QUESTIONS} pings in this time."),
        Parameter("dampen", "integer", "5", "Dampening in seconds", "Lets other nodes see the same change."))
    start_s, stop_s, monitor_s, interval_s = 60, 20, 60, 10

    def validate(self) -> None:
        if not self.value("host_list"):
            raise Failure(ERR_CONFIGURED, "host_list is empty")
        for name in ("enough", "timeout", "dampen"):
            self.seconds(name)

    def start(self) -> None:
        super().start()
        self._probe("--update-both")

    def stop(self) -> None:
        if os.path.exists(self.state_file):
            self._tell("--delete")
        super().stop()

    def monitor(self) -> None:
        super().monitor()
        self._probe("--update")

    def _probe(self, how: str) -> None:
        found = answering(self.value("host_list").split(), int(self.seconds("enough")),
                          self.seconds("timeout"))
        self._tell(f"{how}={found}")

    def _tell(self, what: str) -> None:
        if run("attrd_updater", f"--name={self.value('name')}", what, f"--delay={self.value('dampen')}"):
            raise Failure(ERR_GENERIC, f"cannot set the node attribute {self.value('name')}")


def answering(hosts: list[str], enough: int, within_s: float) -> int:
    """The number of hosts that answer an echo request. It stops waiting once ``enough`` have answered."""
    try:
        link = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
    except PermissionError:
        raise Failure(ERR_PERM, "sending ICMP echo requests needs root") from None
    answered: set[int] = set()
    began = time.monotonic()
    with link:
        for question in range(1, QUESTIONS + 1):
            for number, host in enumerate(hosts):
                if number not in answered:
                    _ask(link, host, number)
            until = began + within_s * question / QUESTIONS
            while len(answered) < enough and (left_s := until - time.monotonic()) > 0:
                link.settimeout(left_s)
                answered |= _heard(link)
            if len(answered) >= enough:
                return enough
    return len(answered)


def _ask(link: socket.socket, host: str, number: int) -> None:
    """The sequence number identifies the host. An unroutable host counts as not answering."""
    head = struct.pack(HEADER, ECHO_REQUEST, 0, 0, _identifier(), number)
    try:
        link.sendto(struct.pack(HEADER, ECHO_REQUEST, 0, _checksum(head), _identifier(), number), (host, 0))
    except OSError:
        pass


def _heard(link: socket.socket) -> set[int]:
    """The host that the next packet came from. Empty if no packet came, or it was for another process."""
    try:
        packet = link.recv(1500)
    except OSError:
        return set()
    start = (packet[0] & 15) * 4   # after the IP header
    kind, _, _, identifier, number = struct.unpack_from(HEADER, packet, start)
    return {number} if (kind, identifier) == (ECHO_REPLY, _identifier()) else set()


def _identifier() -> int:
    return os.getpid() & 0xFFFF


def _checksum(data: bytes) -> int:
    """RFC 1071."""
    total = sum(int.from_bytes(data[at:at + 2], "big") for at in range(0, len(data), 2))
    return ~(total + (total >> 16)) & 0xFFFF


AGENT = Reach()
