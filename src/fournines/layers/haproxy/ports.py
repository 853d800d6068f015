"""The ports of HAProxy and Keepalived themselves. Each service declares its port on the VIPs."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import LOOPBACK, Port, Source, replication
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends, tls
from fournines.layers.haproxy import alive, haproxy_config, metrics, vrrp_quorum


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """With TLS behind the VIPs, each HTTP listener has a second port for the other controllers."""
    nodes, peers = cluster.controllers, (Source.CONTROLLERS,)
    for network in dict.fromkeys(vip.network for vip in cluster.vips.values()):
        yield Port(0, "VRRP", nodes, network, peers, protocol="vrrp")
    for network in dict.fromkeys(("management", replication(cluster))):
        yield Port(vrrp_quorum.PORT, "VRRP quorum daemon", nodes, network, peers, protocol="udp")
    yield Port(haproxy_config.PEERS_PORT, "HAProxy peers", nodes, replication(cluster), peers)
    yield Port(alive.REACH_PORT, "HAProxy reachability check", nodes, "management", peers)
    yield Port(alive.ALIVE_PORT, "HAProxy health check", nodes, LOOPBACK, ())
    if metrics.is_for_clients(cluster):
        yield Port(metrics.PORT, "HAProxy metrics, if enabled", nodes, "management",
                   (Source.METRICS_CLIENTS,))
    elif backends.is_monitored(cluster):
        yield Port(metrics.PORT, "HAProxy metrics", nodes, LOOPBACK, ())
    for listener in requests.listeners if cluster.tls.backends else ():
        if listener.mode == "http":
            yield Port(tls.backend_port(listener.port), f"{listener.name}, from other controllers", nodes,
                       "management", peers, "as on the VIP", "TLS")
