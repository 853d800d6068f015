"""Faults of a whole rack, which the recovery target covers like those of one node."""

from __future__ import annotations

from dataclasses import replace

from fournines.drills.faults.kinds import cut, power_off
from fournines.drills.model.drill import Drill, Target

DRILLS = (
    Drill("power-off-rack", "every node of a rack loses power", replace(power_off(Target.RACK), role="")),
    Drill("cut-switch-of-rack", "a rack's switch fails: its nodes lose all links, and keep running",
          replace(cut(Target.RACK), role="")),
)
