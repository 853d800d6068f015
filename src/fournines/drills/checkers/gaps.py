"""Measures how long a client path was not served.

A probe is good if it was acknowledged within ``slow_s`` of being due. A gap is a run of probes that were not
good. A few good ones do not end it, because a path that fails every third request is not served.

A gap's lower bound is the time between when its first and its last probe were due. Its upper bound runs from
the end of the last good probe before it to the first end of a good probe after it.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise

from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.verdict import Verdict

LEAST_BASELINE = 5          # probes needed before the fault
STEADY_SHARE = 0.95         # the share of those that must be good
SERVED_AGAIN = 7            # consecutive good probes end a gap; one bad backend of three leaves 2 or 3
UNASKED_PERIODS = 3.0       # a client that sends nothing for this long has ended or hangs


@dataclass(frozen=True, slots=True)
class Gap:
    """A period in which a path was not served."""

    start_s: float
    """When its first probe was due."""
    until_s: float
    """When its last probe ended. Infinite if one never did."""
    lower_s: float
    upper_s: float
    """Infinite if there was no good probe before or after it."""
    probes: int
    served_again_s: float = math.inf
    """When the first good probe after it ended."""


@dataclass(frozen=True, slots=True)
class PathMeasure:
    """The measurements of one path. The counts cover the fault and the recovery."""

    path: str
    probes: int
    gap: Gap | None
    """The longest gap during the fault, if any."""
    return_gap: Gap | None
    """The longest gap that began after the undo, if any."""
    resolution_s: float
    """A shorter gap cannot be told from noise."""
    failed: int
    unknown: int
    slow: int
    """Probes that were acknowledged late."""
    steady_before: bool
    slow_s: float
    first_success_s: float | None = None
    """From the fault to the first good response after ``gap``."""
    others: tuple[Gap, ...] = ()
    """The shorter gaps."""
    asked_to_the_end: bool = True
    """Whether the client sent probes until the run ended."""

    @property
    def gaps(self) -> tuple[Gap, ...]:
        """All gaps of the fault and the recovery."""
        return (*(gap for gap in (self.gap, self.return_gap) if gap is not None), *self.others)


def good(operation: Operation, slow_s: float) -> bool:
    """Acknowledged, and in time."""
    latency_s = operation.latency_s
    return operation.outcome is Outcome.OK and latency_s is not None and latency_s <= slow_s


def gaps(operations: Sequence[Operation], slow_s: float) -> tuple[Gap, ...]:
    """Every gap of one path, in order. ``operations`` need not be sorted."""
    found: list[Gap] = []
    runs = _runs(operations, slow_s)
    for number, (served, run) in enumerate(runs):
        if not served:
            before = runs[number - 1][1] if number else ()
            after = runs[number + 1][1] if number + 1 < len(runs) else ()
            found.append(_gap(before, [item for item in run if not good(item, slow_s)], after))
    return tuple(found)


def _runs(operations: Sequence[Operation], slow_s: float) -> list[tuple[bool, list[Operation]]]:
    """Alternating runs of served and unserved probes. A few good probes between bad ones are unserved."""
    ordered = sorted(operations, key=lambda item: item.intended_s)
    runs = [(served, list(run)) for served, run in groupby(ordered, lambda item: good(item, slow_s))]
    found: list[tuple[bool, list[Operation]]] = []
    for number, (served, run) in enumerate(runs):
        between = 0 < number < len(runs) - 1
        steadily = served and not (between and len(run) < SERVED_AGAIN)
        if found and found[-1][0] == steadily:
            found[-1][1].extend(run)
        else:
            found.append((steadily, run))
    return found


def _gap(before: Sequence[Operation], bad: Sequence[Operation], after: Sequence[Operation]) -> Gap:
    """``before`` and ``after`` are the good probes up to the neighbouring gaps."""
    lower_s = bad[-1].intended_s - bad[0].intended_s
    upper_s = served_again_s = math.inf
    if after:
        served_again_s = min(item.done_s for item in after if item.done_s is not None)
    if before and after:
        upper_s = max(lower_s, served_again_s - (before[-1].done_s or before[-1].intended_s))
    until_s = max(math.inf if item.done_s is None else item.done_s for item in bad)
    return Gap(bad[0].intended_s, until_s, lower_s, upper_s, len(bad), served_again_s)


def of_fault(found: Iterable[Gap], timeline: Timeline) -> tuple[Gap, ...]:
    """The gaps that began before the undo and did not end before the fault.

    That includes requests in flight at the injection.
    """
    return tuple(gap for gap in found
                 if gap.until_s >= timeline.injected_s and gap.start_s < timeline.healed_s)


def of_return(found: Iterable[Gap], timeline: Timeline) -> tuple[Gap, ...]:
    """The gaps that began after the undo."""
    return tuple(gap for gap in found if gap.start_s in timeline.healing)


def measure(operations: Sequence[Operation], timeline: Timeline, slow_s: float) -> PathMeasure:
    """Measure one path.

    The baseline is the probes that should have ended before the fault. The counts are of the probes that had
    not ended by then.
    """
    found = gaps(operations, slow_s)
    baseline = [item for item in operations
                if timeline.began_s <= item.intended_s < timeline.injected_s - slow_s]
    later = [item for item in operations if item.intended_s < timeline.ended_s
             and (item.done_s is None or item.done_s >= timeline.injected_s)]
    broken, healing = of_fault(found, timeline), of_return(found, timeline)
    gap, back = _longest(broken), _longest(healing)
    return PathMeasure(
        first_success_s=None if gap is None else max(0.0, gap.served_again_s - timeline.injected_s),
        path=operations[0].path if operations else "", probes=len(later), slow_s=slow_s,
        gap=gap, return_gap=back,
        others=tuple(each for each in dict.fromkeys((*broken, *healing)) if each not in (gap, back)),
        asked_to_the_end=_asked_to_the_end(operations, timeline),
        resolution_s=_period_s(operations) + _worst_s(baseline, slow_s),
        failed=sum(item.outcome is Outcome.FAIL for item in later),
        unknown=sum(item.outcome is Outcome.UNKNOWN for item in later),
        slow=sum(item.outcome is Outcome.OK and not good(item, slow_s) for item in later),
        steady_before=_steady(baseline, slow_s))


def _longest(found: Sequence[Gap]) -> Gap | None:
    return max(found, key=lambda gap: (gap.lower_s, gap.upper_s), default=None)


def _asked_to_the_end(operations: Sequence[Operation], timeline: Timeline) -> bool:
    steps = sorted(_steps_s(operations))
    return bool(steps) and (max(item.intended_s for item in operations)
                            >= timeline.ended_s - UNASKED_PERIODS * steps[len(steps) // 2])


def _period_s(operations: Sequence[Operation]) -> float:
    return max(_steps_s(operations), default=math.inf)


def _steps_s(operations: Sequence[Operation]) -> list[float]:
    """The intervals between the probes."""
    return [later - earlier for earlier, later in pairwise(sorted(item.intended_s for item in operations))]


def _worst_s(baseline: Sequence[Operation], slow_s: float) -> float:
    return max((item.latency_s or slow_s for item in baseline if good(item, slow_s)), default=0.0)


def _steady(baseline: Sequence[Operation], slow_s: float) -> bool:
    were_good = [good(item, slow_s) for item in sorted(baseline, key=lambda item: item.intended_s)]
    return (len(were_good) >= LEAST_BASELINE and were_good[-1]
            and sum(were_good) >= STEADY_SHARE * len(were_good))


def recovered_within(measured: PathMeasure, limit_s: float, blocked_until_s: float = -math.inf) -> Verdict:
    """Whether no gap was longer than ``limit_s``.

    Time before ``blocked_until_s`` does not count, because until then the cluster must not serve.
    """
    of = " of the undo" if math.isfinite(blocked_until_s) else ""
    question = f"{measured.path} recovers within {limit_s:g} s{of}"
    if doubt := _doubt(measured):
        return Verdict(question, None, doubt)
    seen = measured.gaps
    if not seen:
        return Verdict(question, True, f"no gap, at a resolution of {measured.resolution_s:.2f} s")
    may_last_s = {gap: limit_s + max(0.0, blocked_until_s - gap.start_s) for gap in seen}
    worst = max(seen, key=lambda gap: (gap.lower_s - may_last_s[gap], gap.upper_s))
    if worst.lower_s > may_last_s[worst]:
        return Verdict(question, False, f"a gap of {_span(worst)}")
    widest = max(seen, key=lambda gap: gap.upper_s - may_last_s[gap])
    if widest.upper_s > may_last_s[widest]:
        return Verdict(question, None, f"a gap of {_span(widest)}: the target lies between these bounds")
    return Verdict(question, True, f"the longest gap was {_span(max(seen, key=lambda gap: gap.upper_s))}")


def recovered_by_itself(measured: PathMeasure) -> Verdict:
    """Whether every gap ended without an operator, however long it was."""
    question = f"{measured.path} is served again by itself"
    if doubt := _doubt(measured):
        return Verdict(question, None, doubt)
    seen = measured.gaps
    if endless := next((gap for gap in seen if math.isinf(gap.upper_s)), None):
        return Verdict(question, False, f"a gap of {_span(endless)}")
    widest = max(seen, key=lambda gap: gap.upper_s, default=None)
    return Verdict(question, True, f"the longest gap was {_span(widest)}" if widest else "there was no gap")


def _doubt(measured: PathMeasure) -> str:
    """Why the measurement is inconclusive. Empty if it is not."""
    if not measured.steady_before:
        return "it was not serving steadily before the fault"
    if not measured.probes:
        return "no request was sent after the fault"
    return "" if measured.asked_to_the_end else "the client stopped before the run ended"


def _span(gap: Gap) -> str:
    upper = "without an end" if math.isinf(gap.upper_s) else f"at most {gap.upper_s:.2f} s"
    return f"at least {gap.lower_s:.2f} s and {upper}"
