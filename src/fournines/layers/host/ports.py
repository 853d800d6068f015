"""The ports of the host layer."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import LOOPBACK, Port, Source
from fournines.cluster.topology import Cluster


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Controllers and arbitrators are time servers."""
    yield Port(123, "NTP", cluster.voters, "management", (Source.MANAGEMENT,), protocol="udp")
    yield Port(323, "chronyc's queries to chronyd", cluster.nodes, LOOPBACK, (), protocol="udp")
