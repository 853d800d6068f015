"""The summary of a series, on the screen and as a page."""

from __future__ import annotations

from dataclasses import replace
from io import StringIO
from pathlib import Path

from markupsafe import escape
from rich.console import Console

from fournines.drills.observe.host_cpu import OVERLOADED
from fournines.drills.run.series import Attempt, Series
from fournines.drills.store.reader import Recorded, read_run
from fournines.drills.views.page import run_page, series_page
from fournines.drills.views.run_view import run_view
from fournines.drills.views.series_view import SeriesView, series_view, show_series
from fournines.findings import Finding, Severity
from report.recorded_runs import BROKEN, kept_run


def view_of(*runs: Recorded) -> SeriesView:
    numbered = dict(enumerate(runs, 1))
    attempts = tuple(Attempt(number, run.result.drill, "", 0, run.result.target, run.result.verdict.truth,
                             run.result.verdict.because, run.name) for number, run in numbered.items())
    return series_view(Series("suite x", Path("runs/x"), len(runs), attempts), numbered)


def lines_of(view: SeriesView) -> list[str]:
    out = StringIO()
    show_series(Console(file=out, markup=False, highlight=False, width=400, color_system=None), view)
    return [" ".join(line.split()) for line in out.getvalue().splitlines()]


def overloaded_run() -> Recorded:
    run = read_run(BROKEN)
    busy = Finding(Severity.WARNING, OVERLOADED)
    return replace(run, result=replace(run.result, drill="another", findings=(busy,)))


def test_drills_that_ran_once_take_a_line_each_and_one_for_a_reason() -> None:
    view = view_of(kept_run(), overloaded_run())
    _head, first, second, reason, writes, verdict = lines_of(view)
    assert first.startswith("1 power-off-vip-holder ctl1 kept")
    assert second.startswith("2 another")
    assert reason.startswith("broken: 2. another: AMQP publish recovers within 5 s: a gap of at least 5.20 s")
    assert reason.endswith(f"; meanwhile {OVERLOADED}")
    rows = (*kept_run().result.rows, *read_run(BROKEN).result.rows)
    acknowledged = sum(row.acknowledged or 0 for row in rows)
    assert writes == f"Of {acknowledged} acknowledged writes, none was lost."
    assert writes in series_page(view)
    assert verdict == "suite x: kept 1, broken 1, unknown 0; verdict: broken"


def test_a_drill_that_ran_twice_has_its_figures() -> None:
    lines = lines_of(view_of(kept_run(), read_run(BROKEN)))
    assert "client path median p95 worst failed unknown lost" in lines
    assert OVERLOADED not in " ".join(lines)


def test_html_and_json_report_a_saturated_host() -> None:
    busy, plain = overloaded_run(), read_run(BROKEN)
    view = view_of(plain, busy)
    assert [item.as_data()["overloaded"] for item in view.attempts] == [False, True]
    assert series_page(view).count(escape(OVERLOADED)) == 1
    headers = [run_page(run, run_view(run)).partition("</header>")[0] for run in (plain, busy)]
    assert [escape(OVERLOADED) in header for header in headers] == [False, True]
