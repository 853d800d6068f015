"""The summary of a series, as values and in the terminal."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from rich.console import Console
from rich.table import Table
from rich.text import Text

from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, line
from fournines.drills.analysis.result import Row, truths_as_data
from fournines.drills.model.stored import dump
from fournines.drills.model.verdict import Verdict, word
from fournines.drills.observe.host_cpu import OVERLOADED
from fournines.drills.run.series import Attempt, Series
from fournines.drills.store.reader import Recorded, read_run
from fournines.drills.store.writer import REPORT
from fournines.drills.views.comparison import Comparison, compare
from fournines.drills.views.comparison_view import show_comparison
from fournines.drills.views.formatting import TARGET_VERDICT, at_most, lost, outcome, tallies
from fournines.drills.views.run_view import RunView, run_view, without_infinity

_STYLES = {True: GOOD, False: BAD, None: DOUBTFUL}


@dataclass(frozen=True, slots=True)
class AttemptView:
    """One drill of the series."""

    attempt: Attempt
    path: str = ""
    """The path with the longest gap. Empty if there was no gap."""
    longest_s: float = 0.0
    """The upper bound of that gap."""
    lost: int | None = None
    """None if nothing is known about writes."""
    page: str = ""
    """The run's report, relative to the series' folder."""
    redundant_s: float | None = None
    """From the fault to full redundancy. None if unknown."""
    overloaded: bool = False
    """See ``RunView``."""
    truths: tuple[bool | None, ...] = ()
    """Likewise."""

    def as_data(self) -> dict[str, object]:
        """Plain data; null where a gap has no end."""
        return {**dump(self.attempt), "longest_gap_path": self.path, "lost": self.lost,
                **truths_as_data(self.truths),
                "redundant_s": without_infinity(self.redundant_s), "overloaded": self.overloaded,
                "longest_gap_s": None if math.isinf(self.longest_s) else self.longest_s, "page": self.page}


@dataclass(frozen=True, slots=True)
class SeriesView:
    """Everything in a series' report."""

    series: Series
    attempts: tuple[AttemptView, ...]
    comparison: Comparison
    runs: tuple[RunView, ...]
    """The runs that have a verdict."""

    @property
    def verdict(self) -> Verdict:
        return self.series.verdict

    @property
    def rows(self) -> tuple[Row, ...]:
        """The rows of all runs."""
        return tuple(path.row for run in self.runs for path in run.paths)

    def kept(self, truth: bool | None) -> int:
        """The number of drills with this verdict."""
        return sum(item.attempt.truth is truth for item in self.attempts)

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"title": self.series.title, "folder": str(self.series.folder), "asked": self.series.asked,
                "done": len(self.attempts), "stopped": self.series.stopped,
                "interrupted": self.series.interrupted, "verdict": self.verdict.as_data(),
                "kept": {word(truth): self.kept(truth) for truth in (True, False, None)},
                "attempts": [item.as_data() for item in self.attempts], **self.comparison.as_data()}


def recorded_runs(series: Series) -> dict[int, Recorded]:
    """Each run with a verdict, by its number. Raises ``DrillError`` if one cannot be read."""
    return {item.number: read_run(series.folder / item.folder) for item in series.attempts if item.folder}


def series_view(series: Series, recorded: Mapping[int, Recorded]) -> SeriesView:
    """``recorded`` has the runs by number."""
    views = {number: run_view(run) for number, run in recorded.items()}
    without: dict[str, list[str]] = {}
    for item in series.attempts:
        if item.number not in views:
            without.setdefault(item.drill, []).append(item.because)
    return SeriesView(series, tuple(_attempt(item, views.get(item.number)) for item in series.attempts),
                      compare(tuple(views.values()), without), tuple(views.values()))


def _attempt(item: Attempt, view: RunView | None) -> AttemptView:
    if view is None:
        return AttemptView(item)
    worst = view.worst
    known = [path.row.lost for path in view.paths if path.row.lost is not None]
    return AttemptView(item, worst.row.path if worst else "", worst.longest[1] if worst else 0.0,
                       sum(known) if known else None, f"{item.folder}/{REPORT}",
                       view.redundancy.upper_s if view.redundancy else None, view.overloaded, view.truths)


def show_series(console: Console, view: SeriesView) -> None:
    """Statistics for the drills that ran more than once.

    Then a row for each run, the reasons for those that did not pass, and the verdict.
    """
    show_comparison(console, Comparison(tuple(group for group in view.comparison.groups if group.count > 1)))
    console.print(_table(view.attempts))
    for item in view.attempts:
        attempt = item.attempt
        if attempt.truth is not True:
            console.print(line((f"{TARGET_VERDICT[attempt.truth]}: ", _STYLES[attempt.truth]),
                               f"{attempt.number}. {attempt.drill}: {attempt.because}",
                               (f"; meanwhile {OVERLOADED}" if item.overloaded else "", QUIET)))
    if view.runs:
        console.print(lost(view.rows))
    if view.series.stopped:
        console.print(line(("stopped: ", BAD), f"after {len(view.attempts)} of {view.series.asked} drills: "
                           f"{view.series.stopped}"))
    for tally in tallies([item.truths for item in view.attempts]):
        console.print(tally)
    truth = view.verdict.truth
    counts = ", ".join(f"{TARGET_VERDICT[each]} {view.kept(each)}" for each in (True, False, None))
    console.print(line((view.series.title, STRONG), f": {counts}; verdict: ",
                       (TARGET_VERDICT[truth], _STYLES[truth])))


def _table(attempts: Sequence[AttemptView]) -> Table:
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    for column in ("", "drill", "target", "verdict", "longest gap", "of", "healthy after", "lost"):
        table.add_column(column, overflow="fold")
    for item in attempts:
        attempt = item.attempt
        seen = at_most(item.longest_s) if item.page else "no result"
        table.add_row(str(attempt.number), attempt.drill, attempt.target or "-",
                      Text(outcome(attempt.truth, item.truths), style=_STYLES[attempt.truth]), seen,
                      item.path, "-" if item.redundant_s is None else at_most(item.redundant_s),
                      "-" if item.lost is None else Text(str(item.lost), style=BAD if item.lost else ""))
    return table
