"""Measures how long a client path was not served.

A probe is good if it was acknowledged within ``slow_s`` of being due. A gap is a run of probes that were not
good, and it ends once the path has been served for ``SERVED_S``. That is a time and not a number of probes,
so the probe rate changes only how far apart a gap's bounds are. Failures that keep recurring are one gap
however far apart the probes are, because a path that fails every third request is not served.

A gap's lower bound is the time between when its first and its last probe were due. Its upper bound runs from
the end of the last good probe before it to the first end of a good probe after it, but a gap that the fault
began is no older than the fault, or than a request that was in flight then. Good probes that are too few to
show whether the path was served for ``SERVED_S`` end the lower bound, but not the upper one.

A throttled probe shows nothing: it is no part of a gap, and it bounds none.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.schedule import Timeline, Window
from fournines.drills.model.verdict import Verdict

LEAST_BASELINE = 5          # probes needed before the fault
STEADY_SHARE = 0.95         # the share of those that must be good
SERVED_S = 1.0              # of good responses end a gap
RECURRING = 3               # runs of bad probes make a pattern; two may be unrelated
SERVED_AGAIN = 7            # consecutive probes without an error end a pattern of errors
IN_TIME_AGAIN = 4           # good ones end a pattern of delays; one slow backend of three leaves 2 or 3
ROUNDING_S = 1e-6           # of the due times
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
    parts: tuple[Window, ...] = ()
    """Its certain periods, if the path may have been served between them. The longest is ``lower_s``."""
    on_return: bool = False
    """Whether it began after the undo."""

    @property
    def certain(self) -> tuple[Window, ...]:
        """The periods in which the path certainly was not served."""
        return self.parts or (Window(self.start_s, self.start_s + self.lower_s),)


@dataclass(frozen=True, slots=True)
class Unseen:
    """A period between two good probes in which some were throttled, so that it may hide a gap."""

    start_s: float
    end_s: float
    on_return: bool
    """Whether its first throttled probe was due after the undo."""
    is_open: bool = False
    """Whether the run's end, and no good probe, ends it."""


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
    throttled: int = 0
    """Probes that a rate limit refused. They do not count as failed."""
    throttled_before: bool = False
    """Whether any of the baseline's probes was."""
    unseen: tuple[Unseen, ...] = ()

    @property
    def gaps(self) -> tuple[Gap, ...]:
        """All gaps of the fault and the recovery."""
        return (*(gap for gap in (self.gap, self.return_gap) if gap is not None), *self.others)

    def during_fault(self) -> PathMeasure:
        """With only the gaps that began before the undo, each up to its end."""
        return replace(self, return_gap=None, others=tuple(gap for gap in self.others if not gap.on_return),
                       unseen=tuple(period for period in self.unseen if not period.on_return))

    def after_undo(self) -> PathMeasure:
        """With only the gaps that began after the undo."""
        return replace(self, gap=None, others=tuple(gap for gap in self.others if gap.on_return),
                       unseen=tuple(period for period in self.unseen if period.on_return))


@dataclass(slots=True)
class _Failures:
    """The bad probes of one gap. ``first`` and ``last`` are positions among the path's probes."""

    first: int
    last: int
    parts: list[list[Operation]]
    """The path may have been served between two parts."""


def good(operation: Operation, slow_s: float) -> bool:
    """Acknowledged, and in time."""
    latency_s = operation.latency_s
    return operation.outcome is Outcome.OK and latency_s is not None and latency_s <= slow_s


def gaps(operations: Sequence[Operation], slow_s: float, timeline: Timeline | None = None) -> tuple[Gap, ...]:
    """Every gap of one path, in order. ``operations`` need not be sorted.

    With ``timeline``, a gap of the fault that has ended is not continued by one that the return causes.
    """
    ordered = sorted(operations, key=lambda item: item.intended_s)
    due_s = [item.intended_s for item in ordered]
    served = [number for number, item in enumerate(ordered) if good(item, slow_s)]
    bad = [number for number, item in enumerate(ordered) if not good(item, slow_s) and not item.is_throttled]
    errors = [number for number in bad if ordered[number].outcome is not Outcome.OK]
    undo = next((number for number in bad if timeline and _after_undo(ordered[number], timeline, slow_s)),
                len(ordered))
    recurring = _recurring(bad, IN_TIME_AGAIN, undo) | _recurring(errors, SERVED_AGAIN, undo)

    def certainly_one(last: int, following: int) -> bool:
        return (following == last + 1 or last + 1 in recurring
                or due_s[following] - due_s[last] <= SERVED_S + ROUNDING_S)

    def may_continue(failures: _Failures, following: int) -> bool:
        served_between_s = due_s[following - 1] - due_s[failures.last + 1]
        same_side_of_undo = (failures.first < undo) == (following < undo)
        return same_side_of_undo and served_between_s < SERVED_S - ROUNDING_S

    runs: list[_Failures] = []
    for part in _chains(bad, certainly_one):
        if not runs or not may_continue(runs[-1], part[0]):
            runs.append(_Failures(first=part[0], last=part[0], parts=[]))
        runs[-1].last = part[-1]
        runs[-1].parts.append([ordered[number] for number in part])

    injected_s = timeline.injected_s if timeline else -math.inf
    result = []
    for position, failures in enumerate(runs, 1):
        next_failure = runs[position].first if position < len(runs) else len(ordered)
        earlier, later = bisect_left(served, failures.first), bisect_left(served, failures.last)
        good_before = ordered[served[earlier - 1]] if earlier else None
        until = max(later + 1, bisect_left(served, next_failure))   # all before that gap may be throttled
        good_after = [ordered[number] for number in served[later:until]]
        result.append(_gap(good_before, failures.parts, good_after, on_return=failures.first >= undo,
                           injected_s=injected_s))
    return tuple(result)


