"""Faults specific to Pacemaker clusters: the cluster stack, fencing, DRBD volumes and maintenance."""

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
from fournines.layers.mariadb.artifacts import DATADIR as DATABASE_VOLUME
from fournines.layers.mariadb.artifacts import MARIADB_UNIT
from fournines.layers.pacemaker.units import COROSYNC_UNIT, PACEMAKER_UNIT
from fournines.layers.pacemaker.watchdog import UNIT as SBD_UNIT
from fournines.layers.rabbitmq.artifacts import DATADIR as BROKER_VOLUME

_PROCESSES = (
    Process("corosync-on-vip-holder", "Corosync on the VIP holder",
            Target.VIP_HOLDER, COROSYNC_UNIT, "membership", FENCED_ALIVE, FENCED_ALIVE, vital=True),
    Process("pacemaker-on-vip-holder", "Pacemaker on the VIP holder",
            Target.VIP_HOLDER, PACEMAKER_UNIT, "membership", FENCED_ALIVE, FENCED_ALIVE, vital=True),
)
DRILLS = (
    *(drill for process in _PROCESSES for drill in process.drills()),
    # sbd cannot be stopped or restarted alone. When it fails, the watchdog resets its node.
    *(Drill(f"{verb}-sbd-on-vip-holder", f"sbd on the VIP holder {happens}",
            fault(Target.VIP_HOLDER, SBD_UNIT), layer="membership", service="sbd", chain="node power loss",
            lower_holds=False, self_heals=True)
      for verb, happens, fault in (("kill", "is killed", kill), ("hang", "hangs", hang))),
    Drill("kill-database-in-maintenance",
          "the database is killed while Pacemaker is in maintenance mode",
          kill(Target.DATABASE_WRITER, MARIADB_UNIT), beside=unmanage(Target.OTHER), layer="database",
          pattern=ACTIVE_PASSIVE, blocks=True),
    Drill("standby-of-vip-holder", "an operator puts the VIP holder in standby",
          standby(Target.VIP_HOLDER), layer="membership"),
    Drill("detach-disks-of-other-side", "the DRBD secondary loses its disks",
          detach(Target.OTHER), layer="storage"),
    Drill("hang-disk-of-database-writer",
          "the database's disk hangs: writes block without an error",
          suspend(Target.DATABASE_WRITER, DATABASE_VOLUME), layer="database", pattern=ACTIVE_PASSIVE,
          chain="database disk hang"),
    Drill("hang-disk-of-broker", "the broker's disk hangs: writes block without an error",
          suspend(Target.QUEUE_LEADER, BROKER_VOLUME), layer="messaging", pattern=ACTIVE_PASSIVE,
          chain="broker disk hang"),
    # With two nodes, only the other can fence. The fault outlasts ten attempts, after which Pacemaker gives
    # up by default.
    Drill("power-off-with-fencing-unreachable",
          "the active node loses power, and the other cannot reach its fence device",
          power_off(Target.VIP_HOLDER), beside=unreach_fencing(Target.OTHER), observe_s=60.0,
          layer="storage", blocks=True),
    Drill("power-off-with-wrong-fencing-password",
          "the active node loses power, and its fence device rejects the other node's password",
          power_off(Target.VIP_HOLDER), beside=wrong_fencing_password(Target.OTHER), observe_s=60.0,
          layer="storage", blocks=True),
)
