"""The ports of Prometheus, Alertmanager and the exporters."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, LOOPBACK, Port, Source
from fournines.cluster.topology import Cluster
from fournines.layers.monitoring import alertmanager, exporters, prometheus


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """With TLS, Alertmanager's gossip uses only TCP."""
    controllers, peers = cluster.controllers, (Source.CONTROLLERS,)
    yield Port(prometheus.PORT, "Prometheus", controllers, "management", (*peers, Source.METRICS_CLIENTS),
               encryption="TLS")
    yield Port(alertmanager.PORT, "Alertmanager", controllers, "management", peers, CERTIFICATE, "TLS")
    for protocol in ("tcp",) if cluster.tls.backends else ("tcp", "udp"):
        yield Port(alertmanager.CLUSTER_PORT, "Alertmanager's cluster", controllers, "management", peers,
                   CERTIFICATE, "TLS", protocol)
    yield Port(exporters.PROXY_PORT, "proxy to the exporters", cluster.nodes, "management", peers,
               CERTIFICATE, "TLS")
    yield Port(exporters.BLACKBOX_PORT, "blackbox exporter", controllers, LOOPBACK, ())
    for job, nodes in exporters.nodes_of(cluster).items():
        if nodes:
            yield Port(exporters.PORTS[job], f"{job} exporter", nodes, LOOPBACK, ())
