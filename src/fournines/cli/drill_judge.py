"""``fournines drill judge``: recorded runs held against the checkers of this version."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.drill import EXIT_CODES, leave_report, tell
from fournines.cli.options import Json

if TYPE_CHECKING:
    from fournines.drills.analysis.result import Result


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(judge)


def judge(
    runs: Annotated[list[Path], typer.Argument(
        metavar="RUN...", help="Folders that drills have left in `runs`, of single runs or of series.")],
    write: Annotated[bool, typer.Option(
        "--write", help="Replace the verdicts and the pages in the folders by those of now.")] = False,
    as_json: Json = False,
) -> int:
    """Judge runs that are over again, by the checkers of this version, and say what is another answer now.

    Nothing is broken and no machine is asked: all that a verdict rests on is in the run's folder. A run of a
    version that did not keep all of it is judged by what it has, and the rest is unknown. Exit codes as of
    `drill run`; of several runs the worst counts.

    Examples: `fournines drill judge runs/20261126T232230Z-power-off-vip-holder` ·
    `fournines drill judge runs/* --write`
    """
    from fournines.drills.model.verdict import merge
    from fournines.drills.store.reader import read_result
    from fournines.drills.store.reevaluate import judged
    from fournines.report.drill.reevaluation import JudgedAgain, show_judged_again

    found = [JudgedAgain(read_result(path) if _has_verdict(path) else None, judged(path))
             for path in _worth_it(list(_each(runs)))]
    if write:
        _replace([each.now for each in found])
    verdict = merge("judged again", [each.now.verdict for each in found])
    if as_json:
        print(json.dumps({"verdict": verdict.as_data(), "runs": [each.as_data() for each in found]},
                         indent=1))
    else:
        from fournines.report.console import screen

        for each in found:
            show_judged_again(screen(), each)
    return EXIT_CODES[verdict.truth]


def _each(paths: Sequence[Path]) -> Iterator[Path]:
    """The folders of runs, and of a series those of its runs."""
    from fournines.drills.run.series import is_series, read_series

    for path in paths:
        if is_series(path):
            yield from (path / item.folder for item in read_series(path).attempts if item.folder)
        else:
            yield path


def _worth_it(paths: Sequence[Path]) -> Sequence[Path]:
    """Those that came to their end. Where none did, all: each says why it cannot be judged."""
    from fournines.drills.store.writer import OBSERVED

    over = [path for path in paths if _has_verdict(path) or (path / OBSERVED).exists()]
    if over and len(over) < len(paths):
        others = ", ".join(path.name for path in paths if path not in over)
        tell(f"passed over, for they came to no end: {others}")
    return over or paths


def _has_verdict(path: Path) -> bool:
    from fournines.drills.store.writer import VERDICT

    return (path / VERDICT).exists()


def _replace(results: Sequence[Result]) -> None:
    """Verdict and page in each folder, and what the series says that a run is of."""
    from fournines.api.reporting import leave_series_report
    from fournines.drills.run.series import is_series, read_series
    from fournines.drills.store.writer import VERDICT, RunFolder

    of_series: dict[Path, list[Result]] = {}
    for result in results:
        RunFolder(result.folder).write(VERDICT, result.as_data())
        above = result.folder.resolve().parent
        if is_series(above):
            of_series.setdefault(above, []).append(result)
        else:
            leave_report(result.folder)
    for folder, its_own in of_series.items():
        series = read_series(folder).judged_again(its_own)
        series.write()
        leave_series_report(series)
        tell(f"report: {folder / 'report.html'}")
