"""The ports of RabbitMQ."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, LOOPBACK, Port, Source, replication, with_tls, with_vip
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.rabbitmq import artifacts
from fournines.layers.rabbitmq.spec import MessagingSpec


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """An active-passive broker has no peers, and its Erlang ports are on loopback."""
    spec, members = cluster.spec(MessagingSpec) or MessagingSpec(), cluster.controllers
    peers, network = (Source.CONTROLLERS,), replication(cluster)
    amqp = Port(artifacts.PORT, "AMQP", members, "management",
                (*peers, Source.COMPUTES, Source.BACKEND_CLIENTS), "password")
    if spec.pattern == "active-passive":
        from fournines.layers.rabbitmq.active_passive.artifacts import vip_of

        yield replace(amqp, at=vip_of(cluster, spec))
        return
    yield from with_vip(cluster, *with_tls(cluster, amqp, backends.BROKER_TLS_PORT, "password"))
    yield Port(artifacts.EPMD_PORT, "Erlang port mapper", members, network, peers)
    yield Port(artifacts.DISTRIBUTION_PORT, "Erlang distribution", members, network, peers,
               f"Erlang cookie, {CERTIFICATE}", "TLS")
    if cluster.tls.backends:
        yield Port(artifacts.RELAY_PORT, "relay to Erlang distribution", members, LOOPBACK, (),
                   "Erlang cookie")
    if spec.metrics:
        yield Port(artifacts.METRICS_PORT, "RabbitMQ metrics, if enabled", members, "management",
                   (Source.METRICS_CLIENTS,))
    elif backends.is_monitored(cluster):
        yield Port(artifacts.METRICS_PORT, "RabbitMQ metrics", members, LOOPBACK, ())
