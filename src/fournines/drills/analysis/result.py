"""The result of a drill, as values for reports."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated

from pydantic import BeforeValidator, PlainSerializer

from fournines.drills.checkers.gaps import Gap, PathMeasure
from fournines.drills.checkers.jobs import JobRow
from fournines.drills.model.stored import Bound, Data, dump, objects_at, parse
from fournines.drills.model.verdict import Redundancy, Truth, Verdict, merge, word
from fournines.drills.observe.pacemaker_log import TakeoverStep
from fournines.findings import Finding

NEVER = "never"   # null means that there was no gap
RESULTS = FAULT, RETURN = "fault", "return"
_SecondsOrNever = Annotated[float, BeforeValidator(lambda value: math.inf if value == NEVER else value),
                            PlainSerializer(lambda value: NEVER if math.isinf(value) else value)]


@dataclass(frozen=True, slots=True)
class Row:
    """One client path in the result table.

    A gap's bounds are 0 without a gap, and infinite without an end.
    """

    path: str
    gap_lower_s: Bound
    gap_upper_s: Bound
    """With ``gap_lower_s``: the longest gap during the fault."""
    return_lower_s: Bound
    return_upper_s: Bound
    """With ``return_lower_s``: the longest gap that began after the undo."""
    resolution_s: Bound
    requests: int
    failed: int
    unknown: int
    slow: int
    acknowledged: int | None
    """None if the path writes nothing."""
    lost: int | None
    """None if it writes nothing, or if not everything was read back."""
    truth: Truth
    """Whether it met the target during the whole run."""
    predicted_lower_s: Bound | None = None
    predicted_upper_s: Bound | None = None
    """With ``predicted_lower_s``: the timers' prediction, or None."""
    first_success_s: _SecondsOrNever | None = None
    """From the fault to the first good response after its longest gap.

    None without a gap, and infinite if none came.
    """
    truths: tuple[Truth, ...] = ()
    """Whether it met the target, for each of ``RESULTS``. Empty if the run has only one result."""
    throttled: int = 0
    """The requests that got status 429. They are not among ``failed``."""

    def as_data(self) -> dict[str, object]:
        """Plain data, with a key for each of ``RESULTS``."""
        data = dump(self) | truths_as_data(self.truths)
        del data["truths"]
        return data


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one run."""

    drill: str
    target: str
    recover_within_s: float
    verdict: Verdict
    """The worst of ``verdicts``, and so of ``results``."""
    verdicts: tuple[Verdict, ...]
    rows: tuple[Row, ...]
    folder: Path
    """The run folder, with all evidence."""
    findings: tuple[Finding, ...] = ()
    """Warnings that do not affect the verdict, such as a gap that was longer than predicted."""
    redundancy: Redundancy | None = None
    """When all invariants held again. None for old runs."""
    steps: tuple[TakeoverStep, ...] = ()
    """The steps of Pacemaker's failover, if any."""
    happened: str = ""
    """The fault in words, such as ``ctl2 lost power``. Empty for old runs."""
    jobs: tuple[JobRow, ...] = ()
    """A row for each kind of job that ran."""
    left_out: Mapping[str, str] = field(default_factory=dict)
    """What the run could not measure, with the reason. It does not affect the verdict."""

    @property
    def results(self) -> dict[str, Verdict]:
        """See ``results_of``."""
        return results_of(self.verdicts)

    def as_data(self) -> dict[str, object]:
        """Plain data for ``verdict.json`` and ``--json``."""
        return {**dump(replace(self, rows=(), findings=())), "rows": [row.as_data() for row in self.rows],
                "findings": [finding.as_data() for finding in self.findings], **results_as_data(self.results)}


def results_of(verdicts: Sequence[Verdict]) -> dict[str, Verdict]:
    """Whether the cluster survived the fault, and whether the return disturbed it.

    Empty if there was no fault, or if an old version stored one verdict for both.
    """
    if not any(item.on_return for item in verdicts):
        return {}
    return {FAULT: merge(FAULT, (item for item in verdicts if not item.on_return)),
            RETURN: merge(RETURN, (item for item in verdicts if item.on_return))}


def results_as_data(results: Mapping[str, Verdict]) -> dict[str, object]:
    """A key for each of ``RESULTS``, with null if the run has only one verdict."""
    return {name: results[name].as_data() if results else None for name in RESULTS}


def truths_as_data(truths: Sequence[bool | None]) -> dict[str, str | None]:
    """The same for only their truths."""
    return dict.fromkeys(RESULTS) | dict(zip(RESULTS, map(word, truths), strict=False))


def result_from_data(data: Data, folder: Path) -> Result:
    """The inverse of ``Result.as_data``, for the run that is now in ``folder``. Raises like ``parse_key``."""
    rows = objects_at(data, "rows")
    for stored in rows:
        stored["truths"] = [stored[name] for name in RESULTS if stored.get(name)]
    return parse(Result, {**data, "rows": rows, "folder": str(folder)})


def row(measured: PathMeasure, acknowledged: int | None, lost: int | None, truth: bool | None) -> Row:
    """The table's row of one path."""
    gap_lower_s, gap_upper_s = _bounds(measured.gap)
    return_lower_s, return_upper_s = _bounds(measured.return_gap)
    return Row(measured.path, gap_lower_s, gap_upper_s, return_lower_s, return_upper_s, measured.resolution_s,
               measured.probes, measured.failed, measured.unknown, measured.slow, acknowledged, lost, truth,
               first_success_s=measured.first_success_s, throttled=measured.throttled)


def _bounds(gap: Gap | None) -> tuple[float, float]:
    return (0.0, 0.0) if gap is None else (gap.lower_s, gap.upper_s)
