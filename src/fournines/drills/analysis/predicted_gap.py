"""The gap that the effective timers predict for a fault, and its comparison with the measured gap."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from enum import StrEnum

from fournines.cluster.timers import Chain
from fournines.cluster.timers.chain import Term
from fournines.cluster.timers.timer import shown
from fournines.drills.analysis.result import Row
from fournines.drills.model.verdict import Verdict
from fournines.findings import Finding, Severity

SLOWER = "slower than predicted"
SLOWER_REMEDY = "look for a timeout that the chain lacks, or for a host without idle CPU"


class Agreement(StrEnum):
    """How a measured gap compares with the prediction. Both are known only between bounds."""

    WITHIN = "as predicted"
    LONGER = "longer than predicted"      # something else went wrong too
    SHORTER = "shorter than predicted"    # the fault did not take effect, or the measurement is wrong


@dataclass(frozen=True, slots=True)
class PredictedGap:
    """The predicted bounds of a gap."""

    lower_s: float
    """0 if there is no certain minimum."""
    upper_s: float
    chain: str
    """The name of the timer chain."""
    shortest: str
    """The terms of the lower bound, in words."""
    longest: str
    """The terms of the upper bound, in words."""


def gap_of_chain(chain: Chain, *, lower_holds: bool) -> PredictedGap:
    """``lower_holds`` tells whether the target is the node that the chain assumes."""
    least = max(chain.branches, key=lambda branch: branch.lower_s)
    lower_s = least.lower_s if lower_holds else 0.0
    return PredictedGap(lower_s, chain.upper_s, chain.name,
                        _sum((term, term.lower_s) for term in least.terms) if lower_s else "",
                        _sum((term, term.upper_s) for term in chain.terms))


def _sum(waits: Iterable[tuple[Term, float]]) -> str:
    """``the VIP moves (600 ms) + a SYN is repeated (1 s)``."""
    return " + ".join(f"{term.what} ({shown(round(wait_s, 3))})" for term, wait_s in waits if wait_s)


def agreement(row: Row, predicted: PredictedGap, slow_s: float) -> Agreement:
    """Compares the gap during the fault, and reports only a certain difference.

    A request in flight at the injection lengthens a gap by up to the resolution. A stall of up to ``slow_s``
    may show no gap at all.
    """
    if row.gap_lower_s - row.resolution_s > predicted.upper_s:
        return Agreement.LONGER
    return Agreement.SHORTER if _most_s(row, slow_s) < predicted.lower_s else Agreement.WITHIN


def _most_s(row: Row, slow_s: float) -> float:
    return row.gap_upper_s or slow_s + row.resolution_s


def too_slow(row: Row, predicted: PredictedGap, slow_s: float) -> Finding | None:
    """A warning if the gap was longer than predicted. It does not affect the verdict."""
    if agreement(row, predicted, slow_s) is not Agreement.LONGER:
        return None
    return Finding(
        Severity.WARNING, SLOWER, SLOWER_REMEDY, where=row.path,
        detail=f"a gap of at least {row.gap_lower_s:.2f} s where {shown(predicted.upper_s)} or less was "
               f"predicted; {predicted.chain} = {predicted.longest} at most")


def if_possible(recovery: Verdict, row: Row, predicted: PredictedGap, slow_s: float) -> Verdict:
    """The recovery verdict, but unknown instead of true if the gap was shorter than is possible."""
    if recovery.truth is not True or agreement(row, predicted, slow_s) is not Agreement.SHORTER:
        return recovery
    return replace(
        recovery, truth=None, evidence=(f"{predicted.chain} = {predicted.shortest} at least",),
        because=f"measured faster than possible: a gap of at most {_most_s(row, slow_s):.2f} s where "
                f"{shown(predicted.lower_s)} or more was predicted; check the measurement")
