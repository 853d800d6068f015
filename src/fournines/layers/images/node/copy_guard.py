#!/usr/bin/python3
"""Restarts this node's glusterd when the process that serves its copy of the images has died.

    copy_guard.py VOLUME

glusterd starts a brick once, and never again while it runs itself: one that crashed, or was killed for want
of memory, stays away, and with the next loss no image could be read. systemd does not notice, for glusterd is
the unit's main process. A brick that an operator ends by ``gluster volume stop`` or ``reset-brick`` leaves no
file with its number, and is left alone.
Shipped as /usr/lib/fournines/copy_guard.py; standard library only.
"""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

UNIT, BRICK = "glusterd.service", "glusterfsd"
DAEMON, BRICKS = Path("/run/glusterd.pid"), Path("/run/gluster/vols")
POLL_S = 2.0
AGAIN_S = 60.0   # a brick on a broken disk dies as often as it is started
RESTART_TIMEOUT_S = 700


def has_died(daemon: Path, brick: Path) -> bool:
    """Whether a brick that the glusterd of now has started is gone; both are files with a process's number.
    One of an earlier glusterd is none: this one starts its own as soon as it has reached a peer."""
    try:
        number = brick.read_text(encoding="ascii").strip()
        if not number.isdigit() or brick.stat().st_mtime_ns <= daemon.stat().st_mtime_ns:
            return False
    except FileNotFoundError:
        return False
    try:
        return Path("/proc", number, "comm").read_text(encoding="utf-8").strip() != BRICK
    except (FileNotFoundError, ProcessLookupError):
        return True


def main(arguments: list[str]) -> int:
    """Watches until it is ended. Seen once may be the moment in which glusterd ends it."""
    (volume,) = arguments
    was_dead = False
    while True:
        is_dead = any(has_died(DAEMON, brick) for brick in (BRICKS / volume).glob("*.pid"))
        if is_dead and was_dead:
            print(f"the brick of {volume} has died: restarting {UNIT}", flush=True)
            subprocess.run(["systemctl", "try-restart", UNIT], check=False, timeout=RESTART_TIMEOUT_S)
            time.sleep(AGAIN_S)
            is_dead = False
        was_dead = is_dead
        time.sleep(POLL_S)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
