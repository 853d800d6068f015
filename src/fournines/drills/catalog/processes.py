"""A process is killed, hangs, is stopped or restarted, or becomes unreachable. Its node keeps running."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from fournines.cluster.timers.chains import ACTIVE_ACTIVE
from fournines.cluster.topology import CONTROLLER
from fournines.drills.faults.kinds import blackhole, hang, kill, restart, stop
from fournines.drills.model.drill import Drill, Fault, Target
from fournines.layers.haproxy.artifacts import HAPROXY_UNIT, KEEPALIVED_UNIT
from fournines.layers.mariadb.artifacts import MARIADB_UNIT
from fournines.layers.memcached.artifacts import UNIT as MEMCACHED
from fournines.layers.openstack.service import ApiService
from fournines.layers.openstack.services import SERVICES, VARIANTS
from fournines.layers.openstack.settings import IDENTITY_PORT
from fournines.layers.rabbitmq.artifacts import BROKER_UNIT


@dataclass(frozen=True, slots=True)
class Process:
    """A unit that gets four drills. Fields without a description are those of ``Drill`` and ``Fault``."""

    name: str
    """The end of its drills' names."""
    what: str
    """The beginning of their summaries."""
    target: Target
    unit: str
    layer: str
    crash_chain: str = ""
    """The timer chain for its crash. Empty for none."""
    hang_chain: str = ""
    """The timer chain for its hang. Empty for none."""
    service: str = ""
    pattern: str = ""
    watched: bool = False
    """systemd's watchdog kills it when it hangs."""
    vital: bool = False
    """Its node is fenced when it dies."""
    role: str = CONTROLLER

    def drills(self) -> Iterator[Drill]:
        """Its kill, hang, stop and restart drills."""
        yield self._drill("kill", "is killed", kill, self.crash_chain, self_heals=self.vital)
        yield self._drill("hang", "hangs", hang, self.hang_chain, self_heals=self.watched)
        # A graceful stop is noticed sooner than a crash, so only the crash's upper bound applies.
        yield self._drill("stop", "is stopped gracefully", stop, self.crash_chain, lower_holds=False)
        yield self._drill("restart", "is restarted", restart)

    def _drill(self, verb: str, happens: str, fault: Callable[[Target, str], Fault], chain: str = "", *,
               lower_holds: bool = True, self_heals: bool = False) -> Drill:
        return Drill(f"{verb}-{self.name}", f"{self.what} {happens}",
                     replace(fault(self.target, self.unit), role=self.role),
                     layer=self.layer, pattern=self.pattern, service=self.service, chain=chain,
                     lower_holds=lower_holds, self_heals=self_heals)


def _api(name: str, what: str, unit: str, service: str = "") -> Process:
    """A unit of an OpenStack service, on every controller or on the one that Pacemaker chose."""
    return Process(name, f"{what} on one controller", Target.API, unit, "api", "API crash", "API hang",
                    service or name)


def _of_service(service: ApiService) -> Iterator[Process]:
    """Its API, and its other units: neutron-rpc-server.service gives the drills ``*-neutron-rpc``."""
    yield _api(service.name, service.title, service.unit)
    for unit in service.companions:
        program = unit.removesuffix(".service").removeprefix("fournines-")
        yield _api(program.removesuffix("-server"), program, unit, service=service.name)


_PROCESSES = (
    Process("database-writer", "the database writer", Target.DATABASE_WRITER, MARIADB_UNIT,
             "database", "database crash", "database hang"),
    Process("haproxy-on-vip-holder", "HAProxy on the VIP holder", Target.VIP_HOLDER,
             HAPROXY_UNIT, "loadbalancer", "load balancer crash", "load balancer hang"),
    Process("keepalived-on-vip-holder", "Keepalived on the VIP holder",
             Target.VIP_HOLDER, KEEPALIVED_UNIT, "loadbalancer", "keepalived crash", "keepalived hang",
             watched=True),
    Process("broker", "the broker that leads the publisher's queue", Target.QUEUE_LEADER, BROKER_UNIT,
             "messaging", "broker crash", "broker hang"),
    *dict.fromkeys(process for service in (*SERVICES, *VARIANTS) if service.port or service.companions
                   for process in _of_service(service)),
    Process("memcached-in-use", "the active memcached", Target.CACHE_IN_USE, MEMCACHED, "cache",
             "memcached crash", "memcached hang"),
)
DRILLS = (
    *(drill for process in _PROCESSES for drill in process.drills()),
    # A connect times out sooner than a response, so the hang's chain is an upper bound. Under Pacemaker,
    # Keystone listens on the VIP and gets nothing at the node's own addresses.
    Drill("swallow-keystone", "packets to Keystone's port on one controller are dropped silently",
          blackhole(Target.ONE, IDENTITY_PORT), layer="api", pattern=ACTIVE_ACTIVE, chain="API hang",
          lower_holds=False),
)
