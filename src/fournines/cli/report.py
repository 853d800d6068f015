"""``fournines report``: drill results as HTML, JSON or JUnit XML, a comparison, or expected downtime."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.options import Json
from fournines.operations.drill.reporting import leave_series_report, write_report, write_text

if TYPE_CHECKING:
    from fournines.drills.views.run_view import RunView


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(report)


def report(
    runs: Annotated[list[Path], typer.Argument(metavar="RUN...",
                                               help="Run or series folders, usually in `runs`.")],
    out: Annotated[Path | None, typer.Option("--out", metavar="FILE", dir_okay=False,
                                             help="The HTML file. Default: RUN/report.html.")] = None,
    junit: Annotated[Path | None, typer.Option(
        "--junit", metavar="FILE", dir_okay=False,
        help="Also write JUnit XML, a test case per verdict. False is a failure, unknown an error.")] = None,
    availability: Annotated[bool, typer.Option(
        "--availability", help="Print each service's expected downtime a year, and its causes.")] = False,
    cluster: Annotated[Path | None, typer.Option(
        "--cluster", metavar="FILE",
        help="With `--availability`: take the topology and the failure rates from this cluster file. "
             "Default: the cluster that the runs recorded.")] = None,
    as_json: Json = False,
) -> int:
    """Write the HTML report of a drill run or series, or compare several runs.

    One run or series: writes a self-contained `report.html` into its folder, and for a series into each run's
    folder too. Several runs: prints a comparison, and writes it as HTML with `--out`.
    With `--json`, only the files named by `--out` and `--junit` are written.

    `--availability` writes no file. It combines the runs' gaps with the cut sets of `audit --spof` and with
    failure and repair rates. A gap that no run measured is reported as unknown.

    Examples: `fournines report runs/TIME-power-off-vip-holder` ·
    `fournines report runs/one runs/two --out comparison.html` · `fournines report --availability runs/*`
    """
    if availability:
        if out is not None or junit is not None:
            raise typer.BadParameter("it writes no file; leave out --out and --junit, or redirect --json",
                                     param_hint="--availability")
        return _availability(runs, cluster, as_json)
    if cluster is not None:
        raise typer.BadParameter("it applies only with --availability", param_hint="--cluster")
    from fournines.drills.run.series import is_series
    from fournines.drills.store.reader import read_run
    from fournines.drills.views.junit import junit as as_junit
    from fournines.drills.views.run_view import run_view

    if len(runs) == 1 and is_series(runs[0]):
        return _series(runs[0], out, junit, as_json)
    recorded = [read_run(path) for path in runs]
    views = [run_view(run) for run in recorded]
    if junit is not None:
        write_text(junit, as_junit(views))
    if len(recorded) > 1:
        _compare(views, out, as_json)
        return 0
    written = None if as_json and out is None else write_report(recorded[0], out)
    print(json.dumps(views[0].as_data(), indent=1) if as_json else written)
    return 0


def _availability(runs: Sequence[Path], cluster: Path | None, as_json: bool) -> int:
    from fournines.console import screen
    from fournines.operations.drill.availability import availability
    from fournines.report.availability.view import show_estimate

    estimate = availability(runs, cluster)
    if as_json:
        print(json.dumps(estimate.as_data(), indent=1))
    else:
        show_estimate(screen(), estimate)
    return 0


def _series(folder: Path, out: Path | None, junit: Path | None, as_json: bool) -> int:
    from fournines.drills.run.series import read_series
    from fournines.drills.views.junit import junit as as_junit
    from fournines.drills.views.page import series_page
    from fournines.drills.views.series_view import recorded_runs, series_view

    series = read_series(folder)
    view = series_view(series, recorded_runs(series))
    if junit is not None:
        write_text(junit, as_junit(view.runs, [series]))
    if as_json:
        if out is not None:
            write_text(out, series_page(view))
        print(json.dumps(view.as_data(), indent=1))
        return 0
    if out is not None:
        write_text(out, series_page(view))
        print(out)
        return 0
    leave_series_report(series)
    print(folder / "report.html")
    return 0


def _compare(views: Sequence[RunView], out: Path | None, as_json: bool) -> None:
    from fournines.drills.views.comparison import compare

    comparison = compare(views)
    if out is not None:
        from fournines.drills.views.page import comparison_page

        write_text(out, comparison_page(comparison))
    if as_json:
        print(json.dumps(comparison.as_data(), indent=1))
        return
    from fournines.console import screen
    from fournines.drills.views.comparison_view import show_comparison

    show_comparison(screen(), comparison)
    if out is not None:
        print(out)
