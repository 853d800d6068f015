#!/usr/bin/python3
"""Drain a local API before it stops: no new requests arrive, and in-flight requests finish.

    leave.py MARK PORT

While the file MARK exists, ``errands.py`` reports weight 0 to HAProxy. Once every HAProxy has polled, this
script waits until the service on PORT has no connections. Each connection is one request.

Installed as /usr/lib/fournines/leave.py. systemd runs it as the service's user (ExecStop).
"""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path

from fournines.on_node.lib import polling

ASKED_WITHIN_S = Path("/etc/fournines/balancers-ask-within-s")
SOCKETS = Path("/proc/net/tcp")
LOCAL, STATE, USER = 1, 3, 7   # its columns: the address as HEX:HEX, the state in hex, the owner's UID
ESTABLISHED, LISTEN = "01", "0A"
POLL_S = 0.1
PATIENCE_S = 45.0   # kolla-ansible gives a container 60 s in total to stop


def connected(port: int) -> int:
    """Count established connections to the service, including its accept queue. Exclude the local HAProxy,
    which binds the same port on another address."""
    rows = [line.split() for line in SOCKETS.read_text(encoding="ascii").splitlines()[1:]]
    own = {row[LOCAL] for row in rows if row[STATE] == LISTEN and int(row[USER]) == os.getuid()
           and int(row[LOCAL].rpartition(":")[2], 16) == port}
    return sum(row[STATE] == ESTABLISHED and row[LOCAL] in own for row in rows)


def main(mark: str, port: int) -> None:
    """Return when the service may be stopped."""
    Path(mark).touch()
    time.sleep(float(ASKED_WITHIN_S.read_text(encoding="ascii")))
    if not polling.wait_until(lambda: not connected(port), PATIENCE_S, POLL_S):
        print(f"still under way after {PATIENCE_S:g} s, and cut: {connected(port)} requests", flush=True)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
