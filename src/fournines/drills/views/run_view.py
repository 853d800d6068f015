"""The values that a run's report shows. Words and markup are in the template."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace

from fournines.cluster.timers import Row as TimerRow
from fournines.cluster.timers import explain
from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from fournines.drills.analysis.predicted_gap import Agreement, PredictedGap, agreement
from fournines.drills.analysis.prediction import Derivation, derivation_of, predicted_for
from fournines.drills.analysis.result import Row, results_as_data, results_of
from fournines.drills.checkers.gaps import Gap, gaps, of_fault, of_return
from fournines.drills.checkers.jobs import JobRow
from fournines.drills.model.operation import Outcome
from fournines.drills.model.outside import Mark
from fournines.drills.model.schedule import Injection
from fournines.drills.model.settings import in_time_s
from fournines.drills.model.verdict import Redundancy, Verdict
from fournines.drills.observe.host_cpu import OVERLOADED
from fournines.drills.observe.pacemaker_log import TakeoverStep
from fournines.drills.store.reader import Recorded
from fournines.drills.views.budget import Cost
from fournines.drills.views.role_history import Singleton, singletons
from fournines.drills.views.untested import Untested, untested
from fournines.findings import Finding


@dataclass(frozen=True, slots=True)
class Prediction:
    """The predicted gap of a path."""

    lower_s: float
    upper_s: float
    waits: str
    """The terms of the upper bound, in words."""
    agreement: Agreement
    """How the measured gap compares."""


@dataclass(frozen=True, slots=True)
class PathGap:
    """One gap."""

    start_s: float
    """Seconds from the fault."""
    lower_s: float
    upper_s: float
    requests: int
    on_return: bool
    """Whether it began after the undo."""


@dataclass(frozen=True, slots=True)
class PathView:
    """One client path."""

    row: Row
    """The stored result. The other fields are computed from the history."""
    prediction: Prediction | None
    gaps: tuple[PathGap, ...]
    cost: Cost
    errors: Mapping[str, int]

    @property
    def longest(self) -> tuple[float, float]:
        """The bounds of its longest gap, during the fault or after it."""
        return max((self.row.gap_upper_s, self.row.gap_lower_s),
                   (self.row.return_upper_s, self.row.return_lower_s))[::-1]

    def as_data(self) -> dict[str, object]:
        """Plain data, which may still contain infinities."""
        return {**asdict(self), "row": self.row.as_data(),
                "cost": {**asdict(self.cost), "share_of_a_year": self.cost.share,
                         "times_a_year": self.cost.times_a_year}}


@dataclass(frozen=True, slots=True)
class Moments:
    """The phases of the run, in seconds from the fault."""

    began_s: float
    healed_s: float
    ended_s: float
    healthy_s: float | None
    """When the cluster was healthy again. None if it was not."""


@dataclass(frozen=True, slots=True)
class RunView:
    """Everything in a run's report."""

    name: str
    drill: str
    summary: str
    injections: tuple[Injection, ...]
    """The injections, in seconds from the first."""
    target: str
    address: str
    cluster: str
    nodes: tuple[str, ...]
    slow_s: float
    recover_within_s: float
    verdict: Verdict
    verdicts: tuple[Verdict, ...]
    moments: Moments
    paths: tuple[PathView, ...]
    singletons: tuple[Singleton, ...]
    timers: tuple[TimerRow, ...]
    """With their formulas, unless ``no_derivation`` gives a reason against that."""
    no_derivation: str
    untested: Untested
    notes: tuple[str, ...]
    redundancy: Redundancy | None = None
    steps: tuple[TakeoverStep, ...] = ()
    """The steps of Pacemaker's failover, if any."""
    findings: tuple[Finding, ...] = ()
    """Warnings that do not affect the verdict."""
    jobs: tuple[JobRow, ...] = ()
    outside: bool = False
    """Whether the run had only a tenant's credentials."""
    left_out: Mapping[str, str] = field(default_factory=dict)
    marks: tuple[Mark, ...] = ()
    """In seconds from the end of the baseline."""

    @property
    def results(self) -> dict[str, Verdict]:
        """Of the fault and of the return. Empty if the run has only one verdict."""
        return results_of(self.verdicts)

    @property
    def truths(self) -> tuple[bool | None, ...]:
        """Those of ``results``."""
        return tuple(verdict.truth for verdict in self.results.values())

    @property
    def hit(self) -> tuple[str, ...]:
        """The nodes that got a fault."""
        return tuple(dict.fromkeys(injection.target for injection in self.injections))

    @property
    def overloaded(self) -> bool:
        """Whether the lab host had no idle CPU during a gap that was too long."""
        return any(finding.summary == OVERLOADED for finding in self.findings)

    @property
    def worst(self) -> PathView | None:
        """The path with the longest gap. None if there was no gap."""
        found = max(self.paths, key=lambda path: path.longest[::-1], default=None)
        return found if found is not None and found.longest[1] else None

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``, with null for a gap without an end."""
        plain = {**asdict(self), "verdict": self.verdict.as_data(), **results_as_data(self.results),
                 "verdicts": [item.as_data() for item in self.verdicts],
                 "paths": [path.as_data() for path in self.paths],
                 "findings": [finding.as_data() for finding in self.findings]}
        return {key: without_infinity(value) for key, value in plain.items()}


def run_view(run: Recorded) -> RunView:
    """The view of one run."""
    derivation = derivation_of(run.spec)
    predicted = predicted_for(run.spec)
    zero_s = run.timeline.injected_s
    whole = any(item.question == HEALTHY_AGAIN and item.truth is True for item in run.result.verdicts)
    ended_s = run.timeline.ended_s - zero_s
    healthy_s = run.result.redundancy.upper_s if run.result.redundancy else ended_s   # clients run longer
    return RunView(
        name=run.name, drill=run.result.drill, summary=run.spec.summary,
        injections=tuple(replace(injection, injected_s=injection.injected_s - zero_s,
                                 undone_s=injection.undone_s - zero_s)
                         for injection in run.injections),
        target=run.result.target, address=run.spec.address, cluster=run.spec.cluster.name,
        nodes=tuple(node.name for node in run.spec.cluster.nodes), slow_s=run.spec.slow_s,
        recover_within_s=run.result.recover_within_s, verdict=run.result.verdict,
        verdicts=run.result.verdicts,
        moments=Moments(run.timeline.began_s - zero_s, run.timeline.healed_s - zero_s, ended_s,
                        healthy_s if whole else None),
        paths=tuple(_path(run, row, predicted.get(row.path)) for row in run.result.rows),
        singletons=singletons(run),
        timers=_timers(run, derivation), no_derivation=derivation.because,
        untested=untested(run, derivation.predicted), notes=run.notes, redundancy=run.result.redundancy,
        steps=run.result.steps, findings=run.result.findings, jobs=run.result.jobs,
        outside=bool(run.spec.outside), left_out=run.result.left_out,
        marks=tuple(replace(mark, at_s=mark.at_s - zero_s) for mark in run.marks))


def _path(run: Recorded, row: Row, predicted: PredictedGap | None) -> PathView:
    operations = run.history.of(row.path)
    found = gaps(operations, in_time_s(row.path, run.spec.slow_s), run.timeline)
    broken, healing = of_fault(found, run.timeline), of_return(found, run.timeline)
    of_the_fault = set(broken)
    shown_gaps = tuple(_gap(gap, run, on_return=gap not in of_the_fault)
                       for gap in dict.fromkeys((*broken, *healing)))
    later = [item for item in operations if item.intended_s < run.timeline.ended_s
             and (item.done_s is None or item.done_s >= run.timeline.injected_s)]
    return PathView(
        row, None if predicted is None else _prediction(row, predicted, run.spec.slow_s), shown_gaps,
        Cost(sum(gap.lower_s for gap in shown_gaps), sum(gap.upper_s for gap in shown_gaps)),
        dict(Counter(item.error or item.outcome.value for item in later
                     if item.outcome is not Outcome.OK).most_common()))


def _gap(gap: Gap, run: Recorded, *, on_return: bool) -> PathGap:
    return PathGap(gap.start_s - run.timeline.injected_s, gap.lower_s, gap.upper_s, gap.probes, on_return)


def _prediction(row: Row, predicted: PredictedGap, slow_s: float) -> Prediction:
    return Prediction(predicted.lower_s, predicted.upper_s, predicted.longest,
                      agreement(row, predicted, slow_s))


def _timers(run: Recorded, derivation: Derivation) -> tuple[TimerRow, ...]:
    if derivation.timers is not None:
        return explain(derivation.timers)
    return tuple(TimerRow(name, value, "", "", "", name in run.spec.cluster.overrides)
                 for name, value in run.spec.timers.items())


def without_infinity(value: object) -> object:
    """JSON has no infinity."""
    match value:
        case float():
            return None if math.isinf(value) else value
        case dict():
            return {key: without_infinity(item) for key, item in value.items()}
        case list() | tuple():
            return [without_infinity(item) for item in value]
        case _:
            return value
