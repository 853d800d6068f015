"""What a failure costs of the downtime that 99.99% availability allows in a year."""

from __future__ import annotations

import math
from dataclasses import dataclass

YEAR_S = 365.25 * 24 * 3600
AVAILABILITY = 0.9999
ALLOWED_S = YEAR_S * (1 - AVAILABILITY)   # 52.6 minutes


@dataclass(frozen=True, slots=True)
class Cost:
    """The bounds of the sum of one path's gaps. The upper bound is infinite if a gap had no end."""

    lower_s: float
    upper_s: float

    @property
    def share(self) -> float:
        """Its largest possible share of a year's downtime budget, from 0 to 1."""
        return self.upper_s / ALLOWED_S

    @property
    def times_a_year(self) -> int | None:
        """How many such failures use up the budget. None if there was no gap, or a gap without an end."""
        if not self.upper_s or math.isinf(self.upper_s):
            return None
        return int(ALLOWED_S // self.upper_s)
