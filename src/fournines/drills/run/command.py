"""Runs the user's ``--during`` command while the fault is present, or while the clients only watch."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import time
from asyncio.subprocess import DEVNULL
from collections.abc import Callable
from pathlib import Path

from fournines.drills.model.drill import Drill

LIMIT_S = 1800.0
GRACE_S = 5.0
FOLLOW_S = 0.2
_STDERR = 2


def describe(drill: Drill) -> str:
    """What a drill without a fault does instead of an injection."""
    return f"run {drill.during}" if drill.during else "watch"


async def watch(drill: Drill, tell: Callable[[str], None], log: Path | None = None, *,
                has_end: bool = True) -> int | None:
    """Run the drill's command, if any, and wait until its time is over. Returns the command's exit status.

    With ``log``, the output goes to that file and from there to ``tell``. A pipe would kill the command if
    the drill were killed.
    """
    began_s, status = time.monotonic(), None
    if not drill.during:
        tell(f"watching the clients {f'for {drill.observe_s:g} s' if has_end else 'until Ctrl-C'}")
    else:
        tell(f"running: {drill.during}")
        status = await (_run_logged(drill.during, log, tell) if log else run_command(drill.during, None))
    await asyncio.sleep(began_s + drill.observe_s - time.monotonic())
    return status


async def _run_logged(command: str, log: Path, tell: Callable[[str], None]) -> int:
    """Only the owner may read the file, because a command may print secrets."""
    with (open(log, "wb", opener=lambda path, flags: os.open(path, flags, 0o600)) as output,  # noqa: ASYNC230
          open(log, errors="replace") as written):  # noqa: ASYNC230
        running, rest = asyncio.create_task(run_command(command, None, output.fileno())), ""
        try:
            while not running.done():
                await asyncio.wait([running], timeout=FOLLOW_S)
                lines, _, rest = (rest + written.read()).rpartition("\n")
                if lines:
                    tell(lines)
        finally:
            running.cancel()
            await asyncio.wait([running])
        if rest:
            tell(rest)
        return running.result()


async def run_command(command: str, limit_s: float | None = LIMIT_S, output: int = _STDERR) -> int:
    """Its exit status, negative if a signal ended it. Its output goes to stderr, so that ``--json`` works.

    It is terminated after ``limit_s``, and when the drill is interrupted.
    """
    process = await asyncio.create_subprocess_shell(command, stdin=DEVNULL, stdout=output, stderr=output,
                                                    start_new_session=True)
    try:
        await _wait(process, limit_s)
    finally:
        for number in (signal.SIGTERM, signal.SIGKILL):
            if process.returncode is None:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, number)
                await _wait(process, GRACE_S)
    return await process.wait()


async def _wait(process: asyncio.subprocess.Process, timeout_s: float | None) -> None:
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            await process.wait()
