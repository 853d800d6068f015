"""The ports of OVN and Open vSwitch."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import LOOPBACK, Port, Source, replication, with_tls
from fournines.cluster.topology import COMPUTE, Cluster
from fournines.layers import backends
from fournines.layers.ovn import central, chassis
from fournines.layers.ovn.spec import OvnSpec

_GENEVE_PORT = 6081


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Each chassis reads the southbound database. Only Neutron and ovn-northd use the northbound one."""
    spec, members = cluster.spec(OvnSpec), backends.raft_members(cluster)
    if spec is None:
        return
    peers, each_chassis = (Source.CONTROLLERS,), (Source.COMPUTES, Source.GATEWAYS)
    for database, clients in ((central.NORTHBOUND, peers), (central.SOUTHBOUND, (*peers, *each_chassis))):
        name = f"OVN {database.title}"
        for port in (Port(database.port, f"{name} database", members, "management", clients),
                     Port(database.raft_port, f"{name} Raft", members, replication(cluster), peers)):
            yield from with_tls(cluster, port, backends.ovn_tls_port(port.number))
    yield Port(_GENEVE_PORT, "Geneve tunnels", chassis.nodes(cluster), spec.tunnel_network, each_chassis,
               protocol="udp")
    yield Port(backends.OVSDB_LOCAL_PORT, "Open vSwitch database", cluster.with_role(COMPUTE), LOOPBACK, ())
