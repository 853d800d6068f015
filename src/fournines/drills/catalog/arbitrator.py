"""Loss of the arbitrator, or of its client on one of two members. Both members are up, so nothing may move.

The other families test the arbitrator's purpose, when a member is lost.
"""

from __future__ import annotations

from fournines.drills.catalog.processes import Process
from fournines.drills.faults.kinds import cut, freeze, power_off
from fournines.drills.model.drill import Drill, Target
from fournines.layers.pacemaker.arbitrator import QDEVICE_UNIT, QNETD_UNIT

_PROCESSES = (
    Process("qnetd", "corosync-qnetd on the arbitrator", Target.ARBITRATOR, QNETD_UNIT, "membership",
            service="qnetd"),
    Process("qdevice", "corosync-qdevice on one member", Target.ONE, QDEVICE_UNIT,
            "membership", service="qdevice"),
)
DRILLS = (
    *(drill for process in _PROCESSES for drill in process.drills()),
    Drill("power-off-arbitrator", "the arbitrator loses power", power_off(Target.ARBITRATOR),
          layer="membership", service="qnetd"),
    Drill("freeze-arbitrator", "the arbitrator freezes", freeze(Target.ARBITRATOR),
          layer="membership", service="qnetd"),
    Drill("cut-all-links-of-arbitrator", "the arbitrator loses all links",
          cut(Target.ARBITRATOR), layer="membership", service="qnetd"),
)
