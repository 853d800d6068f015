"""Run as a script: keep a machine's starting daemons from taking CPU time from the other machines.

    python3 -I -S starting_share.py NICENESS MACHINE_GROUP LOW_GROUP VISITORS_GROUP...

A node gives a daemon a high niceness while it starts, but that only counts within the machine's share of the
host. So such a process is moved to a group that gets only idle time, and back afterwards. Real servers need
nothing like it. The script joins the machine's groups, and so ends with it.
Standard library only.
"""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

POLL_S = 0.5


def _move(source: Path, target: Path, is_due: Callable[[int], bool]) -> int:
    """Move the processes whose niceness is due. Returns how many the source had."""
    pids = source.read_text(encoding="ascii").split()
    for pid in pids:
        with suppress(ProcessLookupError):
            if is_due(os.getpriority(os.PRIO_PROCESS, int(pid))):
                target.write_text(pid, encoding="ascii")
    return len(pids)


def main(niceness: str, machine_group: str, low_group: str, *visitors: str) -> None:
    """Runs until the machine has no process."""
    for directory in visitors:
        Path(directory, "cgroup.procs").write_text("0", encoding="ascii")
    machine, low = Path(machine_group, "cgroup.procs"), Path(low_group, "cgroup.procs")
    while _move(machine, low, lambda found: found == int(niceness)):
        _move(low, machine, lambda found: found != int(niceness))
        time.sleep(POLL_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
