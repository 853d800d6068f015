"""memcached on every controller. The load balancer sends all clients to one of them."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import Contribution, Exchange, Listener, Spread
from fournines.blueprint.predicate import Answers, Fact, OnOthers
from fournines.blueprint.steps import Gate, Service
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.common.availability import ModelService, Tier, Way, controllers
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Lifecycle, Skip, Stop, Upgrade
from fournines.layers.memcached import artifacts, health, ports
from fournines.layers.memcached.spec import CacheSpec

_READY_S = 20.0


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """One listener that sends all clients to the same memcached.

    With three controllers it starts on the one that has neither the VIP nor the database writer. Losing two
    of these roles at once would refill the cache while requests are queued."""
    first, *others = (node.name for node in cluster.controllers)
    members = (*reversed(others[:-1]), *others[-1:], first)
    if not cluster.vips:
        return Exchange()
    listener = Listener("cache", cluster.service_vip.name, artifacts.PORT, "cache", members,
                        Spread.ONE_ACTIVE, "tcp", unit=artifacts.UNIT)
    return Exchange(listeners=(_encrypted(cluster, listener) if backends.uses_tls(cluster) else listener,))


def _encrypted(cluster: Cluster, listener: Listener) -> Listener:
    """python-memcached has no TLS, so each controller's HAProxy adds it. Clients that still use the VIP's
    plain port take the same tunnel, so that all reach the same memcached."""
    vip = (cluster.service_vip.address,) if backends.accepts_plain_text(cluster) else ()
    return replace(listener, port=backends.cache_port(cluster), member_tls=True,
                   tunnel=tuple(f"{address}:{artifacts.PORT}" for address in (backends.CACHE_TUNNEL, *vip)))


def _contribute(site: Site) -> Contribution:
    names, answers = site.controllers, Answers(health.MEMCACHED)
    watchdog = Service(artifacts.WATCHDOG_UNIT, names, artifacts.WATCHDOG_FILES,
                       Gate(Fact(health.WATCHDOG), _READY_S))
    reloads = artifacts.reloads(site)
    return Contribution(
        packages=dict.fromkeys(names, site.distribution.packages.cache),
        files={node.name: artifacts.files(site, node) for node in site.cluster.controllers},
        services=(Service(artifacts.UNIT, names, (artifacts.DROP_IN,), Gate(answers, _READY_S),
                          others_ok=OnOthers(names, answers)),
                  *((watchdog,) if artifacts.guarded(site) else ())),
        steps=tuple(each.step(site) for each in reloads),
        probes=(*health.probes(site), *(each.probe() for each in reloads)),
        invariants=health.invariants(site),
        members=(health.members(site),))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    return [ModelService("the cache", Way.ANY, controllers(cluster), (), ("management",), tier=Tier.SHARED)]


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("the load balancer moves the active cache"),
        resume=Skip("the active cache does not move back"),
        depart=Skip("the members do not know each other"),
        stop=Stop(),
        restore=Skip("it starts empty"),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("cache", CacheSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, lifecycle=_lifecycle)
