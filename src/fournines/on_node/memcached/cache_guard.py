#!/usr/bin/python3
"""Flush a memcached that may have missed invalidations. Keystone could find a revoked role in it.

    cache_guard.py ADDRESS ACTIVE PORT VIP

This node's instance, at ADDRESS, misses them while it hangs or is cut off. It is flushed once the load
balancer, at ACTIVE, leads to another.

The active instance misses them when the VIP moves. Each pooled connection to the old holder loses its next
command, and no client repeats it. So the new holder flushes the active instance.

Source: memcached's doc/protocol.txt. Installed as /usr/lib/fournines/cache_guard.py.
"""

from __future__ import annotations

import math
import socket
import sys
import time

from fournines.on_node.lib import addresses, daemon
from fournines.on_node.lib.daemon import UnitStatus, log

POLL_S = ANSWER_S = 0.5
SUBJECT = "memcached, here or at the VIP"
POOL_UNUSED_S = 5
"""The services' ``memcache_pool_unused_timeout``. oslo.cache uses no connection that was idle for longer."""
FLUSH_AFTER_S = 2 * POOL_UNUSED_S
"""From the VIP's arrival. The requests that waited for it have been served from a warm cache by then."""


def ask(host: str, port: int, command: str) -> dict[str, str]:
    """The ``STAT name value`` lines of the response. Raises OSError if it is incomplete."""
    told = {}
    with socket.create_connection((host, port), ANSWER_S) as connection:
        connection.sendall(f"{command}\r\n".encode())
        with connection.makefile(encoding="ascii", errors="replace") as answer:
            for line in answer:
                match line.split():
                    case ["STAT", name, value]:
                        told[name] = value
                    case ["END" | "OK"]:
                        return told
    raise ConnectionError(f"no complete answer to {command} from {host}")


class Watchdog:
    """Watches the memcached at ``address``. It queries the VIP only if the instance has been written since
    its last flush and not read since the last poll."""

    def __init__(self, address: str, active: str, port: int) -> None:
        self._address, self._active, self._port = address, active, port
        self._reads: str | None = None
        self._emptied_at: tuple[str, str] | None = None
        self._flush_at_s = math.inf
        self._has_vip = False

    def follow_vip(self, has_vip: bool, now_s: float) -> bool:
        """Whether it has flushed the active instance. Raises OSError, and then tries again next time."""
        if has_vip != self._has_vip:
            self._has_vip = has_vip
            self._flush_at_s = now_s + FLUSH_AFTER_S if has_vip else math.inf
        if now_s < self._flush_at_s:
            return False
        ask(self._active, self._port, "flush_all")
        self._flush_at_s = math.inf
        return True

    def poll(self) -> str:
        """Poll once. Returns the active instance's address if this one was flushed. Raises OSError."""
        # Reset if this poll fails, because an instance that wakes from a hang serves old requests.
        reads_before, self._reads = self._reads, None
        stats = ask(self._address, self._port, "stats")
        self._reads = stats["cmd_get"]
        written = stats["pid"], stats["total_items"]
        if stats["total_items"] == "0" or written == self._emptied_at:
            return ""
        if reads_before not in (None, self._reads):
            return ""
        in_use = ask(self._active, self._port, "stats settings")["inter"]
        if in_use == ask(self._address, self._port, "stats settings")["inter"]:
            return ""
        ask(self._address, self._port, "flush_all")
        self._emptied_at = written
        return in_use


def poll_and_report(watchdog: Watchdog, status: UnitStatus, *, has_vip: bool = False) -> None:
    """Poll once."""
    try:
        if watchdog.follow_vip(has_vip, time.monotonic()):
            log.info("flushed the active memcached: the VIP has moved here")
        in_use = watchdog.poll()
    except ConnectionRefusedError:
        status.stopped(SUBJECT)
    except (OSError, KeyError) as error:
        status.failed(SUBJECT, repr(error))
    else:
        status.answered(SUBJECT)
        if in_use:
            log.info(f"flushed this memcached: the one at {in_use} is in use")


def main(address: str, active: str, port: str, vip: str) -> None:
    """Poll forever."""
    watchdog, status = Watchdog(address, active, int(port)), UnitStatus()
    daemon.run(lambda: poll_and_report(watchdog, status, has_vip=addresses.has(vip)), POLL_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
