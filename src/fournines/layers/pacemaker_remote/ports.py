"""The port of pacemaker-remote."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import Port, Source
from fournines.cluster.topology import Cluster

_REMOTE_PORT = 3121


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Any member of Pacemaker's cluster may hold the connection to a compute."""
    if cluster.remote_nodes:
        yield Port(_REMOTE_PORT, "pacemaker-remote", cluster.remote_nodes, "management",
                   (Source.CONTROLLERS,), "shared key", "TLS, also without tls")
