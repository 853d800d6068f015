"""HAProxy's built-in Prometheus exporter."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import MetricsEndpoint
from fournines.cluster.topology import Cluster, Node
from fournines.formats import haproxy
from fournines.layers.common import backends
from fournines.layers.haproxy.spec import LoadbalancerSpec

PORT = 9101   # as the former haproxy_exporter had
_CONNECTIONS = 10
_KEPT = ("haproxy_backend_(active_servers|backup_servers|current_queue|current_sessions|http_responses_total|"
         ".*_time_average_seconds)")


def is_for_clients(cluster: Cluster) -> bool:
    """Whether the cluster file asks for it, for a Prometheus of the operator's."""
    return (cluster.spec(LoadbalancerSpec) or LoadbalancerSpec()).metrics


def _address(cluster: Cluster, node: Node) -> str:
    return backends.metrics_address(node, for_clients=is_for_clients(cluster))


def endpoint(cluster: Cluster) -> MetricsEndpoint:
    """Each server's own metrics would be most of all that Prometheus stores."""
    addresses = {node.name: _address(cluster, node) for node in cluster.controllers}
    return MetricsEndpoint("haproxy", addresses, PORT, "/metrics?scope=backend", _KEPT, is_urgent=True)


def sections(cluster: Cluster, node: Node) -> Iterator[haproxy.Section]:
    """A frontend on the node and not on a VIP, so that each HAProxy is scraped."""
    if is_for_clients(cluster) or backends.is_monitored(cluster):
        yield haproxy.section("frontend", "metrics", (
            ("bind", f"{_address(cluster, node)}:{PORT}"),
            ("maxconn", _CONNECTIONS),
            ("no", "log"),
            ("http-request", "use-service", "prometheus-exporter", "if", "{", "path", "/metrics", "}"),
            ("http-request", "return", "status", 404)))
