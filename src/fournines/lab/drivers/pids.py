"""ProcessId: a PID with its process's start time, so that a recycled PID is never mistaken for it."""

from __future__ import annotations

import contextlib
import os
import signal
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Self


@dataclass(frozen=True, slots=True)
class ProcessId:
    """Identifies one process."""

    pid: int
    started: int
    """Clock ticks since boot: field 22 of ``/proc/PID/stat``."""

    @classmethod
    def of(cls, pid: int) -> Self | None:
        """The live process with that PID. None if there is none, or it is a zombie."""
        fields = _stat(pid)
        if fields is None or fields[0] in ("Z", "X"):
            return None
        return cls(pid, int(fields[19]))

    @property
    def alive(self) -> bool:
        """Whether this same process still exists and is not a zombie."""
        return ProcessId.of(self.pid) == self

    def kill(self) -> None:
        """Send SIGKILL to this process, and never to one that has reused its PID."""
        try:
            handle = os.pidfd_open(self.pid)
        except ProcessLookupError:
            return
        try:
            if self.alive:
                with contextlib.suppress(ProcessLookupError):
                    signal.pidfd_send_signal(handle, signal.SIGKILL)
        finally:
            os.close(handle)

    def wait_gone(self, timeout_s: float) -> bool:
        """Wait until it exits. False if it still runs after ``timeout_s``."""
        end = time.monotonic() + timeout_s
        while self.alive:
            if time.monotonic() > end:
                return False
            time.sleep(0.01)
        return True


def parent_of(pid: int) -> int:
    """The process id of the parent; 0 when there is none."""
    fields = _stat(pid)
    return int(fields[1]) if fields else 0


def _stat(pid: int) -> list[str] | None:
    """The fields of ``/proc/PID/stat`` from the third (state) on: the second may contain blanks."""
    try:
        text = Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return None
    return text[text.rindex(")") + 2:].split()
