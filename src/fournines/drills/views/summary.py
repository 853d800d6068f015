"""The opening sentence of a run's result: what happened, how long clients waited, and what was lost."""

from __future__ import annotations

import math
from collections.abc import Sequence

from fournines.cluster.timers.timer import shown
from fournines.console import count
from fournines.drills.analysis.result import FAULT, Result, Row
from fournines.drills.checkers.jobs import JobRow
from fournines.drills.model.verdict import Topic, worst


def summary(result: Result) -> str:
    """It is about the fault and not the return, unless the run has one verdict for both."""
    happened = result.happened or f"{result.drill} ran on {result.target}"
    served, served_truth = _served(result)
    written, written_truth = _written(result.rows)
    truth = result.results.get(FAULT, result.verdict).truth
    jobs_truth = worst(verdict.truth for verdict in result.verdicts
                       if verdict.topic is Topic.JOBS and not verdict.on_return)
    told_truth = worst((served_truth, written_truth, jobs_truth is not False))
    others = "" if truth or truth is told_truth else \
        " Another check is unknown." if truth is None else " Another check failed."
    return f"{happened}. {served}{written}.{_jobs(result.jobs)}{others}"


def _jobs(rows: Sequence[JobRow]) -> str:
    if not rows:
        return ""
    ran, failed = sum(row.jobs for row in rows), sum(row.failed for row in rows)
    stuck = sum(row.stuck for row in rows)
    return f" Of {count(ran, 'job')}, {failed or 'none'} failed and {stuck or 'none'} got stuck."


def _served(result: Result) -> tuple[str, bool | None]:
    if not result.rows:
        return "No client path was measured", None
    target = shown(result.recover_within_s)
    if broken := [row for row in result.rows if _truth(row) is False]:
        row = max(broken, key=lambda each: _gap(each)[0])
        lower_s, upper_s = _gap(row)
        if math.isinf(upper_s):
            return f"The path {row.path} was not served again", False
        gap = f"a gap of at least {math.floor(round(10 * lower_s, 6)) / 10:g} s"
        if len(broken) > 1:
            return f"{_paths(broken)} missed the target of {target}, the worst with {gap}", False
        return f"The path {row.path} missed the target of {target} with {gap}", False
    if unknown := [row for row in result.rows if _truth(row) is None]:
        return f"It is unknown whether {_paths(unknown)} met the target of {target}", None
    longest_s = max(_gap(row)[1] for row in result.rows)
    if not longest_s:
        return "No client saw a gap", True
    return f"Every service was back within {math.ceil(round(10 * longest_s, 6)) / 10:g} s", True


def _truth(row: Row) -> bool | None:
    return row.truths[0] if row.truths else row.truth


def _gap(row: Row) -> tuple[float, float]:
    """The bounds of the gap that ``_truth`` is about."""
    during = (row.gap_lower_s, row.gap_upper_s)
    return during if row.truths else max(during, (row.return_lower_s, row.return_upper_s))


def _paths(rows: Sequence[Row]) -> str:
    return f"the path {rows[0].path}" if len(rows) == 1 else f"{len(rows)} paths"


def _written(rows: Sequence[Row]) -> tuple[str, bool | None]:
    writing = [row for row in rows if row.acknowledged]
    if not writing:
        return "", True
    writes = f"{sum(row.acknowledged or 0 for row in writing):,} acknowledged writes"
    if lost := sum(row.lost or 0 for row in writing):
        return f", and {lost:,} of {writes} {'was' if lost == 1 else 'were'} lost", False
    if any(row.lost is None for row in writing):
        return f", and not all of {writes} could be read back", None
    return f", and none of {writes} was lost", True
