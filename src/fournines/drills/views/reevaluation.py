"""The differences between a run's stored verdict and its re-evaluation."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass

from rich.console import Console

from fournines.console import BAD, DOUBTFUL, GOOD, STRONG, line
from fournines.drills.analysis.result import Result, Row
from fournines.drills.model.verdict import word
from fournines.drills.views.formatting import ANSWER, TARGET_VERDICT, bounds
from fournines.findings import Finding

_STYLES = {True: GOOD, False: BAD, None: DOUBTFUL}
_UNASKED, _UNNOTICED = "not checked", "not reported"


@dataclass(frozen=True, slots=True)
class Change:
    """One result that differs."""

    what: str
    then: str
    now: str
    because: str = ""
    """The reason for the new result, if there is one."""


@dataclass(frozen=True, slots=True)
class Reevaluation:
    """A run's stored result and its new one."""

    then: Result | None
    """None if the run had no verdict."""
    now: Result

    @property
    def changes(self) -> tuple[Change, ...]:
        """The changed verdicts, gaps and warnings."""
        if self.then is None:
            return ()
        return (*_of_verdicts(self.then, self.now), *_of_gaps(self.then.rows, self.now.rows),
                *_of_findings(self.then.findings, self.now.findings))

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"then": None if self.then is None else word(self.then.verdict.truth),
                "changes": [asdict(change) for change in self.changes], "now": self.now.as_data()}


def _of_verdicts(then: Result, now: Result) -> Iterator[Change]:
    """A new check that passes is no change."""
    before = {verdict.question: verdict for verdict in then.verdicts}
    after = {verdict.question: verdict for verdict in now.verdicts}
    for question, verdict in after.items():
        was = before.get(question)
        if verdict.truth is not (True if was is None else was.truth):
            yield Change(question, _UNASKED if was is None else ANSWER[was.truth], ANSWER[verdict.truth],
                         verdict.because)
    for question in before.keys() - after.keys():
        yield Change(question, ANSWER[before[question].truth], _UNASKED)


def _of_gaps(then: Sequence[Row], now: Sequence[Row]) -> Iterator[Change]:
    before = {row.path: row for row in then}
    for row in now:
        was = before.get(row.path, row)
        for what, gap, gap_then in (
                ("longest gap", bounds(row.gap_lower_s, row.gap_upper_s),
                 bounds(was.gap_lower_s, was.gap_upper_s)),
                ("longest gap on return", bounds(row.return_lower_s, row.return_upper_s),
                 bounds(was.return_lower_s, was.return_upper_s))):
            if gap != gap_then:
                yield Change(f"{row.path}, {what}", gap_then, gap)


def _of_findings(then: Sequence[Finding], now: Sequence[Finding]) -> Iterator[Change]:
    known = {(finding.where, finding.summary) for finding in then}
    for finding in now:
        if (finding.where, finding.summary) not in known:
            yield Change(f"{finding.where}: {finding.summary}", _UNNOTICED, finding.severity.value,
                         finding.detail)


def show_reevaluation(console: Console, found: Reevaluation) -> None:
    """The old and the new verdict, then the differences."""
    truth = found.now.verdict.truth
    was = "no verdict" if found.then is None else TARGET_VERDICT[found.then.verdict.truth]
    console.print(line((found.now.folder.resolve().name, STRONG), f": was {was}, is ",
                       (TARGET_VERDICT[truth], _STYLES[truth])))
    if truth is not True and found.now.results:
        console.print("  " + "; ".join(f"{name}: {TARGET_VERDICT[each.truth]}"
                                       for name, each in found.now.results.items()))
    for change in found.changes:
        because = f": {change.because}" if change.because else ""
        console.print(f"  {change.what}: was {change.then}, is {change.now}{because}")
