"""End this node's jobs while it is cut off, before its peers can take it for gone and settle them.

From the outside, a controller that is cut off looks like one without power. If its daemons lived on, they
would read or write volumes that their owners have been given back, and record a result on their return.
"""

from __future__ import annotations

import socket
import time
from collections.abc import Callable, Iterable, Sequence

from fournines.on_node.lib import daemon
from fournines.on_node.lib.daemon import log

CONNECT_S, POLL_S = 3.0, 2.0


def answers(address: str, port: int) -> bool:
    """Whether the host is there. A refused connection is an answer."""
    try:
        socket.create_connection((address, port), CONNECT_S).close()
    except ConnectionRefusedError:
        pass
    except OSError:
        return False
    return True


def greets(address: str, port: int) -> bool:
    """Whether a database is behind the load balancer, which accepts a connection in any case."""
    try:
        with socket.create_connection((address, port), CONNECT_S) as connection:
            return bool(connection.recv(1))
    except OSError:
        return False


def is_in_touch(database: tuple[str, int], peers: Iterable[tuple[str, int]]) -> bool:
    """A peer takes this node for gone only if its daemons record no heartbeats, and it does not answer."""
    return greets(*database) or all(answers(*peer) for peer in peers)


def watch(in_touch: Callable[[], bool], limit_s: float, units: Sequence[str]) -> None:
    """Never returns. A node that was frozen for too long counts as well. systemd starts the units again, and
    they clean up what they had claimed."""
    last_s = time.monotonic()
    while True:
        began_s = time.monotonic()
        if began_s - last_s > limit_s:
            away_s = began_s - last_s
            log.warning(f"this node has been cut off for {away_s:.0f} s: killing {', '.join(units)}")
            daemon.systemctl("kill", "--signal=KILL", *units)
            last_s = began_s
        elif in_touch():
            last_s = began_s
        time.sleep(POLL_S)
