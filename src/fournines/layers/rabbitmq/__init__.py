"""RabbitMQ: a cluster on all controllers with quorum queues and pause_minority, or in the active-passive
pattern a single broker that Pacemaker moves.

Cluster traffic uses the replication network. Clients connect over the management network or the VIP.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import (
    Contribution,
    Exchange,
    Listener,
    MetricsEndpoint,
    SecretKind,
    SecretNeed,
)
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.common.availability import ModelService, on_controllers
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import (
    Below,
    Drain,
    Forget,
    Lifecycle,
    Resume,
    Skip,
    Stop,
    Upgrade,
    emptying,
)
from fournines.layers.rabbitmq import artifacts, backup, encryption, health, ports, procedures
from fournines.layers.rabbitmq.accounts import DRILL_ACCOUNT
from fournines.layers.rabbitmq.spec import MessagingSpec


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    spec = cluster.spec(MessagingSpec) or MessagingSpec()
    if spec.pattern == "active-passive":
        from fournines.layers.rabbitmq import active_passive

        return active_passive.exchange(cluster, timers, spec)
    addresses = {node.name: artifacts.metrics_address(cluster, node) for node in cluster.controllers}
    metrics = MetricsEndpoint("rabbitmq", addresses, artifacts.METRICS_PORT, keep="rabbitmq_.*")
    return Exchange(
        listeners=_listeners(cluster) if cluster.vips else (), metrics_endpoints=(metrics,),
        secrets=(SecretNeed(artifacts.COOKIE_SECRET, SecretKind.ERLANG_COOKIE),
                 SecretNeed(DRILL_ACCOUNT.secret, SecretKind.PASSWORD)))


def _listeners(cluster: Cluster) -> tuple[Listener, ...]:
    """While clients move to TLS, a second listener serves those that have not."""
    members = tuple(node.name for node in cluster.controllers)
    used = Listener("messaging", cluster.service_vip.name, backends.broker_port(cluster), "messaging",
                    members, mode="tcp", unit=artifacts.BROKER_UNIT, member_tls=backends.uses_tls(cluster))
    if used.member_tls and backends.accepts_plain_text(cluster):
        return used, replace(used, name="messaging-plain", port=artifacts.PORT, unit="", member_tls=False)
    return (used,)


def _contribute(site: Site) -> Contribution:
    spec = site.cluster.spec(MessagingSpec) or MessagingSpec()
    if spec.pattern == "active-passive":
        from fournines.layers.rabbitmq import active_passive

        return active_passive.contribute(site, spec)
    plain = Contribution(
        packages=dict.fromkeys(site.controllers, site.distribution.packages.broker),
        files={node.name: artifacts.files(site, node) for node in site.cluster.controllers},
        services=procedures.services(site),
        steps=procedures.steps(site),
        probes=health.probes(site),
        invariants=health.invariants(site),
        members=(health.members(site),))
    return encryption.added_to(plain, site) if site.cluster.tls.backends else plain


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    return [on_controllers(cluster, "messaging", "messaging")]


def _lifecycle() -> Lifecycle:
    from fournines.layers.rabbitmq import departure, maintenance

    return Lifecycle(
        drain={Drain.DATA: maintenance.drain},
        resume={Resume.CLIENTS: maintenance.resume},
        depart={Forget.MEMBERS: departure.forget, Forget.RECORDS: departure.delete_rpc_queues},
        stop=Stop(erase=emptying(artifacts.DATADIR)),
        restore=Skip("its dataset is enough"),
        upgrade=Upgrade(stop_first=True),
        availability=_availability)


LAYER = Layer("messaging", MessagingSpec, after=("host", "storage", "san"), exchange=_exchange,
              contribute=_contribute, ports=ports.ports, datasets=backup.datasets, lifecycle=_lifecycle)
