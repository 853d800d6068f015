"""The ports of GlusterFS."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import Port, Source, replication
from fournines.cluster.topology import Cluster
from fournines.layers.glusterfs import artifacts

_GLUSTERD_PORT = 24007


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Each controller has a brick and mounts the volume."""
    members, network, peers = cluster.controllers, replication(cluster), (Source.CONTROLLERS,)
    first, last = artifacts.PORTS
    yield Port(_GLUSTERD_PORT, "glusterd", members, network, peers, "source address")
    yield Port(first, "Gluster bricks", members, network, peers, "source address", last=last)
