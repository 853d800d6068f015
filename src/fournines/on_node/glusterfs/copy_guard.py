#!/usr/bin/python3
"""The brick watchdog: restarts glusterd when this node's brick process has died.

    copy_guard.py VOLUME

glusterd starts a brick only once. One that crashes or is OOM-killed stays down, and the next failure makes
all images unreadable. systemd does not notice, because glusterd is the unit's main process. A brick that an
operator stops with ``gluster volume stop`` or ``reset-brick`` leaves no PID file, and is ignored.

Installed as /usr/lib/fournines/copy_guard.py. Standard library only.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from pathlib import Path

from fournines.on_node.lib import daemon
from fournines.on_node.lib.daemon import UnitStatus, log

UNIT, BRICK = "glusterd.service", "glusterfsd"
DAEMON, BRICKS = Path("/run/glusterd.pid"), Path("/run/gluster/vols")
SUBJECT = "GlusterFS's processes"
POLL_S = 2.0
AGAIN_S = 60.0   # a brick on a broken disk dies after every start


def has_died(glusterd: Path, brick: Path) -> bool:
    """Whether a brick that the running glusterd started is gone. Both arguments are PID files. An older brick
    does not count, because glusterd starts its own once it has reached a peer."""
    try:
        number = brick.read_text(encoding="ascii").strip()
        if not number.isdigit() or brick.stat().st_mtime_ns <= glusterd.stat().st_mtime_ns:
            return False
    except FileNotFoundError:
        return False
    try:
        return Path("/proc", number, "comm").read_text(encoding="utf-8").strip() != BRICK
    except (FileNotFoundError, ProcessLookupError):
        return True


def missing_pid_file(glusterd: Path, bricks: Path) -> str:
    """Which PID file is not where it is expected, or an empty string. ``bricks`` is the volume's folder."""
    if not glusterd.exists():
        return f"{glusterd} does not exist"
    if any(bricks.glob("*.pid")):
        return ""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):   # it has exited
            is_brick = (process / "comm").read_bytes().strip() == BRICK.encode()
            if is_brick and bricks.name.encode() in (process / "cmdline").read_bytes():
                return f"a brick runs, but has no PID file in {bricks}"
    return ""


class Watchdog:
    """Watches the brick of one volume."""

    def __init__(self, volume: str) -> None:
        self._volume, self._status, self._was_dead = volume, UnitStatus(), False

    def poll(self) -> float:
        """Returns the pause. A brick must be dead twice, because glusterd may just be stopping it."""
        bricks = BRICKS / self._volume
        if missing := missing_pid_file(DAEMON, bricks):
            self._status.failed(SUBJECT, missing, UNIT)
        else:
            self._status.answered(SUBJECT)
        is_dead = any(has_died(DAEMON, brick) for brick in bricks.glob("*.pid"))
        if not (is_dead and self._was_dead):
            self._was_dead = is_dead
            return POLL_S
        log.warning(f"the brick of {self._volume} has died: restarting {UNIT}")
        daemon.systemctl("try-restart", UNIT)
        self._was_dead = False
        return AGAIN_S


if __name__ == "__main__":
    daemon.run(Watchdog(sys.argv[1]).poll, POLL_S)
