"""The ports of Corosync and its arbitrator."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, Port, Source, replication
from fournines.cluster.topology import Cluster
from fournines.layers.pacemaker import arbitrator

_COROSYNC_PORT = 5405   # of link 0; knet adds the link's number


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Link 0 is on the management network, and link 1 on the replication network."""
    peers = (Source.CONTROLLERS,)
    for link, network in enumerate(dict.fromkeys(("management", replication(cluster)))):
        yield Port(_COROSYNC_PORT + link, f"Corosync link {link}", cluster.controllers, network, peers,
                   "shared key", "AES-256, also without tls", protocol="udp")
    yield Port(arbitrator.PORT, "corosync-qnetd", cluster.arbitrators, "management", peers,
               CERTIFICATE, "TLS, also without tls")
