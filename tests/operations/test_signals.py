"""Signals during an apply."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

WORK = """
import asyncio, pathlib, sys
from fournines.operations import signals

async def work():
    with signals.stop_on_signals() as stop:
        print("begun", flush=True)
        try:
            await asyncio.wait_for(stop.wait(), float(sys.argv[2]))
        except TimeoutError:
            pass
        await asyncio.sleep(0.5)   # a running command is waited for
        pathlib.Path(sys.argv[1]).write_text("told to stop" if stop.is_set() else "went on")

signals.run(work(), "")
"""


DEFAULT = ("env", "--default-signal=HUP")   # the tests themselves may run under nohup
IGNORING = ("env", "--ignore-signal=HUP")   # as nohup does, which would take the output away, too


@pytest.mark.parametrize(("before", "patience_s", "end"), [(DEFAULT, 20.0, "told to stop"),
                                                           (IGNORING, 1.0, "went on")])
def test_a_closed_terminal_stops_gracefully(tmp_path: Path, before: tuple[str, ...],
                                                         patience_s: float, end: str) -> None:
    """The kernel sends SIGHUP to the session leader, and a shell sends it again to its jobs."""
    ended = tmp_path / "ended"
    keyboard, screen = os.openpty()
    process = subprocess.Popen(
        ["setsid", "--ctty", *before, sys.executable, "-c", WORK, ended, str(patience_s)],
        stdin=screen, stdout=screen, stderr=screen)
    os.close(screen)
    seen = b""
    while not seen.endswith(b"\n"):
        seen += os.read(keyboard, 1000)
    os.close(keyboard)
    process.send_signal(signal.SIGHUP)
    process.wait(20)
    assert ended.read_text() == end
