"""etcd: distributed locks for services that run active/active, reached through the load balancer."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange, Listener
from fournines.blueprint.predicate import OnOthers
from fournines.blueprint.steps import Gate, Service
from fournines.cluster.timers import Timers
from fournines.cluster.topology import CONTROLLER, Cluster
from fournines.layers.common import backends
from fournines.layers.common.availability import VIP, ModelService, Way, replication
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Forget, Lifecycle, Skip, Stop, Upgrade, emptying
from fournines.layers.etcd import artifacts, encryption, health, joining, ports
from fournines.layers.etcd.spec import EtcdSpec

_READY_S = 120.0


def _members(cluster: Cluster) -> tuple[str, ...]:
    return tuple(node.name for node in backends.raft_members(cluster))


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """tooz takes one address, so clients use the VIP. TLS passes through, because etcd checks the client's
    certificate."""
    backends.require_layers(cluster, "the layer etcd", "layers.etcd", ("loadbalancer",))
    backends.require_nodes(cluster, "etcd", CONTROLLER, 3)
    return Exchange(listeners=(Listener("etcd", cluster.service_vip.name, backends.ETCD_PORT, "api",
                                        _members(cluster), check_path="/health", unit=artifacts.UNIT,
                                        mode="tcp" if cluster.tls.backends else "http",
                                        member_tls=backends.uses_tls(cluster),
                                        idle_timer="haproxy.etcd.client"),))


def _contribute(site: Site) -> Contribution:
    members = _members(site.cluster)
    return Contribution(
        packages=dict.fromkeys(members, site.distribution.packages.etcd),
        files={node.name: artifacts.files(site, node) for node in backends.raft_members(site.cluster)},
        services=(Service(artifacts.UNIT, members, (artifacts.settings_path(site), artifacts.DROP_IN),
                          Gate(health.HEALTHY, _READY_S),
                          others_ok=OnOthers(members, health.HEALTHY), may_start=joining.may_start(site),
                          refusal="bring back a majority of the members", needs=(joining.JOIN,)),),
        steps=(joining.step(site), *encryption.steps(site)),
        probes=(*health.probes(site), joining.probe(members), *encryption.probes(site)),
        invariants=health.invariants(members),
        singletons=(health.leader(members),),
        members=(health.members(members),))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    members = _members(cluster)
    return [ModelService("etcd", Way.MAJORITY, members, members, replication(cluster), (VIP,))]


def _lifecycle() -> Lifecycle:
    from fournines.layers.etcd import departure

    return Lifecycle(
        drain=Skip("a leader hands over by itself when it stops"),
        resume=Skip("the member kept its vote"),
        depart={Forget.MEMBERS: departure.forget},
        stop=Stop(erase=emptying(artifacts.DATA)),
        restore=Skip("it holds only locks"),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("etcd", EtcdSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, lifecycle=_lifecycle)
