"""Rolling restarts: one controller at a time, each after the cluster is healthy again."""

from __future__ import annotations

from fournines.drills.faults.kinds import restart
from fournines.drills.model.drill import Drill, Target
from fournines.layers.haproxy.artifacts import HAPROXY_UNIT
from fournines.layers.mariadb.artifacts import MARIADB_UNIT
from fournines.layers.openstack.services.keystone import UNIT as KEYSTONE
from fournines.layers.rabbitmq.artifacts import BROKER_UNIT

TURN_S = 5.0   # the least time between two restarts


def _rolling(name: str, what: str, unit: str, layer: str) -> Drill:
    return Drill(f"rolling-restart-of-{name}", f"{what} of every controller is restarted in turn",
                 restart(Target.ONE, unit), observe_s=TURN_S, layer=layer, rolling=True)


DRILLS = (
    _rolling("databases", "the database", MARIADB_UNIT, "database"),
    _rolling("brokers", "the broker", BROKER_UNIT, "messaging"),
    _rolling("haproxy", "the load balancer", HAPROXY_UNIT, "loadbalancer"),
    _rolling("keystone", "Keystone", KEYSTONE, "api"),
)
