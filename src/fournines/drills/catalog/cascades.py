"""A second fault, injected after the undo of the first while the cluster is still recovering.

The second fault affects only a process, because no cluster survives losing two of three quorum members.
"""

from __future__ import annotations

from fournines.drills.faults.kinds import hang, kill, power_off
from fournines.drills.model.drill import Drill, Target
from fournines.layers.haproxy.artifacts import HAPROXY_UNIT, KEEPALIVED_UNIT
from fournines.layers.mariadb.artifacts import MARIADB_UNIT
from fournines.layers.openstack.services.keystone import UNIT as KEYSTONE
from fournines.layers.rabbitmq.artifacts import BROKER_UNIT

DRILLS = (
    Drill("power-off-then-kill-haproxy",
          "while a controller recovers from a power loss, HAProxy on the VIP holder is killed",
          power_off(Target.OTHER), then=kill(Target.VIP_HOLDER, HAPROXY_UNIT), then_layer="loadbalancer"),
    Drill("hang-database-writer-then-kill-keepalived",
          "while the database writer recovers from a hang, Keepalived on the VIP holder is killed",
          hang(Target.DATABASE_WRITER, MARIADB_UNIT), layer="database",
          then=kill(Target.VIP_HOLDER, KEEPALIVED_UNIT), then_layer="loadbalancer"),
    Drill("kill-broker-then-hang-keystone",
          "while a broker recovers from a crash, one Keystone hangs",
          kill(Target.QUEUE_LEADER, BROKER_UNIT), layer="messaging", then=hang(Target.API, KEYSTONE),
          then_layer="api"),
)
