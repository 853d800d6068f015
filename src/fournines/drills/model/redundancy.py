"""How long the cluster took to regain full redundancy after a fault."""

from __future__ import annotations

import math
from dataclasses import asdict, dataclass

from fournines.drills.model.json_fields import Data


@dataclass(frozen=True, slots=True)
class Redundancy:
    """Bounds of the time from the fault to full redundancy."""

    lower_s: float
    """When a check last failed. 0 if none did."""
    upper_s: float
    """When all checks passed. Infinite if they never did."""
    after_undo_s: float
    """The upper bound, counted from the undo."""
    last: str = ""
    """The check that failed longest."""

    def as_data(self) -> dict[str, object]:
        """Plain data; JSON has no infinity."""
        return {name: None if isinstance(value, float) and math.isinf(value) else value
                for name, value in asdict(self).items()}


def redundancy_from_data(data: Data) -> Redundancy:
    """The inverse of ``as_data``. Raises KeyError or TypeError for other data."""
    def seconds(key: str) -> float:
        value = data[key]
        if value is None:
            return math.inf
        if isinstance(value, bool) or not isinstance(value, int | float):
            raise TypeError(f"{key} is not a number")
        return value

    return Redundancy(seconds("lower_s"), seconds("upper_s"), seconds("after_undo_s"), str(data["last"]))
