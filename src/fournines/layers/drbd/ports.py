"""The ports of DRBD."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import Port, Source, replication
from fournines.cluster.topology import Cluster
from fournines.layers.drbd.spec import StorageSpec


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """One for each volume."""
    spec = cluster.spec(StorageSpec)
    for volume in spec.resources if spec else ():
        yield Port(volume.port, "DRBD", cluster.controllers, replication(cluster), (Source.CONTROLLERS,))
