"""The ports that a layer listens on. The firewall and the reference page of ports are derived from them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum

from fournines.cluster.topology import Cluster, Node, Vip

LOOPBACK = ""


class Source(StrEnum):
    """Who may connect to a port. The last three are lists in the settings of the firewall layer."""

    ANYONE = "anyone"
    MANAGEMENT = "the management network"
    NODES = "all nodes"
    CONTROLLERS = "controllers"
    COMPUTES = "computes"
    STORAGE = "storage nodes"
    GATEWAYS = "gateways"
    BACKEND_CLIENTS = "backend_clients"
    API_CLIENTS = "api_clients"
    METRICS_CLIENTS = "metrics_clients"


@dataclass(frozen=True, slots=True)
class Port:
    """A port, or a range of ports, on which some nodes listen."""

    number: int
    purpose: str
    nodes: tuple[Node, ...]
    at: str | Vip
    """The network of the address that clients connect to, a VIP, or ``LOOPBACK``."""
    sources: tuple[Source, ...]
    """A node can always reach its own ports."""
    authentication: str = "none"
    encryption: str = "none"
    """What protects the traffic in a cluster with ``tls: {}``."""
    protocol: str = "tcp"
    """``tcp``, ``udp``, or ``vrrp``, which has no port number."""
    last: int = 0
    """The end of a range, or 0."""


def replication(cluster: Cluster) -> str:
    """The name of the network for traffic between members."""
    return "replication" if "replication" in cluster.networks else "management"


def with_vip(cluster: Cluster, port: Port) -> tuple[Port, ...]:
    """A members' port, and the same port on the service VIP if HAProxy serves it there."""
    balanced = cluster.vips and "loadbalancer" in cluster.layers
    return (replace(port, at=cluster.service_vip), port) if balanced else (port,)
