"""Foreseen: how long a client waits after a fault by the timers in force, and what it means where it waited
longer, or not as long. Pure.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict, dataclass, replace
from enum import StrEnum

from fournines.cluster.timers import Chain
from fournines.cluster.timers.chain import Term
from fournines.cluster.timers.timer import shown
from fournines.drills.analysis.result import Row
from fournines.drills.model.json_fields import Data, number
from fournines.drills.model.verdict import Verdict
from fournines.findings import Finding, Severity

SLOWER = "slower than predicted"
SLOWER_REMEDY = "look for a wait that the timers do not know of, or a computer without a processor to spare"


class Agreement(StrEnum):
    """Of a measured gap with what was foreseen; both are known only between bounds."""

    WITHIN = "as predicted"
    LONGER = "longer than predicted"      # something else went wrong too
    SHORTER = "shorter than predicted"    # the fault did not take effect, or the measurement is wrong


@dataclass(frozen=True, slots=True)
class Foreseen:
    """A gap lasts at least ``lower_s`` (0 where that is not certain) and at most ``upper_s``. ``chain`` names
    the sums that say so, ``shortest`` and ``longest`` are what is summed up in each."""

    lower_s: float
    upper_s: float
    chain: str
    shortest: str
    longest: str

    def as_data(self) -> dict[str, object]:
        """Plain data for ``spec.json``."""
        return asdict(self)


def foreseen_from_data(data: Data) -> Foreseen:
    """What ``as_data`` made. Raises KeyError or TypeError where it is something else."""
    return Foreseen(number(data, "lower_s"), number(data, "upper_s"), str(data["chain"]),
                    str(data["shortest"]), str(data["longest"]))


def foreseen_by(chain: Chain, *, lower_holds: bool) -> Foreseen:
    """``lower_holds``: the node that was hit is the one that the chains suppose."""
    least = max(chain.branches, key=lambda branch: branch.lower_s)
    lower_s = least.lower_s if lower_holds else 0.0
    return Foreseen(lower_s, chain.upper_s, chain.name,
                    _sum((term, term.lower_s) for term in least.terms) if lower_s else "",
                    _sum((term, term.upper_s) for term in chain.terms))


def _sum(waits: Iterable[tuple[Term, float]]) -> str:
    """``the VIP moves (600 ms) + a SYN is repeated (1 s)``."""
    return " + ".join(f"{term.what} ({shown(round(wait_s, 3))})" for term, wait_s in waits if wait_s)


def agreement(row: Row, foreseen: Foreseen, slow_s: float) -> Agreement:
    """Of the gap while the fault was there: only what is certain counts. A request that was under way when
    the fault came makes a gap longer than the fault did, by no more than the resolution. A client calls an
    answer good that took up to ``slow_s``, so a path that stood still for that long need not show any gap."""
    if row.gap_lower_s - row.resolution_s > foreseen.upper_s:
        return Agreement.LONGER
    return Agreement.SHORTER if _most_s(row, slow_s) < foreseen.lower_s else Agreement.WITHIN


def _most_s(row: Row, slow_s: float) -> float:
    return row.gap_upper_s or slow_s + row.resolution_s


def too_slow(row: Row, foreseen: Foreseen, slow_s: float) -> Finding | None:
    """That the path stood still for longer than the timers explain: a warning, for the promise does not hang
    on it. None where it did not."""
    if agreement(row, foreseen, slow_s) is not Agreement.LONGER:
        return None
    return Finding(
        Severity.WARNING, SLOWER, SLOWER_REMEDY, where=row.path,
        detail=f"a gap of at least {row.gap_lower_s:.2f} s where {shown(foreseen.upper_s)} or less was "
               f"predicted; {foreseen.chain} = {foreseen.longest} at most")


def if_possible(recovery: Verdict, row: Row, foreseen: Foreseen, slow_s: float) -> Verdict:
    """The verdict on how long the path was away; unknown instead of true where that is less than the fault
    can have taken."""
    if recovery.truth is not True or agreement(row, foreseen, slow_s) is not Agreement.SHORTER:
        return recovery
    return replace(
        recovery, truth=None, evidence=(f"{foreseen.chain} = {foreseen.shortest} at least",),
        because=f"measured faster than possible: a gap of at most {_most_s(row, slow_s):.2f} s where "
                f"{shown(foreseen.lower_s)} or more was predicted; look at the measurement")
