#!/usr/bin/python3
"""Flush this node's memcached when the load balancer has switched to another.

    cache_guard.py ADDRESS VIP PORT

An instance that hung or was cut off misses invalidations. If it became active again, Keystone could find a
revoked role in it. While the VIP does not respond nothing is flushed, or every VIP failover would empty the
active instance.

Source: memcached's doc/protocol.txt. Installed as /usr/lib/fournines/cache_guard.py. Standard library only.
"""

from __future__ import annotations

import socket
import sys
import time

sys.path.append("/usr/lib/fournines/python")   # see shipped_library.py
from fournines.layers.node.unit_status import UnitStatus

POLL_S = ANSWER_S = 0.5
SUBJECT = "memcached, here or at the VIP"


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

    def __init__(self, address: str, vip: str, port: int) -> None:
        self._address, self._vip, self._port = address, vip, port
        self._reads: str | None = None
        self._emptied_at: tuple[str, str] | None = None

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
        in_use = ask(self._vip, self._port, "stats settings")["inter"]
        if in_use == ask(self._address, self._port, "stats settings")["inter"]:
            return ""
        ask(self._address, self._port, "flush_all")
        self._emptied_at = written
        return in_use


def poll_and_report(watchdog: Watchdog, status: UnitStatus) -> None:
    """Poll once."""
    try:
        in_use = watchdog.poll()
    except ConnectionRefusedError:
        status.stopped(SUBJECT)
    except (OSError, KeyError) as error:
        status.failed(SUBJECT, repr(error))
    else:
        status.answered(SUBJECT)
        if in_use:
            print(f"flushed this memcached: the one at {in_use} is in use", flush=True)


def main(arguments: list[str]) -> int:
    """Poll forever."""
    address, vip, port = arguments
    watchdog, status = Watchdog(address, vip, int(port)), UnitStatus()
    while True:
        poll_and_report(watchdog, status)
        time.sleep(POLL_S)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
