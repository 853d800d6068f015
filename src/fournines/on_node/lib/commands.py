"""Run a command, and collect its output. Secrets go into ``stdin``, because messages quote the arguments."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping

from fournines.on_node.lib.errors import Refused

Word = str | os.PathLike[str]
TIMEOUT_S = 60.0
_QUOTED_CHARACTERS = 1500


class TimedOut(Refused):
    """The command was killed."""


def attempt(*argv: Word, stdin: str = "", timeout_s: float | None = TIMEOUT_S, user: str | None = None,
            env: Mapping[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    """The outcome, with any exit status. Raises TimedOut, or OSError if it cannot start.

    Without ``timeout_s``, the request or unit that runs this program limits the time."""
    try:
        return subprocess.run(argv, input=stdin, capture_output=True, encoding="utf-8", errors="replace",
                              timeout=timeout_s, user=user, group=user, env=env, check=False)
    except subprocess.TimeoutExpired:
        raise TimedOut(f"{_line(argv)}: timed out after {timeout_s:g} s") from None


def run(*argv: Word, stdin: str = "", timeout_s: float | None = TIMEOUT_S, user: str | None = None,
        env: Mapping[str, str] | None = None, check: bool = True) -> str:
    """The output. A failed command raises Refused with its message, or without ``check`` has no output."""
    done = attempt(*argv, stdin=stdin, timeout_s=timeout_s, user=user, env=env)
    if not done.returncode:
        return done.stdout
    if check:
        raise Refused(f"{_line(argv)}: {message_of(done)}")
    return ""


def message_of(done: subprocess.CompletedProcess[str]) -> str:
    """The end of what a failed command has said."""
    said = done.stderr.strip() or done.stdout.strip()
    return said[-_QUOTED_CHARACTERS:] or f"exit status {done.returncode}"


def _line(argv: tuple[Word, ...]) -> str:
    return " ".join(map(str, argv))
