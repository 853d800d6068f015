"""HAProxy's built-in Prometheus exporter."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.topology import Cluster, Node
from fournines.formats import haproxy
from fournines.layers.haproxy.spec import LoadbalancerSpec

PORT = 9101   # as the former haproxy_exporter had
_CONNECTIONS = 10


def is_enabled(cluster: Cluster) -> bool:
    """Whether the cluster file asks for it."""
    return (cluster.spec(LoadbalancerSpec) or LoadbalancerSpec()).metrics


def sections(cluster: Cluster, node: Node) -> Iterator[haproxy.Section]:
    """A frontend on the node's own address, so that each HAProxy is scraped."""
    if is_enabled(cluster):
        yield haproxy.section("frontend", "metrics", (
            ("bind", f"{node.management}:{PORT}"),
            ("maxconn", _CONNECTIONS),
            ("no", "log"),
            ("http-request", "use-service", "prometheus-exporter", "if", "{", "path", "/metrics", "}"),
            ("http-request", "return", "status", 404)))
