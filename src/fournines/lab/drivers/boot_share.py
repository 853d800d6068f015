"""Run as a script: give a machine a low CPU weight while it boots. Standard library only.

    python3 -I -S boot_share.py WEIGHT_FILE GROUP_DIRECTORY...

A real server takes no CPU time from the others when it starts its services. Here they share the host's. A
booting machine uses all that is idle, so its boot is over when the host has idle CPU again. The script joins
the machine's groups, and so ends with it.
"""

from __future__ import annotations

import sys
import time
from pathlib import Path

LOWER_BY = 2   # with less, its OSD and its switch starve, and other nodes wait for them
POLL_S = 5.0
SHORTEST_S, LONGEST_S = 30.0, 300.0
IDLE_SHARE, IDLE_POLLS = 0.2, 3   # so much, so many times in a row


def _ticks() -> tuple[int, int]:
    """The idle ticks of all CPUs, and all their ticks. See proc_stat(5)."""
    ticks = [int(column) for column in Path("/proc/stat").read_text(encoding="ascii").split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def _wait_for_idle_cpu() -> None:
    end_s, idle_polls = time.monotonic() + LONGEST_S, 0
    time.sleep(SHORTEST_S)
    while idle_polls < IDLE_POLLS and time.monotonic() < end_s:
        idle_before, all_before = _ticks()
        time.sleep(POLL_S)
        idle_now, all_now = _ticks()
        is_idle = idle_now - idle_before >= IDLE_SHARE * (all_now - all_before)
        idle_polls = idle_polls + 1 if is_idle else 0


def main(weight_file: str, *groups: str) -> None:
    """Lower the weight, wait, and restore it."""
    for directory in groups:
        Path(directory, "cgroup.procs").write_text("0", encoding="ascii")
    file = Path(weight_file)
    weight = int(file.read_text(encoding="ascii"))
    file.write_text(str(weight // LOWER_BY), encoding="ascii")
    _wait_for_idle_cpu()
    file.write_text(str(weight), encoding="ascii")


if __name__ == "__main__":
    main(*sys.argv[1:])
