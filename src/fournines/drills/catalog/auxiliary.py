"""Auxiliary daemons, which no client talks to.

Clients should notice nothing, and the cluster should recover by itself.
"""

from __future__ import annotations

from fournines.cluster.timers.chains import ACTIVE_ACTIVE
from fournines.distros import Layout
from fournines.drills.catalog.processes import Process
from fournines.drills.faults.kinds import hang, kill
from fournines.drills.model.drill import Drill, Target
from fournines.layers.glusterfs.artifacts import GLUSTERD_UNIT, MOUNT_UNIT
from fournines.layers.glusterfs.artifacts import WATCHDOG_UNIT as COPY_WATCHDOG
from fournines.layers.haproxy.vrrp_quorum import UNIT as VRRP_QUORUM
from fournines.layers.linuxbridge.artifacts import AGENTS
from fournines.layers.mariadb.artifacts import HEALTH_UNIT as DATABASE_HEALTH
from fournines.layers.mariadb.artifacts import WATCHDOG_UNIT as DATABASE_WATCHDOG
from fournines.layers.memcached.artifacts import WATCHDOG_UNIT as CACHE_WATCHDOG
from fournines.layers.openstack.agent_check import UNIT as AGENT_CHECK
from fournines.layers.openstack.services.ceilometer import UNIT as CEILOMETER
from fournines.layers.rabbitmq.artifacts import WATCHDOG_UNIT as BROKER_WATCHDOG

_PORT_MAPPER = "epmd.service"   # socket-activated
_BRICK = "glusterfsd"           # started by glusterd, in the same unit

_AUXILIARY = (
    Process("database-health", "the health endpoint of the database writer",
            Target.DATABASE_WRITER, DATABASE_HEALTH, "database", pattern=ACTIVE_ACTIVE),
    Process("database-guard", "the watchdog that restarts an isolated database", Target.ONE,
            DATABASE_WATCHDOG,
            "database", pattern=ACTIVE_ACTIVE),
    Process("broker-guard", "the watchdog that restarts an isolated broker", Target.ONE, BROKER_WATCHDOG,
            "messaging", pattern=ACTIVE_ACTIVE),
    Process("cache-guard", "the watchdog that flushes a standby cache", Target.ONE, CACHE_WATCHDOG, "cache",
            service="cache-guard"),
    Process("vip-witness", "the VRRP quorum daemon on the VIP holder",
            Target.VIP_HOLDER, VRRP_QUORUM, "loadbalancer", service="vip-witness", watched=True),
    Process("epmd", "Erlang's port mapper on one controller", Target.ONE, _PORT_MAPPER, "messaging",
            pattern=ACTIVE_ACTIVE),
    Process("api-errands", "the API agent-check on one controller", Target.ONE,
            AGENT_CHECK, "api", pattern=ACTIVE_ACTIVE),
    Process("glusterd", "glusterd on one controller", Target.ONE, GLUSTERD_UNIT, "images"),
    Process("copy-guard", "the watchdog that restarts a dead brick", Target.ONE, COPY_WATCHDOG,
            "images"),
    Process("images-mount", "the GlusterFS mount on one controller", Target.ONE, MOUNT_UNIT,
            "images"),
    Process("chrony", "chrony on one controller", Target.ONE, Layout().chrony_unit, "host"),
    Process("ceilometer-central", "Telemetry's central agent", Target.API, CEILOMETER, "api",
            service="ceilometer-central"),
    *(Process(agent.name.removesuffix("-agent"), f"Neutron's {agent.description} agent", Target.NETWORK,
              agent.unit, "network") for agent in AGENTS),
)
DRILLS = (
    *(drill for process in _AUXILIARY for drill in process.drills()),
    Drill("kill-brick", "one GlusterFS brick is killed while its glusterd keeps running",
          kill(Target.ONE, GLUSTERD_UNIT, _BRICK), layer="images"),
    Drill("hang-brick", "one GlusterFS brick hangs while its glusterd keeps running",
          hang(Target.ONE, GLUSTERD_UNIT, _BRICK), layer="images"),
)
