"""Tell whether this node's OpenStack daemons are idle, from their Guru Meditation Reports.

    python3 - UNIT...

Prints as JSON, for each unit, the age of its oldest process, and why it cannot be called idle. On SIGUSR2, a
daemon writes the stacks of all its threads to a file, and goes on. The stacks show that it has a job, but not
on which resource.

``repair`` sends this script, and it is not installed.
"""

from __future__ import annotations

import fcntl
import json
import os
import re
import signal
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from fournines.on_node.lib import polling

REPORTS = "{}-reports"   # in /run
HAS_JOB = "has a job"
# A request that is being dispatched, or a job that a manager has handed to a thread of its own.
JOB_FRAME = re.compile(r"(?m)^\S*/(oslo_messaging/rpc/server|(cinder|nova)/(\w+/)?manager)\.py:\d+ in ")
LAST_SECTION = re.compile(r"(?m)^==== +Configuration +====$")
HELPERS = (b"privsep-helper", b"multiprocessing.resource_tracker")   # they only act for a thread that waits
ATTEMPTS, REPORT_S = 4, 20.0
PAUSE_S = 2.0   # between two reports, because a periodic task looks like a job


def processes(unit: str) -> Iterator[Path]:
    """Their folders in /proc."""
    for groups in Path("/proc").glob("[0-9]*/cgroup"):
        with suppress(OSError):   # it has ended
            if f"/{unit}\n" in groups.read_text():
                yield groups.parent


def age_s(process: Path) -> float:
    """Since it started."""
    ticks = int((process / "stat").read_bytes().rpartition(b")")[2].split()[19])
    return time.clock_gettime(time.CLOCK_BOOTTIME) - ticks / os.sysconf("SC_CLK_TCK")


def catches_signal(process: Path) -> bool:
    """Otherwise the signal would end it."""
    (mask,) = re.findall(rb"(?m)^SigCgt:\s+(\w+)", (process / "status").read_bytes())
    return bool(int(mask, 16) >> (signal.SIGUSR2 - 1) & 1)


def report(process: Path, folder: Path) -> str:
    """Empty if none came in time. It has the daemon's settings too, so it is not kept."""
    earlier = set(folder.iterdir())
    os.kill(int(process.name), signal.SIGUSR2)
    for _ in polling.attempts(REPORT_S, 0.1):
        for file in set(folder.iterdir()) - earlier:
            text = file.read_text(errors="replace")
            if LAST_SECTION.search(text):
                file.unlink()
                return text
    return ""


def why_not_idle(process: Path, folder: Path) -> str:
    """One idle moment is enough, because a job never returns to a process except through a queue."""
    command = (process / "cmdline").read_bytes()
    if not (process / "exe").readlink().name.startswith("python") or any(name in command for name in HELPERS):
        return ""
    if not folder.is_dir() or not catches_signal(process):
        return "cannot report its jobs"
    for attempt in range(ATTEMPTS):
        time.sleep(PAUSE_S if attempt else 0)
        text = report(process, folder)
        if not text:
            return "does not report its jobs"
        if not JOB_FRAME.search(text):
            return ""
    return HAS_JOB


def describe(unit: str, run: Path = Path("/run")) -> dict[str, object]:
    """A unit that is stopped or not installed is idle."""
    folder, oldest_s, busy = run / REPORTS.format(unit.removesuffix(".service")), 0.0, ""
    for process in processes(unit):
        with suppress(FileNotFoundError, ProcessLookupError):   # it has ended, and its jobs with it
            oldest_s = max(oldest_s, age_s(process))
            busy = busy or why_not_idle(process, folder)
    return {"age_s": oldest_s, "busy": busy}


if __name__ == "__main__":
    with Path("/run/fournines-daemon-jobs.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)   # another run would take this one's reports for its own
        print(json.dumps({unit: describe(unit) for unit in sys.argv[1:]}))
