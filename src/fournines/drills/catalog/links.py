"""Network faults: links go down, or packets are dropped while every link stays up."""

from __future__ import annotations

from fournines.cluster.timers.chains import MANAGEMENT_CUT, REPLICATION_CUT
from fournines.drills.faults.kinds import cut, drop, drop_of_one
from fournines.drills.model.drill import Direction, Drill, Target

DRILLS = (
    Drill("cut-management-of-vip-holder",
          "the VIP holder loses its management link",
          cut(Target.VIP_HOLDER, "management"), chain=MANAGEMENT_CUT),
    Drill("cut-replication-of-writer",
          "the database writer loses its replication link",
          cut(Target.DATABASE_WRITER, "replication"), layer="database", chain=REPLICATION_CUT),
    Drill("cut-all-links-of-vip-holder",
          "the VIP holder loses all links",
          cut(Target.VIP_HOLDER), chain="silent drop"),
    Drill("asymmetric-partition",
          "the VIP holder receives nothing from the other controllers on management, but can still send",
          drop(Target.VIP_HOLDER, Direction.HEARD, "management"), chain=MANAGEMENT_CUT),
    Drill("partition-halves",
          "the VIP holder is partitioned from the other controllers; clients reach both sides",
          drop(Target.VIP_HOLDER, Direction.BOTH), chain="silent drop", lower_holds=False),
    # No chain: brokers pause and are restarted, and the time for that depends on the machine.
    Drill("partial-partition",
          "the VIP holder is partitioned from one other controller; the third reaches both",
          drop_of_one(Target.VIP_HOLDER)),
)
