"""Faults of the compute that runs the drill's instance, in a cloud with instance recovery."""

from __future__ import annotations

from dataclasses import replace

from fournines.cluster.topology import COMPUTE
from fournines.drills.faults.kinds import cut, freeze, power_off
from fournines.drills.model.drill import Drill, Target

RECOVERY = "instance recovery"

DRILLS = tuple(
    Drill(f"{name}-instance-host", f"the compute that runs the drill's instance {happens}",
          replace(fault(Target.INSTANCE_HOST), role=COMPUTE), layer="instances", service=RECOVERY)
    for name, happens, fault in (("power-off", "loses power", power_off), ("freeze", "freezes", freeze),
                                 ("isolate", "loses all links, and its instances keep running", cut)))
