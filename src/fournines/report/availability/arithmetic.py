"""Steady-state arithmetic for components that fail and are repaired independently."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Hashable, Iterable, Mapping, Sequence
from functools import cache
from typing import TypeVar

from fournines.drills.views.budget import YEAR_S
from fournines.report.availability.rates import Rate

Part = TypeVar("Part", bound=Hashable)


def probability_of_any(cuts: Iterable[frozenset[Part]], failed: Mapping[Part, float]) -> float:
    """The exact probability that all components of at least one cut set are failed.

    The sum of the cuts' probabilities would count overlaps twice, so this uses Shannon decomposition.
    """
    @cache
    def solve(left: frozenset[frozenset[Part]]) -> float:
        total, working = 0.0, 1.0   # working: the probability that every pivot so far works
        while left:
            if singles := {part for cut in left if len(cut) == 1 for part in cut}:
                for part in singles:
                    total += working * failed[part]
                    working *= 1 - failed[part]
                left = frozenset(cut for cut in left if cut.isdisjoint(singles))
                continue
            ((pivot, _),) = Counter(part for cut in left for part in cut).most_common(1)
            total += working * failed[pivot] * solve(frozenset(cut - {pivot} for cut in left))
            working *= 1 - failed[pivot]
            left = frozenset(cut for cut in left if pivot not in cut)
        return total

    return solve(frozenset(cuts))


def times_a_year(rates: Sequence[Rate]) -> float:
    """How often all these components come to be failed at once. Any one repair ends that state."""
    return YEAR_S * math.prod(rate.unavailability for rate in rates) * sum(1 / rate.mttr_s for rate in rates)


def failover_cost_s(gap_s: float, coverage: float, manual_recovery_s: float) -> float:
    """The mean downtime of one failure, if the share ``coverage`` of failovers works."""
    return coverage * gap_s + (1 - coverage) * manual_recovery_s
