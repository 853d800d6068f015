"""What only a cluster by Pacemaker can lose, or be told: itself on one node, its fencing, a volume or a side
of it, a node for maintenance. Losses of nodes, links and other processes are in the other families."""

from __future__ import annotations

from fournines.cluster.timers.chains import ACTIVE_PASSIVE, FENCED_ALIVE
from fournines.drills.catalog.processes import Process
from fournines.drills.faults.kinds import (
    detach,
    hang,
    kill,
    power_off,
    standby,
    suspend,
    unmanage,
    unreach_fencing,
    wrong_fencing_password,
)
from fournines.drills.model.drill import Drill, Target
from fournines.layers.database.artifacts import DATADIR as DATABASE_VOLUME
from fournines.layers.database.artifacts import MARIADB_UNIT
from fournines.layers.membership.units import COROSYNC_UNIT, PACEMAKER_UNIT
from fournines.layers.membership.watchdog import UNIT as SBD_UNIT
from fournines.layers.messaging.artifacts import DATADIR as BROKER_VOLUME

_PROCESSES = (
    Process("corosync-on-vip-holder", "what tells the members of one another, where the address is,",
            Target.VIP_HOLDER, COROSYNC_UNIT, "membership", FENCED_ALIVE, FENCED_ALIVE, vital=True),
    Process("pacemaker-on-vip-holder", "what starts and stops resources, where the address is,",
            Target.VIP_HOLDER, PACEMAKER_UNIT, "membership", FENCED_ALIVE, FENCED_ALIVE, vital=True),
)
DRILLS = (
    *(drill for process in _PROCESSES for drill in process.drills()),
    # It cannot be stopped or restarted by itself. Its node resets itself, as if without power.
    *(Drill(f"{verb}-sbd-on-vip-holder", f"what feeds the watchdog, where the address is, {happens}",
            fault(Target.VIP_HOLDER, SBD_UNIT), layer="membership", service="sbd", chain="node power loss",
            lower_holds=False, mended=True)
      for verb, happens, fault in (("kill", "is killed", kill), ("hang", "hangs", hang))),
    Drill("kill-database-in-maintenance",
          "the database is killed while an operator has told Pacemaker to leave everything alone",
          kill(Target.DATABASE_WRITER, MARIADB_UNIT), beside=unmanage(Target.OTHER), layer="database",
          pattern=ACTIVE_PASSIVE, blocks=True),
    Drill("standby-of-vip-holder", "an operator takes everything off the node that holds the service address",
          standby(Target.VIP_HOLDER), layer="membership"),
    Drill("detach-disks-of-other-side", "the disks of the node that does not run the database are gone",
          detach(Target.OTHER), layer="storage"),
    Drill("hang-disk-of-database-writer",
          "the disk of the database hangs: what is written to it neither ends nor fails",
          suspend(Target.DATABASE_WRITER, DATABASE_VOLUME), layer="database", pattern=ACTIVE_PASSIVE,
          chain="database disk hang"),
    Drill("hang-disk-of-broker", "the disk of the broker hangs: what is written to it neither ends nor fails",
          suspend(Target.QUEUE_LEADER, BROKER_VOLUME), layer="messaging", pattern=ACTIVE_PASSIVE,
          chain="broker disk hang"),
    # Of two nodes the other one is the only one that could fence. For longer than ten tries, after which
    # Pacemaker gives up by default.
    Drill("power-off-with-fencing-unreachable",
          "the active node loses its power, and the other cannot reach the device that would make sure of it",
          power_off(Target.VIP_HOLDER), beside=unreach_fencing(Target.OTHER), observe_s=60.0,
          layer="storage", blocks=True),
    Drill("power-off-with-wrong-fencing-password",
          "the active node loses its power, and the device that would make sure of it refuses the other",
          power_off(Target.VIP_HOLDER), beside=wrong_fencing_password(Target.OTHER), observe_s=60.0,
          layer="storage", blocks=True),
)
