"""Load balancing: HAProxy on every controller, and Keepalived, which keeps each VIP on exactly one."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.steps import restart_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.availability import VIP, ModelService, Tier, Way, controllers
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Drain, Lifecycle, Skip, Stop, Upgrade
from fournines.layers.haproxy import (
    artifacts,
    health,
    maintenance,
    metrics,
    ports,
    procedures,
    tls_config,
    vrrp_quorum,
)
from fournines.layers.haproxy.spec import LoadbalancerSpec


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    return Exchange(metrics_endpoints=(metrics.endpoint(cluster),))


def _contribute(site: Site) -> Contribution:
    reloads = tls_config.reloads(site, restart_of("loadbalancer", artifacts.HAPROXY_UNIT))
    return Contribution(
        packages=dict.fromkeys(site.controllers, site.distribution.packages.load_balancer),
        files={node.name: (*artifacts.files(site, node), *vrrp_quorum.files(site, node),
                           *tls_config.files(site, node))
               for node in site.cluster.controllers},
        services=(*procedures.services(site), *vrrp_quorum.services(site)),
        gates=health.gates(site),
        handovers=maintenance.before_restart(site),
        steps=(*procedures.steps(site), *(each.step(site) for each in reloads)),
        probes=(*health.probes(site), procedures.probe(site), *vrrp_quorum.probes(site),
                *(each.probe() for each in reloads)),
        invariants=(*health.invariants(site), *procedures.invariants(site), *vrrp_quorum.invariants(site)),
        singletons=health.singletons(site),
        members=(health.members(site),))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    found = [ModelService(VIP, Way.HELD, controllers(cluster), (), ("management",), tier=Tier.SHARED)]
    if (public := cluster.public_vip) is not None:
        found.append(ModelService("the public VIP", Way.HELD, controllers(cluster), (), (public.network,),
                                  access=("management", public.network), tier=Tier.TENANT))
    return found


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain={Drain.HAND_OVER: maintenance.hand_over, Drain.REQUESTS: maintenance.drain},
        resume=Skip("its health checks read the node's mark"),
        depart=Skip("the apply that follows takes the node out of the peers and backends"),
        stop=Stop(first={"loadbalancer: hand over the VIPs": (artifacts.KEEPALIVED_UNIT,)}),
        restore=Skip("it has no data"),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("loadbalancer", LoadbalancerSpec, after=("host", "database", "messaging", "cache", "etcd"),
              exchange=_exchange, contribute=_contribute, ports=ports.ports, lifecycle=_lifecycle,
              uses_vip=True)
