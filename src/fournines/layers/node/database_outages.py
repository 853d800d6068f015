"""Tell when this node's daemons have been without a database, because it was cut off or quorum was lost.

They keep running, so they neither count as dead nor clean up at a start. But work that ended meanwhile could
not record its result, and its resource stays in a transitional state.
"""

from __future__ import annotations

import socket
import time
from datetime import UTC, datetime

SHORTEST_S = 30.0   # a failover is no reason to give up on slow work
GRACE_S = 90.0      # for work that has survived: the brokers return, and RPC calls time out
CONNECT_S = 3.0


def greets(address: str, port: int) -> bool:
    """Whether a database is behind the load balancer, which accepts a connection in any case."""
    try:
        with socket.create_connection((address, port), CONNECT_S) as connection:
            return bool(connection.recv(1))
    except OSError:
        return False


class Outages:
    """``address`` and ``port`` are where the daemons connect. Without an address, there is no outage."""

    def __init__(self, address: str, port: int) -> None:
        self._address, self._port = address, port
        self._began_s: float | None = None
        self._ended: datetime | None = None
        self._due_s = 0.0

    def observe(self, *, member_works: bool) -> None:
        """The daemons do not need this node's own member, which may only be restarting."""
        now_s = time.monotonic()
        if self._address and not member_works and not greets(self._address, self._port):
            if self._began_s is None:
                self._began_s = now_s
        elif self._began_s is not None:
            if now_s - self._began_s >= SHORTEST_S:
                self._ended = datetime.now(UTC).replace(tzinfo=None)
            self._began_s, self._due_s = None, now_s + GRACE_S

    def take_ended(self) -> datetime | None:
        """The end of the last outage in UTC. It is returned once, after the grace period."""
        if self._began_s is not None or time.monotonic() < self._due_s:
            return None
        ended, self._ended = self._ended, None
        return ended
