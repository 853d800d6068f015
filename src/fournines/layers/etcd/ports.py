"""The ports of etcd."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, Port, Source, replication, with_tls, with_vip
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.etcd import artifacts


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Cinder's locks are its only use."""
    members = backends.raft_members(cluster)
    yield from with_vip(cluster, Port(backends.ETCD_PORT, "etcd", cluster.controllers, "management",
                                      (Source.CONTROLLERS, Source.BACKEND_CLIENTS), CERTIFICATE, "TLS"))
    peers = Port(artifacts.PEER_PORT, "etcd peers", members, replication(cluster), (Source.CONTROLLERS,))
    yield from with_tls(cluster, peers, artifacts.PEER_TLS_PORT)