def _after_undo(bad: Operation, timeline: Timeline, slow_s: float) -> bool:
    """Whether the probe was due after the undo, or was still pending and in time then.

    One that was due together with the injection belongs to the fault, however short that was.
    """
    if bad.intended_s < timeline.injected_s + slow_s:
        return bad.intended_s >= timeline.healed_s
    return min(bad.intended_s + slow_s, math.inf if bad.done_s is None else bad.done_s) >= timeline.healed_s


def _chains(numbers: Sequence[int], linked: Callable[[int, int], bool]) -> list[list[int]]:
    """``numbers``, split between the neighbours that are not ``linked``."""
    found: list[list[int]] = []
    for number in numbers:
        if found and linked(found[-1][-1], number):
            found[-1].append(number)
        else:
            found.append([number])
    return found


def _recurring(bad: Sequence[int], ends_after: int, undo: int) -> set[int]:
    """The probes within a pattern: ``RECURRING`` runs of ``bad`` or more, each fewer than ``ends_after``
    probes from the next. It extends across the probe ``undo`` only if it was a pattern before.
    """
    found: set[int] = set()
    for chain in _chains(bad, lambda last, following: following - last <= ends_after):
        runs = _chains(chain, lambda last, following: following == last + 1)
        if sum(run[0] < undo for run in runs) < RECURRING:
            runs = [run for run in runs if run[-1] >= undo]
        if len(runs) >= RECURRING:
            found.update(range(runs[0][0], runs[-1][-1]))
    return found


def _gap(before: Operation | None, parts: Sequence[Sequence[Operation]], after: Sequence[Operation], *,
         on_return: bool, injected_s: float) -> Gap:
    """``before`` is the last good probe, and ``after`` has the good ones up to the next gap."""
    bad = [item for part in parts for item in part]
    certain = tuple(Window(part[0].intended_s, part[-1].intended_s) for part in parts)
    served_again_s = min((item.done_s for item in after if item.done_s is not None), default=math.inf)
    served_until_s = -math.inf if before is None else before.done_s or before.intended_s
    if before is not None and (bad[0].done_s is None or bad[0].done_s >= injected_s):
        served_until_s = max(served_until_s, min(injected_s, bad[0].intended_s))
    upper_s = max(bad[-1].intended_s - bad[0].intended_s, served_again_s - served_until_s)
    until_s = max(math.inf if item.done_s is None else item.done_s for item in bad)
    return Gap(bad[0].intended_s, until_s, max(each.end_s - each.start_s for each in certain), upper_s,
               len(bad), served_again_s, certain if len(certain) > 1 else (), on_return)


def of_fault(found: Iterable[Gap], timeline: Timeline) -> tuple[Gap, ...]:
    """The gaps that began before the undo and did not end before the fault.

    That includes requests in flight at the injection.
    """
    return tuple(gap for gap in found
                 if gap.until_s >= timeline.injected_s and gap.start_s < timeline.healed_s
                 and not gap.on_return)


def of_return(found: Iterable[Gap], timeline: Timeline) -> tuple[Gap, ...]:
    """The gaps that began after the undo."""
    return tuple(gap for gap in found
                 if gap.start_s in timeline.healing or (gap.on_return and gap.start_s < timeline.healed_s))


