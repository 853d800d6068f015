#!/usr/bin/python3
"""The brick watchdog: restarts glusterd when this node's brick process has died.

    copy_guard.py VOLUME

glusterd starts a brick only once. One that crashes or is OOM-killed stays down, and the next failure makes
all images unreadable. systemd does not notice, because glusterd is the unit's main process. A brick that an
operator stops with ``gluster volume stop`` or ``reset-brick`` leaves no PID file, and is ignored.

Installed as /usr/lib/fournines/copy_guard.py. Standard library only.
"""

from __future__ import annotations

import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

from fournines.on_node.lib.unit_status import UnitStatus

UNIT, BRICK = "glusterd.service", "glusterfsd"
DAEMON, BRICKS = Path("/run/glusterd.pid"), Path("/run/gluster/vols")
SUBJECT = "GlusterFS's processes"
POLL_S = 2.0
AGAIN_S = 60.0   # a brick on a broken disk dies after every start
RESTART_TIMEOUT_S = 700


def has_died(daemon: Path, brick: Path) -> bool:
    """Whether a brick that the running glusterd started is gone. Both arguments are PID files. An older brick
    does not count, because glusterd starts its own once it has reached a peer."""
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


def missing_pid_file(daemon: Path, bricks: Path) -> str:
    """Which PID file is not where it is expected, or an empty string. ``bricks`` is the volume's folder."""
    if not daemon.exists():
        return f"{daemon} does not exist"
    if any(bricks.glob("*.pid")):
        return ""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):   # it has exited
            is_brick = (process / "comm").read_bytes().strip() == BRICK.encode()
            if is_brick and bricks.name.encode() in (process / "cmdline").read_bytes():
                return f"a brick runs, but has no PID file in {bricks}"
    return ""


def main(arguments: list[str]) -> int:
    """Poll forever. A brick must be dead twice, because glusterd may just be stopping it."""
    (volume,) = arguments
    was_dead, status = False, UnitStatus()
    while True:
        if missing := missing_pid_file(DAEMON, BRICKS / volume):
            status.failed(SUBJECT, missing, UNIT)
        else:
            status.answered(SUBJECT)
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
