"""Instance recovery: Pacemaker fences a failed compute, and Masakari then restarts its instances elsewhere.

The layer membership loads the computes' connections and fencing devices; see ``remote_nodes.py``.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Answers, Fact
from fournines.blueprint.requests import Run
from fournines.blueprint.resources import Primitive, Resources, operations
from fournines.blueprint.steps import Gate, On, Service, Step, files_of, restart_of, start_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common import remote_nodes
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import (
    Drain,
    Lifecycle,
    Prepare,
    Resume,
    Shutdown,
    Skip,
    Start,
    Stop,
    Upgrade,
)
from fournines.layers.pacemaker_remote import artifacts, health, local_disks, maintenance, ports, rules
from fournines.layers.pacemaker_remote.artifacts import AGENT, RECORDS
from fournines.layers.pacemaker_remote.spec import InstancesSpec

_READY_S = 120.0
_REPORT_S = 180.0   # a monitor waits for the APIs, and a stop for the monitor
_NOVA_RUNS = restart_of("compute", "nova-compute.service")


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    if not (cluster.spec(InstancesSpec) or InstancesSpec()).recover:
        return Exchange()
    rules.check(cluster)
    reporter = Primitive("p_instance_recovery", f"ocf:openstack:{AGENT}", operations=operations(
        timers, monitor_s=remote_nodes.MONITOR_S, stop_s=_REPORT_S, timeout_s=_REPORT_S))
    return Exchange(secrets=(SecretNeed(artifacts.KEY_SECRET, SecretKind.COROSYNC_KEY),),
                    resources=Resources((reporter,)), before_pacemaker=(files_of("instances"),),
                    before_resources=(start_of("instances", artifacts.UNIT),))


def _steps(site: Site) -> tuple[Step, ...]:
    """Registering and enabling need computes that Nova knows."""
    computes = health.names(site)
    registered = health.Registered(site.controllers, computes)
    register = Step("instances: register the computes in Masakari", On.FIRST,
                    dict.fromkeys(site.controllers, (Run((RECORDS, "register"), timeout_s=1800.0),)),
                    "Masakari evacuates only the hosts of a failover segment", unless=registered,
                    only_if=Answers(remote_nodes.RECORDED), refusal="Masakari and Nova must answer",
                    until=Gate(registered, _READY_S))
    joining = [node for node in computes if node in site.joining]
    connect = [maintenance.connect_replaced(site, node) for node in joining]
    enable = [step for node in joining for step in maintenance.enable(site, node).steps]
    return (*connect, *(replace(step, needs=(_NOVA_RUNS,), trailing=True) for step in (register, *enable)))


def _contribute(site: Site) -> Contribution:
    if not (computes := health.names(site)):
        return Contribution()
    return Contribution(
        packages=dict.fromkeys(computes, site.distribution.packages.pacemaker_remote),
        directories=dict.fromkeys((*site.controllers, *computes), artifacts.DIRECTORIES),
        files={**dict.fromkeys(site.controllers, artifacts.on_controller(site)),
               **{node.name: artifacts.on_compute(site, node) for node in site.cluster.remote_nodes}},
        services=(Service(artifacts.UNIT, computes, (artifacts.DROP_IN,),
                          Gate(Fact(health.RUNS), _READY_S)),),
        steps=_steps(site), probes=(*health.probes(site), *local_disks.probes(site)),
        invariants=(*health.invariants(site), *local_disks.invariants(site)), members=(health.members(site),))


def prepare_departure(site: Site, departure: Departure) -> Work:
    """A removed compute is not fenced when it stops, and a reinstalled one not while it is deployed.
    The apply that follows changes Pacemaker and Masakari's segment."""
    settle = maintenance.end_recovery if departure.returns else maintenance.no_recovery_due
    work = Work()
    for node in departure.split(departure.before.remote_nodes).names:
        work = work.then(settle(site, node)).then(maintenance.disconnect(site, node))
    return work


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain={Drain.PACEMAKER: maintenance.drain},
        resume={Resume.RECOVERY: maintenance.resume},
        depart={Prepare.INSTANCES: prepare_departure},
        stop=Stop(shutdown={Shutdown.RECOVERY: maintenance.drain},
                  start={Start.RECOVERY: maintenance.resume}),
        restore=Skip("Masakari's records are in the databases"),
        upgrade=Upgrade(),
        availability=Skip("the model does not follow single instances"))


LAYER = Layer("instances", InstancesSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, lifecycle=_lifecycle)
