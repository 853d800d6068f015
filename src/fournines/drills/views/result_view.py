"""Prints drills and their results in the terminal."""

from __future__ import annotations

import math
import re
import textwrap
from collections.abc import Iterable, Mapping, Sequence
from typing import TypeAlias

from rich.console import Console
from rich.measure import Measurement
from rich.table import Table
from rich.text import Text

from fournines.cluster.timers.timer import shown as shown_duration
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line, seconds
from fournines.drills.analysis.result import FAULT, RETURN, Result, Row
from fournines.drills.catalog import plain_name
from fournines.drills.checkers.jobs import JobRow
from fournines.drills.model.drill import Drill
from fournines.drills.model.outside import OBSERVE
from fournines.drills.model.verdict import Topic, Verdict
from fournines.drills.observe.pacemaker_log import shown
from fournines.drills.run.suites import Suite
from fournines.drills.views.formatting import settled
from fournines.drills.views.summary import summary
from fournines.findings import Finding

Cell: TypeAlias = str | Text
_TARGET_VERDICT = {True: ("kept", GOOD), False: ("broken", BAD), None: ("unknown", DOUBTFUL)}
_WIDTH = 80   # columns
_UNLIMITED = 1000
_MOST_REASONS = 4   # of each result
_NO_BREAK = "\N{NO-BREAK SPACE}"
_WITHOUT_A_ROW = (Topic.TENANT, Topic.COMMAND, Topic.JOBS)   # shown even if they pass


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
    for suite in suites:
        drills = count(sum(item.times for item in suite.items), "drill")
        console.print(line(("suite ", QUIET), (suite.name, STRONG), f"  {suite.summary} ({drills})"))


def show_result(console: Console, result: Result) -> None:
    """One sentence, each path's gaps, and the results with their reasons. The report has the details."""
    width = min(console.width, _WIDTH)
    console.print(line((_wrapped(summary(result), width), STRONG)), end="\n\n")
    table = _paths(result)
    if Measurement.get(console, console.options.update_width(_UNLIMITED), table).maximum > width:
        table.padding = (0, 1, 0, 0)
    console.print(table, width=width)
    if result.jobs:
        console.print()
        console.print(_jobs(result.jobs), width=width)
    if result.steps:
        console.print()
        _show_steps(console, result)
    console.print()
    remarks = {FAULT: f"the recovery target is {shown_duration(result.recover_within_s)}",
               RETURN: _healthy_again(result)}
    for name, verdict in (result.results or {"verdict": result.verdict}).items():
        word, style = _TARGET_VERDICT[verdict.truth]
        remark = remarks.get(name, remarks[FAULT])
        console.print(line((f"{name}: ", STRONG), (word, style), (f" ({remark})" if remark else "", QUIET)))
        for reason in _reasons([item for item in result.verdicts if item.on_return is (name == RETURN)]):
            console.print(_wrapped(reason, width, "  "))
    for what, where in _warnings(result.findings).items():
        console.print(line((_wrapped(f"{what}: {'; '.join(where)}" if where else what, width), DOUBTFUL)))
    if result.left_out:
        console.print(line((_wrapped(f"left out: {'; '.join(result.left_out)}", width), QUIET)))
    console.print(f"run folder: {result.folder}", soft_wrap=True)


def _wrapped(text: str, width: int, indent: str = "") -> str:
    """A number stays on one line with its unit."""
    lines = textwrap.fill(re.sub(r"(?<=\d) (?=(s|ms|min)\b)", _NO_BREAK, text), width, initial_indent=indent,
                          subsequent_indent=2 * indent, break_on_hyphens=False)
    return lines.replace(_NO_BREAK, " ")


def _healthy_again(result: Result) -> str:
    if result.redundancy is None or math.isinf(result.redundancy.after_undo_s):
        return ""
    return f"healthy again {seconds(result.redundancy.after_undo_s)} after the undo"


def _reasons(verdicts: Sequence[Verdict]) -> list[str]:
    """The checks that did not pass, failures first. Then the passed ones that the table does not show."""
    missed = [f"{_TARGET_VERDICT[truth][0]}: {item.question}: {item.because}"
              for truth in (False, None) for item in verdicts if item.truth is truth]
    if len(missed) > _MOST_REASONS:
        missed[_MOST_REASONS - 1:] = [f"the report has {len(missed) - _MOST_REASONS + 1} more"]
    return [*missed, *(f"kept: {item.question}" for item in verdicts
                       if item.truth and item.topic in _WITHOUT_A_ROW)]


def _warnings(findings: Sequence[Finding]) -> dict[str, list[str]]:
    """Each kind once, with its paths."""
    found: dict[str, list[str]] = {}
    for finding in findings:
        found.setdefault(f"{finding.severity}: {finding.summary}", []).extend(
            filter(None, [str(finding.where)]))
    return found


def _show_steps(console: Console, result: Result) -> None:
    """Pacemaker's steps, in the order of their end."""
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    for column in ("after the fault", "node", "began", "ended", "took"):
        table.add_column(column)
    for cells in shown(result.steps):
        table.add_row(*cells)
    console.print(table)


def _paths(result: Result) -> Table:
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0), pad_edge=False)
    gaps = ("longest gap", FAULT, "on return", RETURN) if result.results else \
        ("longest gap", "afterwards" if result.drill == OBSERVE else "on return", "verdict")
    for column in ("client path", *gaps, "failed", "lost"):
        table.add_column(column, overflow="fold")
    for row in result.rows:
        table.add_row(*_cells(row))
    return table


def _jobs(rows: Sequence[JobRow]) -> Table:
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0), pad_edge=False)
    for column in ("job", "ran", "succeeded", "failed", "stuck", "interrupted", "settled after"):
        table.add_column(column, overflow="fold")
    for row in rows:
        table.add_row(row.kind, str(row.jobs), str(row.succeeded),
                      Text(str(row.failed), style=DOUBTFUL if row.failed else ""),
                      Text(str(row.stuck), style=BAD if row.stuck else ""), str(row.interrupted),
                      settled(row))
    return table


def _cells(row: Row) -> tuple[Cell, ...]:
    """A request with an unknown outcome counts as failed here."""
    *of_fault, last = (Text(*_TARGET_VERDICT[truth]) for truth in row.truths or (row.truth,))
    lost = "-" if row.acknowledged is None else "?" if row.lost is None else str(row.lost)
    return (row.path, _gap(row.gap_upper_s), *of_fault, _gap(row.return_upper_s), last,
            str(row.failed + row.unknown), Text(lost, style=BAD if row.lost else ""))


def _gap(upper_s: float) -> str:
    """The upper bound of a gap."""
    if math.isinf(upper_s):
        return "no end seen"
    return seconds(upper_s) if upper_s else "none"
