"""Checks that the instance of a failed compute restarts only after fencing, and never runs twice."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fournines.drills.model.verdict import Verdict

MOVES, RUNS_ONCE = "the instance restarts on another compute after fencing", "the instance never runs twice"


@dataclass(frozen=True, slots=True)
class Sighting:
    """Whether a compute ran the instance, at some moment between two times."""

    node: str
    lo_s: float
    hi_s: float
    runs: bool


def _first_elsewhere(seen: Sequence[Sighting], failed: str) -> Sighting | None:
    return min((each for each in seen if each.runs and each.node != failed), key=lambda each: each.hi_s,
               default=None)


def moved_after_fencing(seen: Sequence[Sighting], failed: str, off_s: Mapping[str, float]) -> Verdict:
    """``off_s`` is when each node's fencing was confirmed."""
    first = _first_elsewhere(seen, failed)
    if first is None:
        return Verdict(MOVES, False, "no other compute was seen to run it")
    if failed not in off_s:
        return Verdict(MOVES, None,
                       f"{first.node} ran it, and no readable journal shows that {failed} was fenced")
    after_s = first.hi_s - off_s[failed]
    return Verdict(MOVES, after_s >= 0, f"{first.node} was seen to run it {abs(after_s):.0f} s "
                                        f"{'after' if after_s >= 0 else 'before'} {failed} was fenced")


def runs_once(seen: Sequence[Sighting], failed: str) -> Verdict:
    """Once it has started on another compute, only that one may run it, also after the failed one is back."""
    first = _first_elsewhere(seen, failed)
    if first is None:
        return Verdict(RUNS_ONCE, True, "no other compute started it")
    later = [each for each in seen if each.lo_s >= first.hi_s and each.node != first.node]
    if second := next((each for each in later if each.runs), None):
        return Verdict(RUNS_ONCE, False,
                       f"{second.node} ran it {second.lo_s - first.hi_s:.0f} s after {first.node} started it")
    if not any(each.node == failed for each in later):
        return Verdict(RUNS_ONCE, None, f"{failed} did not answer after {first.node} had started it")
    return Verdict(RUNS_ONCE, True, f"after {first.node} had started it, no other compute ran it")
