"""How long the cluster took to regain full redundancy after a fault."""

from __future__ import annotations

import math
from dataclasses import asdict, dataclass

from fournines.drills.model.json_fields import Data


@dataclass(frozen=True, slots=True)
class Redundancy:
    """How long after the fault everything was there again: more than ``lower_s`` (when something was last
    seen missing; 0 where nothing ever was) and at most ``upper_s``, infinite where it never was.
    ``after_undo_s`` is the same upper bound from the undo. ``last`` is what was missing longest."""

    lower_s: float
    upper_s: float
    after_undo_s: float
    last: str = ""

    def as_data(self) -> dict[str, object]:
        """Plain data; JSON has no infinity."""
        return {name: None if isinstance(value, float) and math.isinf(value) else value
                for name, value in asdict(self).items()}


def redundancy_from_data(data: Data) -> Redundancy:
    """What ``as_data`` made. Raises KeyError or TypeError where it is something else."""
    def seconds(key: str) -> float:
        value = data[key]
        if value is None:
            return math.inf
        if isinstance(value, bool) or not isinstance(value, int | float):
            raise TypeError(f"{key} is not a number")
        return value

    return Redundancy(seconds("lower_s"), seconds("upper_s"), seconds("after_undo_s"), str(data["last"]))
