"""The ports of OVN and Open vSwitch."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, LOOPBACK, Port, Source, replication, with_tls
from fournines.cluster.topology import COMPUTE, Cluster
from fournines.layers.common import backends
from fournines.layers.ovn import central, chassis
from fournines.layers.ovn.spec import OvnSpec

_GENEVE_PORT = 6081


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Each chassis reads the southbound database, with TLS through a relay unless it is a controller."""
    spec, members = cluster.spec(OvnSpec), backends.raft_members(cluster)
    if spec is None:
        return
    peers, each_chassis = (Source.CONTROLLERS,), (Source.COMPUTES, Source.GATEWAYS)
    is_relayed = not backends.accepts_plain_text(cluster) and not cluster.tls.former_keys
    readers = peers if is_relayed else (*peers, *each_chassis)
    for database, clients in ((central.NORTHBOUND, peers), (central.SOUTHBOUND, readers)):
        name = f"OVN {database.title}"
        for port in (Port(database.port, f"{name} database", members, "management", clients),
                     Port(database.raft_port, f"{name} Raft", members, replication(cluster), peers)):
            yield from with_tls(cluster, port, backends.ovn_tls_port(port.number))
    if backends.uses_tls(cluster):
        yield Port(backends.OVN_RELAY_PORT, "OVN southbound relay", members, "management", each_chassis,
                   CERTIFICATE, "TLS")
    yield Port(_GENEVE_PORT, "Geneve tunnels", chassis.nodes(cluster), spec.tunnel_network, each_chassis,
               protocol="udp")
    yield Port(backends.OVSDB_LOCAL_PORT, "Open vSwitch database", cluster.with_role(COMPUTE), LOOPBACK, ())
