"""Faults of a whole machine: power loss, freeze and CPU starvation."""

from __future__ import annotations

from dataclasses import replace

from fournines.drills.faults.kinds import freeze, power_off, throttle
from fournines.drills.model.drill import Drill, Target

DRILLS = (
    Drill("power-off-vip-holder",
          "the VIP holder loses power",
          power_off(Target.VIP_HOLDER), chain="node power loss"),
    Drill("power-off-database-writer",
          "the database writer's node loses power",
          power_off(Target.DATABASE_WRITER), layer="database", chain="node power loss", lower_holds=False),
    Drill("power-off-other-controller",
          "a controller other than the VIP holder loses power",
          power_off(Target.OTHER), chain="node power loss", lower_holds=False),
    # No chain: the kernel still acknowledges packets for a frozen container, unlike for a frozen host, so
    # other timers detect it.
    Drill("freeze-vip-holder",
          "the VIP holder freezes: it executes nothing and keeps its connections",
          freeze(Target.VIP_HOLDER)),
    Drill("throttle-vip-holder",
          "the VIP holder gets 5% of one CPU: it is slow but still responds",
          throttle(Target.VIP_HOLDER, 5)),
    Drill("power-off-two",
          "the VIP holder and another controller lose power, a majority of three",
          power_off(Target.VIP_HOLDER), beside=power_off(Target.OTHER)),
    Drill("power-off-all", "all nodes except an arbitrator lose power at once",
          replace(power_off(Target.ALL), role="")),
)
