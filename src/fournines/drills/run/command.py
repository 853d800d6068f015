"""Runs the user's ``--during`` command while the fault is present."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from asyncio.subprocess import DEVNULL

LIMIT_S = 1800.0
GRACE_S = 5.0
_STDERR = 2


async def run_command(command: str, limit_s: float | None = LIMIT_S) -> int:
    """Its exit status, negative if a signal ended it. Its output goes to stderr, so that ``--json`` works.

    It is terminated after ``limit_s``, and when the drill is interrupted.
    """
    process = await asyncio.create_subprocess_shell(command, stdin=DEVNULL, stdout=_STDERR,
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
