"""The port of Neutron's Linux bridge agent."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import Port, Source
from fournines.cluster.topology import Cluster

_VXLAN_PORT = 8472   # the kernel's default


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Hypervisors are not nodes of such a cluster, so they must be among ``backend_clients``."""
    yield Port(_VXLAN_PORT, "VXLAN tunnels", cluster.controllers, "management",
               (Source.CONTROLLERS, Source.BACKEND_CLIENTS), protocol="udp")
