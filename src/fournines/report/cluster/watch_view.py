"""The view of ``status --watch``."""

from __future__ import annotations

import time
from collections.abc import Iterable

from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from fournines.console import BAD, QUIET, line
from fournines.report.cluster.poll import Poll
from fournines.report.cluster.tables import show_status


def show_polls(console: Console, polls: Iterable[Poll]) -> None:
    """On a terminal, redraw the latest status with its age. Elsewhere, print one after another."""
    if not console.is_terminal or console.is_dumb_terminal:
        for poll in polls:
            console.print(poll.at)
            _show_poll(console, poll)
            console.print()
        return
    latest: tuple[Poll, Text] | None = None

    def frame() -> Group:
        if latest is None:
            return Group(line(("polling; Ctrl-C to quit", QUIET)))
        poll, body = latest
        age_s = max(0.0, time.time() - poll.ended_s)
        return Group(line((f"{poll.at}, {age_s:.0f} s ago; Ctrl-C to quit", QUIET)), body)

    with Live(console=console, get_renderable=frame, refresh_per_second=2):
        for poll in polls:
            # The live console would add the previous frame to what is captured.
            draft = Console(markup=False, highlight=False, force_terminal=True, width=console.width)
            with draft.capture() as captured:
                _show_poll(draft, poll)
            latest = poll, Text.from_ansi(captured.get().rstrip("\n"))


def _show_poll(console: Console, poll: Poll) -> None:
    if poll.status is None:
        console.print(line(("the poll failed: ", BAD), poll.error))
    else:
        show_status(console, poll.status)
