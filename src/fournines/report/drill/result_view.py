"""Prints drills and their results in the terminal."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from typing import TypeAlias

from rich.console import Console
from rich.measure import Measurement
from rich.table import Table
from rich.text import Text

from fournines.drills.analysis.result import Result, Row
from fournines.drills.catalog import plain_name
from fournines.drills.model.drill import Drill
from fournines.drills.model.settings import CONNECTION, TASKS
from fournines.drills.observe.pacemaker_log import shown
from fournines.drills.run.suites import SUITE_ALIASES, Suite
from fournines.report.cluster.tables import show_findings
from fournines.report.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line, seconds
from fournines.report.drill.formatting import late_gaps, served_again, served_and_whole

Cell: TypeAlias = str | Text
_PROMISE = {True: ("kept", GOOD), False: ("broken", BAD), None: ("unknown", DOUBTFUL)}
_COLUMNS = ("client path", "longest gap", "served again", "on return", "failed", "unknown", "slow",
            "acknowledged", "lost", "verdict")
_UNLIMITED = 1000   # columns
_BESIDE_THE_GAP = 2
_WITHOUT_A_ROW = (*TASKS, f"{CONNECTION} stays", "`")   # these checks are shown even if they pass


def show_drills(console: Console, drills: Iterable[Drill]) -> None:
    """The catalog."""
    for drill in drills:
        needs = ", ".join(sorted(drill.needs))
        name = plain_name(drill.name)
        also = f"; also {drill.name}" if name != drill.name else ""
        console.print(line((name, STRONG), f"  {drill.summary}"))
        console.print(line((f"    target {drill.fault.target.value}; needs {needs}{also}", QUIET)))


def show_no_fault(console: Console, drill: Drill) -> None:
    """The drill that has no target and needs nothing."""
    console.print(line((drill.name, STRONG), f"  {drill.summary}"))
    console.print(line(("    with --during COMMAND, or --watch TIME", QUIET)))


def show_roles(console: Console, roles: Mapping[str, str]) -> None:
    """The values of ``--on``. ``roles`` maps each to its meaning."""
    for word, meaning in {"NODE": "the node of that name", **roles}.items():
        console.print(line(("--on ", QUIET), (word, STRONG), f"  {meaning}"))


def show_suites(console: Console, suites: Iterable[Suite]) -> None:
    """The built-in suites."""
    aliases = {original: plain for plain, original in SUITE_ALIASES.items()}
    for suite in suites:
        drills = count(sum(item.times for item in suite.items), "drill")
        also = f"; also {suite.name}" if suite.name in aliases else ""
        console.print(line(("suite ", QUIET), (aliases.get(suite.name, suite.name), STRONG),
                           f"  {suite.summary} ({drills}{also})"))


def show_result(console: Console, result: Result) -> None:
    """The table, every check that did not pass, and the run folder."""
    console.print(line((result.drill, STRONG), f" on {result.target}; recovery target: "
                       f"{seconds(result.recover_within_s)}"))
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    predicts = any(row.predicted_upper_s is not None for row in result.rows)
    for column in _with(_COLUMNS, "predicted", predicts):
        table.add_column(column, overflow="fold")
    for row in result.rows:
        table.add_row(*_with(_cells(row), _predicted(row), predicts))
    if Measurement.get(console, console.options.update_width(_UNLIMITED), table).maximum > console.width:
        table.padding = (0, 1, 0, 0)
    console.print(table)
    if late := late_gaps(result.rows):
        console.print(line((late, QUIET)))
    if result.steps:
        _show_steps(console, result)
    if result.redundancy is not None:
        console.print(line((served_and_whole(result), STRONG)))
    for verdict in result.verdicts:
        if verdict.truth is not True or verdict.question.startswith(_WITHOUT_A_ROW):
            word, style = _PROMISE[verdict.truth]
            console.print(line((f"{word}: ", style), f"{verdict.question}: {verdict.because}"))
    show_findings(console, result.findings)
    word, style = _PROMISE[result.verdict.truth]
    console.print(line("verdict: ", (word, style)))
    console.print(f"run folder: {result.folder}")


def _show_steps(console: Console, result: Result) -> None:
    """Pacemaker's steps, in the order of their end."""
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    for column in ("after the fault", "node", "began", "ended", "took"):
        table.add_column(column)
    for cells in shown(result.steps):
        table.add_row(*cells)
    console.print(table)


def _cells(row: Row) -> tuple[Cell, ...]:
    word, style = _PROMISE[row.truth]
    acknowledged = "-" if row.acknowledged is None else str(row.acknowledged)
    lost = "-" if row.lost is None else str(row.lost)
    return (row.path, _gap(row.gap_upper_s), served_again(row), _gap(row.return_upper_s), str(row.failed),
            str(row.unknown), str(row.slow), acknowledged,
            Text(lost, style=BAD if row.lost else ""), Text(word, style=style))


def _with(cells: tuple[Cell, ...], predicted: Cell, predicts: bool) -> tuple[Cell, ...]:
    return (*cells[:_BESIDE_THE_GAP], predicted, *cells[_BESIDE_THE_GAP:]) if predicts else cells


def _predicted(row: Row) -> str:
    """The bounds that the timers predict for this path."""
    if row.predicted_upper_s is None:
        return "-"
    return f"{f'{row.predicted_lower_s:.2f} to ' if row.predicted_lower_s else 'up to '}" \
           f"{seconds(row.predicted_upper_s)}"


def _gap(upper_s: float) -> str:
    """The upper bound of a gap."""
    if math.isinf(upper_s):
        return "no end seen"
    return seconds(upper_s) if upper_s else "none"
