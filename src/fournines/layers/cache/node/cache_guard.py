#!/usr/bin/python3
"""Empties this node's memcached when the load balancer has turned to another.

    cache_guard.py ADDRESS VIP PORT

One that hung or was cut off is not told what is changed or deleted meanwhile. Were it used again as it is,
after the next loss, Keystone would find a role in it that has been taken away. While the VIP does not answer
nothing is known, and nothing is done: the one in use would be emptied at every move of the address.
Source: memcached's doc/protocol.txt. Shipped as /usr/lib/fournines/cache_guard.py; standard library only.
"""

from __future__ import annotations

import socket
import sys
import time

POLL_S = ANSWER_S = 0.5


def ask(host: str, port: int, command: str) -> dict[str, str]:
    """The lines ``STAT name value`` of the answer. Raises OSError unless it is complete."""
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


class Guard:
    """Of the memcached at ``address``. It asks the VIP only about one that has been written to since it was
    emptied, and that nobody has read since the last look."""

    def __init__(self, address: str, vip: str, port: int) -> None:
        self._address, self._vip, self._port = address, vip, port
        self._reads: str | None = None
        self._emptied_at: tuple[str, str] | None = None

    def look(self) -> str:
        """The address of the memcached in use, if this one has been emptied for it now. Raises OSError."""
        # Forgotten if this look fails: one that wakes from a hang answers who asked it long ago.
        reads_before, self._reads = self._reads, None
        stats = ask(self._address, self._port, "stats")
        self._reads = stats["cmd_get"]
        written = stats["pid"], stats["total_items"]
        if stats["total_items"] == "0" or written == self._emptied_at:
            return ""
        if reads_before not in (None, self._reads):
            return ""
        in_use = ask(self._vip, self._port, "stats settings")["inter"]
        if in_use == self._address:
            return ""
        ask(self._address, self._port, "flush_all")
        self._emptied_at = written
        return in_use


def main(arguments: list[str]) -> int:
    """Watches until it is ended. That a memcached does not answer is for the load balancer to find."""
    address, vip, port = arguments
    guard = Guard(address, vip, int(port))
    while True:
        try:
            in_use = guard.look()
        except OSError:
            in_use = ""
        if in_use:
            print(f"emptied this memcached: the one at {in_use} is in use", flush=True)
        time.sleep(POLL_S)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
