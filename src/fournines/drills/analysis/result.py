"""The result of a drill, as values for reports."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from fournines.drills.checkers.gaps import Gap, PathMeasure
from fournines.drills.checkers.jobs import JobRow
from fournines.drills.model.json_fields import Data, items, number, object_, objects
from fournines.drills.model.redundancy import Redundancy, redundancy_from_data
from fournines.drills.model.verdict import Verdict, merge, truth_of, word
from fournines.drills.model.verdict import from_data as verdict_from_data
from fournines.drills.observe.host_cpu import OVERLOADED
from fournines.drills.observe.pacemaker_log import TakeoverStep, step_from_data
from fournines.findings import Finding, Severity, finding_from_data

NEVER = "never"   # null means that there was no gap
RESULTS = FAULT, RETURN = "fault", "return"
_OLD_QUESTIONS = {
    "the cluster becomes whole again": "the cluster becomes healthy again",
    "no pooled connection is deaf": "no pooled connection hangs",
    "never two stations answer for": "never two MAC addresses answer ARP for",
    "image is there, once and whole": "image is stored once and intact",
    "no money is made or lost": "account balances match the ledger",
    "verify says what is wrong meanwhile": "verify reports the fault",
    "is served before the fault is taken away": "is served before the undo",
    "nothing else broke on the way": "nothing else failed"}
_OLD_OVERLOADED = "the lab's computer had no processor to spare"


@dataclass(frozen=True, slots=True)
class Row:
    """One client path in the result table.

    A gap's bounds are 0 without a gap, and infinite without an end.
    """

    path: str
    gap_lower_s: float
    gap_upper_s: float
    """With ``gap_lower_s``: the longest gap during the fault."""
    return_lower_s: float
    return_upper_s: float
    """With ``return_lower_s``: the longest gap that began after the undo."""
    resolution_s: float
    requests: int
    failed: int
    unknown: int
    slow: int
    acknowledged: int | None
    """None if the path writes nothing."""
    lost: int | None
    """None if it writes nothing, or if not everything was read back."""
    truth: bool | None
    """Whether it met the target during the whole run."""
    predicted_lower_s: float | None = None
    predicted_upper_s: float | None = None
    """With ``predicted_lower_s``: the timers' prediction, or None."""
    first_success_s: float | None = None
    """From the fault to the first good response after its longest gap.

    None without a gap, and infinite if none came.
    """
    truths: tuple[bool | None, ...] = ()
    """Whether it met the target, for each of ``RESULTS``. Empty if the run has only one result."""
    throttled: int = 0
    """The requests that got status 429. They are not among ``failed``."""

    def as_data(self) -> dict[str, object]:
        """Plain data; JSON has no infinity, so a gap without an end has null as its upper bound."""
        plain = {name: None if isinstance(value, float) and math.isinf(value) else value
                 for name, value in asdict(self).items() if name != "truths"}
        if self.first_success_s is not None and math.isinf(self.first_success_s):
            plain["first_success_s"] = NEVER
        return {**plain, "truth": word(self.truth), **truths_as_data(self.truths)}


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
        return {"drill": self.drill, "target": self.target, "recover_within_s": self.recover_within_s,
                "verdict": self.verdict.as_data(), "verdicts": [item.as_data() for item in self.verdicts],
                "rows": [row.as_data() for row in self.rows], "folder": str(self.folder),
                "findings": [finding.as_data() for finding in self.findings],
                "steps": [step.as_data() for step in self.steps],
                "redundancy": None if self.redundancy is None else self.redundancy.as_data(),
                "happened": self.happened, "jobs": [asdict(row) for row in self.jobs],
                "left_out": dict(self.left_out), **results_as_data(self.results)}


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
    """The inverse of ``Result.as_data``, for the run that is now in ``folder``.

    Raises KeyError, TypeError or ValueError for other data.
    """
    return Result(
        str(data["drill"]), str(data["target"]), number(data, "recover_within_s"),
        verdict_from_data(object_(data, "verdict")),
        tuple(_reworded(verdict_from_data(item)) for item in objects(data, "verdicts")),
        tuple(_row_from_data(item) for item in objects(data, "rows")), folder,
        _findings(data),
        redundancy_from_data(object_(data, "redundancy")) if data.get("redundancy") else None,
        tuple(map(step_from_data, objects(data, "steps"))) if "steps" in data else (),
        str(data.get("happened", "")),
        tuple(map(_job_row_from_data, objects(data, "jobs"))) if "jobs" in data else (),
        {what: str(why) for what, why in object_(data, "left_out").items()} if "left_out" in data else {})


def _job_row_from_data(data: Data) -> JobRow:
    jobs, interrupted, succeeded, failed, stuck = (
        int(number(data, key)) for key in ("jobs", "interrupted", "succeeded", "failed", "stuck"))
    return JobRow(str(data["kind"]), jobs, interrupted, succeeded, failed, stuck,
                  _seconds(data, "settled_after_s"), _seconds(data, "median_s"))


def _reworded(verdict: Verdict) -> Verdict:
    """With today's name of the check, so that an old run can be compared with its re-evaluation."""
    question = verdict.question
    for old, new in _OLD_QUESTIONS.items():
        question = question.replace(old, new)
    return replace(verdict, question=question)


def _findings(data: Data) -> tuple[Finding, ...]:
    """Old runs have ``remarks``, or nothing."""
    if "findings" in data:
        found = map(finding_from_data, objects(data, "findings"))
        return tuple(replace(item, summary=OVERLOADED) if item.summary == _OLD_OVERLOADED else item
                     for item in found)
    remarks = items(data, "remarks") if "remarks" in data else []
    return tuple(Finding(Severity.WARNING, str(text)) for text in remarks)


def _row_from_data(data: Data) -> Row:
    return Row(
        str(data["path"]), _bound(data, "gap_lower_s"), _bound(data, "gap_upper_s"),
        _bound(data, "return_lower_s"), _bound(data, "return_upper_s"), _bound(data, "resolution_s"),
        int(number(data, "requests")), int(number(data, "failed")), int(number(data, "unknown")),
        int(number(data, "slow")), _counted(data, "acknowledged"), _counted(data, "lost"),
        truth_of(data["truth"]), _seconds(data, "predicted_lower_s"), _seconds(data, "predicted_upper_s"),
        math.inf if data.get("first_success_s") == NEVER else _seconds(data, "first_success_s"),
        tuple(truth_of(data[name]) for name in RESULTS if data.get(name)),
        int(number(data, "throttled")) if "throttled" in data else 0)


def _bound(data: Data, key: str) -> float:
    return math.inf if data[key] is None else number(data, key)


def _seconds(data: Data, key: str) -> float | None:
    """None if the key is null or missing."""
    return None if data.get(key) is None else number(data, key)


def _counted(data: Data, key: str) -> int | None:
    return None if data[key] is None else int(number(data, key))


def row(measured: PathMeasure, acknowledged: int | None, lost: int | None, truth: bool | None) -> Row:
    """The table's row of one path."""
    gap_lower_s, gap_upper_s = _bounds(measured.gap)
    return_lower_s, return_upper_s = _bounds(measured.return_gap)
    return Row(measured.path, gap_lower_s, gap_upper_s, return_lower_s, return_upper_s, measured.resolution_s,
               measured.probes, measured.failed, measured.unknown, measured.slow, acknowledged, lost, truth,
               first_success_s=measured.first_success_s, throttled=measured.throttled)


def _bounds(gap: Gap | None) -> tuple[float, float]:
    return (0.0, 0.0) if gap is None else (gap.lower_s, gap.upper_s)
