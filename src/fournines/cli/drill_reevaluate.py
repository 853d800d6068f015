"""``fournines drill judge``: re-evaluate recorded runs with this version's checkers."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.drill import leave_report
from fournines.cli.drill.shared import EXIT_CODES, tell
from fournines.cli.options import Json

if TYPE_CHECKING:
    from fournines.drills.analysis.result import Result


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command("judge")(drill_reevaluate)


def drill_reevaluate(
    runs: Annotated[list[Path], typer.Argument(
        metavar="RUN...", help="Run folders, of single runs or of series.")],
    write: Annotated[bool, typer.Option(
        "--write", help="Replace the stored verdicts and reports.")] = False,
    as_json: Json = False,
) -> int:
    """Re-evaluate recorded runs with this version's checkers, and print what changed.

    It needs no cluster, because the run folder has all the evidence. A check whose data an older version did
    not record is unknown. The exit codes are those of `drill run`, and the worst run counts.

    Examples: `fournines drill judge runs/TIME-power-off-vip-holder` · `fournines drill judge
    runs/* --write`
    """
    from fournines.drills.model.verdict import merge
    from fournines.drills.run.series import run_folders
    from fournines.drills.store.reader import read_result
    from fournines.drills.store.reevaluate import reevaluate
    from fournines.drills.views.reevaluation import Reevaluation, show_reevaluation

    found = [Reevaluation(read_result(path) if _has_verdict(path) else None, reevaluate(path))
             for path in _completed(list(run_folders(runs)))]
    if write:
        _replace([each.now for each in found])
    verdict = merge("judged again", [each.now.verdict for each in found])
    if as_json:
        print(json.dumps({"verdict": verdict.as_data(), "runs": [each.as_data() for each in found]},
                         indent=1))
    else:
        from fournines.console import screen

        for each in found:
            show_reevaluation(screen(), each)
    return EXIT_CODES[verdict.truth]


def _completed(paths: Sequence[Path]) -> Sequence[Path]:
    """The runs that completed. If none did, all of them, so that evaluation reports the reason."""
    from fournines.drills.store.writer import OBSERVED

    over = [path for path in paths if _has_verdict(path) or (path / OBSERVED).exists()]
    if over and len(over) < len(paths):
        others = ", ".join(path.name for path in paths if path not in over)
        tell(f"skipped, because they did not complete: {others}")
    return over or paths


def _has_verdict(path: Path) -> bool:
    from fournines.drills.store.writer import VERDICT

    return (path / VERDICT).exists()


def _replace(results: Sequence[Result]) -> None:
    """Write each run's verdict and report, and update its series."""
    from fournines.drills.run.series import is_series, read_series
    from fournines.drills.store.writer import VERDICT, RunFolder
    from fournines.operations.drill.reporting import leave_series_report

    of_series: dict[Path, list[Result]] = {}
    for result in results:
        RunFolder(result.folder).write(VERDICT, result.as_data())
        above = result.folder.resolve().parent
        if is_series(above):
            of_series.setdefault(above, []).append(result)
        else:
            leave_report(result.folder)
    for folder, its_own in of_series.items():
        series = read_series(folder).reevaluation(its_own)
        series.write()
        leave_series_report(series)
        tell(f"report: {folder / 'report.html'}")
