"""The ports that a layer listens on. The firewall and the reference page of ports are derived from them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum

from fournines.cluster.topology import Cluster, Node, Vip

LOOPBACK = ""
CERTIFICATE = "client certificate"


class Source(StrEnum):
    """Who may connect to a port. The last three are lists in the settings of the firewall layer."""

    ANYONE = "anyone"
    MANAGEMENT = "the management network"
    NODES = "all nodes"
    CONTROLLERS = "controllers"
    COMPUTES = "computes"
    STORAGE = "storage nodes"
    GATEWAYS = "gateways"
    OTHER_SITE = "the other site's controllers"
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


def with_vip(cluster: Cluster, *ports: Port) -> tuple[Port, ...]:
    """The members' ports, and the same ports on the service VIP if HAProxy serves them there."""
    balanced = ports if cluster.vips and "loadbalancer" in cluster.layers else ()
    return (*(replace(port, at=cluster.service_vip) for port in balanced), *ports)


def with_tls(cluster: Cluster, port: Port, number: int,
             authentication: str = CERTIFICATE) -> tuple[Port, ...]:
    """A plain port, and its counterpart ``number`` in a cluster with TLS behind the VIPs.

    The plain one stays filtered, because its server closes it only after the firewall has been updated."""
    if not cluster.tls.backends:
        return (port,)
    return (replace(port, encryption="none; closed with TLS"),
            replace(port, number=number, authentication=authentication, encryption="TLS"))
