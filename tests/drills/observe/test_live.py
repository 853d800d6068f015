"""The live state of the client paths, and its table."""

from __future__ import annotations

import io

from rich.console import Console

from fournines.drills.observe.live import LiveState
from fournines.drills.views.live_view import live_view


def test_it_tells_each_outage_once_and_ignores_late_news() -> None:
    told: list[str] = []
    live = LiveState(told.append)
    for outcome, due_s, done_s in (("ok", 0.0, 0.1), ("fail", 2.0, 2.1), ("ok", 4.0, 5.5), ("ok", 8.0, 8.1),
                                   ("unknown", 6.0, 11.0)):
        live.hear({"event": outcome, "path": "Nova list", "t_intended": due_s, "t_done": done_s,
                   "error": "" if outcome == "ok" else "status 503"})
    assert told == ["Nova list is not served: status 503", "Nova list is served again after about 6 s"]
    screen = Console(file=io.StringIO(), record=True)
    screen.print(live_view(live, ""))
    assert screen.export_text().splitlines()[1].split() == [
        "Nova", "list", "5", "3", "6", "s", "served", "in", "0.10", "s"]


def test_a_mark_without_a_label_gets_a_number() -> None:
    live = LiveState()
    assert [live.mark(label).label for label in ("cable out", " ")] == ["cable out", "mark 2"]
