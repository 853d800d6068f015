"""The ports of Swift's storage servers. They have neither authentication nor TLS."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import Port, Source
from fournines.cluster.topology import Cluster
from fournines.layers.swift.topology import RSYNC_PORT, SERVER_PORTS, topology


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Only the proxies and the storage nodes may connect."""
    swift, peers = topology(cluster), (Source.CONTROLLERS, Source.STORAGE)
    for kind, number in reversed(SERVER_PORTS.items()):
        yield Port(number, f"Swift {kind} server", swift.storage, "management", peers)
    yield Port(RSYNC_PORT, "rsync for Swift replication and rings", swift.nodes, "management", peers)