def measure(operations: Sequence[Operation], timeline: Timeline, slow_s: float) -> PathMeasure:
    """Measure one path.

    The baseline is the probes that should have ended before the fault. The counts are of the probes that had
    not ended by then.
    """
    found = gaps(operations, slow_s, timeline)
    baseline = [item for item in operations
                if timeline.began_s <= item.intended_s < timeline.injected_s - slow_s]
    later = [item for item in operations if item.intended_s < timeline.ended_s
             and (item.done_s is None or item.done_s >= timeline.injected_s)]
    answered = [item for item in baseline if not item.is_throttled]
    throttled = sum(item.is_throttled for item in later)
    broken, healing = of_fault(found, timeline), of_return(found, timeline)
    gap, back = _longest(broken), _longest(healing)
    return PathMeasure(
        first_success_s=None if gap is None else max(0.0, gap.served_again_s - timeline.injected_s),
        path=operations[0].path if operations else "", probes=len(later), slow_s=slow_s,
        gap=gap, return_gap=back,
        others=tuple(each for each in dict.fromkeys((*broken, *healing)) if each not in (gap, back)),
        asked_to_the_end=_asked_to_the_end(operations, timeline),
        resolution_s=_period_s(operations) + _worst_s(baseline, slow_s),
        failed=sum(item.outcome is Outcome.FAIL for item in later) - throttled,
        unknown=sum(item.outcome is Outcome.UNKNOWN for item in later),
        slow=sum(item.outcome is Outcome.OK and not good(item, slow_s) for item in later),
        steady_before=_steady(answered, slow_s), throttled=throttled,
        throttled_before=len(answered) < len(baseline), unseen=_unseen(later, timeline, slow_s))


def _unseen(operations: Sequence[Operation], timeline: Timeline, slow_s: float) -> tuple[Unseen, ...]:
    found = []
    served_s = timeline.injected_s
    throttled_s = None   # when the first throttled probe since then was due
    for item in sorted(operations, key=lambda item: item.intended_s):
        if item.is_throttled and throttled_s is None:
            throttled_s = item.intended_s
        elif good(item, slow_s) and item.done_s is not None:
            if throttled_s is not None:
                found.append(Unseen(served_s, item.done_s, throttled_s >= timeline.healed_s))
            served_s, throttled_s = item.done_s, None
    if throttled_s is not None:
        found.append(Unseen(served_s, timeline.ended_s, throttled_s >= timeline.healed_s, is_open=True))
    return tuple(found)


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
    """One late response is tolerated at every rate, although it is a large share of a few probes."""
    bad = [item for item in baseline if not good(item, slow_s)]
    if len(baseline) < LEAST_BASELINE or max(baseline, key=lambda item: item.intended_s) in bad:
        return False
    return (len(baseline) - len(bad) >= STEADY_SHARE * len(baseline)
            or [item.outcome for item in bad] == [Outcome.OK])


def recovered_within(measured: PathMeasure, limit_s: float, blocked_until_s: float = -math.inf) -> Verdict:
    """Whether no gap was longer than ``limit_s``.

    Time before ``blocked_until_s`` does not count, because until then the cluster must not serve.
    """
    of = " of the undo" if math.isfinite(blocked_until_s) else ""
    question = f"{measured.path} recovers within {limit_s:g} s{of}"
    if doubt := _doubt(measured):
        return Verdict(question, None, doubt)
    seen = measured.gaps
    if too_long := [gap for gap in seen if any(part.end_s - max(part.start_s, blocked_until_s) > limit_s
                                               for part in gap.certain)]:
        return Verdict(question, False, f"a gap of {_span(max(too_long, key=lambda gap: gap.lower_s))}")
    unseen_s = max((each.end_s - max(each.start_s, blocked_until_s) for each in measured.unseen), default=0.0)
    if unseen_s > limit_s:
        return Verdict(question, None, f"it was throttled for up to {unseen_s:.0f} s, which could hide a gap")
    if not seen:
        resolution_s = max(measured.resolution_s, unseen_s)
        return Verdict(question, True, f"no gap, at a resolution of {resolution_s:.2f} s")
    may_last_s = {gap: limit_s + max(0.0, blocked_until_s - gap.start_s) for gap in seen}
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
    if any(period.is_open for period in measured.unseen):
        return Verdict(question, None, "it was throttled, and not seen to be served afterwards")
    if endless := next((gap for gap in seen if math.isinf(gap.upper_s)), None):
        return Verdict(question, False, f"a gap of {_span(endless)}")
    widest = max(seen, key=lambda gap: gap.upper_s, default=None)
    return Verdict(question, True, f"the longest gap was {_span(widest)}" if widest else "there was no gap")


def _doubt(measured: PathMeasure) -> str:
    """Why the measurement is inconclusive. Empty if it is not."""
    if not measured.steady_before and measured.throttled_before:
        return "it was throttled before the fault, and not seen to serve steadily"
    if not measured.steady_before:
        return "it was not serving steadily before the fault"
    if not measured.probes:
        return "no request was sent after the fault"
    return "" if measured.asked_to_the_end else "the client stopped before the run ended"


def _span(gap: Gap) -> str:
    upper = "without an end" if math.isinf(gap.upper_s) else f"at most {gap.upper_s:.2f} s"
    return f"at least {gap.lower_s:.2f} s and {upper}"
