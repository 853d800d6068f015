"""Write the HTML and JUnit reports of recorded drills."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from fournines.durable import write_output
from fournines.errors import FourninesError

if TYPE_CHECKING:
    from fournines.drills.run.series import Series
    from fournines.drills.store.reader import Recorded
    from fournines.drills.views.series_view import SeriesView


def write_report(run: Recorded, out: Path | None = None) -> Path:
    """Write the HTML report of one run, by default into its folder, and return its path."""
    from fournines.drills.store.writer import REPORT
    from fournines.drills.views.page import run_page
    from fournines.drills.views.run_view import run_view

    path = out or run.folder / REPORT
    write_text(path, run_page(run, run_view(run)))
    return path


def leave_series_report(series: Series) -> SeriesView:
    """Write the HTML reports of a series and of each of its runs, and the series' ``junit.xml``."""
    from fournines.drills.store.writer import JUNIT, REPORT
    from fournines.drills.views.junit import junit
    from fournines.drills.views.page import series_page
    from fournines.drills.views.series_view import recorded_runs, series_view

    recorded = recorded_runs(series)
    view = series_view(series, recorded)
    for run in recorded.values():
        write_report(run)
    write_text(series.folder / REPORT, series_page(view))
    write_text(series.folder / JUNIT, junit(view.runs, [series]))
    return view


def write_text(path: Path, text: str) -> None:
    """Write a report file atomically."""
    try:
        write_output(path, text.encode())
    except OSError as problem:
        raise FourninesError(f"{path} cannot be written: {problem.strerror}",
                             hint="choose a file in an existing, writable directory") from problem
