#!/usr/bin/python3 -IS
"""Give a unit a low CPU priority while it starts, so that it delays nothing that already serves.

OpenStack's daemons compute for seconds before they do any work, and do not tell systemd when they are ready.
One has started once it is seen asleep. A stricter rule would keep one that already serves at the low
priority, because a process that waits for a CPU looks busy. systemd's own StartupCPUWeight ends before such
a start does.

Installed as /usr/lib/fournines/gentle_start.py. systemd runs it as root (ExecStartPost), and it goes on in
the background.
"""

from __future__ import annotations

import os
import time
from collections import deque
from contextlib import suppress

STARTING_NICE = 10
POLL_S, LONGEST_S = 0.25, 300.0
POLLS, ASLEEP = 8, 2   # it was asleep at so many of the last so many polls


def threads_file() -> str:
    """The file that lists the threads of this unit. See cgroups(7)."""
    with open("/proc/self/mounts", encoding="utf-8") as mounts:
        mount = next(line.split()[1] for line in mounts if line.split()[2] == "cgroup2")
    with open("/proc/self/cgroup", encoding="utf-8") as groups:
        group = next(line.removeprefix("0::").strip() for line in groups if line.startswith("0::"))
    return f"{mount}{group}/cgroup.threads"


def threads(file: str) -> set[int]:
    """All but this script's."""
    with open(file, encoding="ascii") as listed:
        return {int(line) for line in listed} - {os.getpid()}


def is_busy(thread: int) -> bool:
    """Whether it can run, or waits for a disk."""
    try:
        with open(f"/proc/{thread}/task/{thread}/stat", "rb") as stat:
            return stat.read().rpartition(b") ")[2].startswith((b"R", b"D"))
    except OSError:   # it has exited
        return False


def renice(file: str, before: int, after: int) -> None:
    """Repeats until none is left, because a new thread inherits its creator's niceness."""
    has_changed = True
    while has_changed:
        has_changed = False
        for thread in threads(file):
            with suppress(ProcessLookupError):
                if os.getpriority(os.PRIO_PROCESS, thread) == before:
                    os.setpriority(os.PRIO_PROCESS, thread, after)
                    has_changed = True


def follow_start(file: str) -> None:
    """Lower the priority of the threads in the file, and restore it once they have started."""
    was_asleep: deque[bool] = deque(maxlen=POLLS)
    end_s = time.monotonic() + LONGEST_S
    try:
        renice(file, 0, STARTING_NICE)
        while sum(was_asleep) < ASLEEP and time.monotonic() < end_s:
            time.sleep(POLL_S)
            was_asleep.append(not any(map(is_busy, threads(file))))
    finally:
        renice(file, STARTING_NICE, 0)


if __name__ == "__main__" and not os.fork():
    follow_start(threads_file())
