"""The ports of Ceph's daemons, which are Ceph's defaults."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import LOOPBACK, Port, Source
from fournines.cluster.topology import STORAGE, Cluster
from fournines.layers.ceph import metrics, topology
from fournines.layers.ceph.spec import CephSpec

_SECURE = "secure mode"
_MONITOR_PORTS = {3300: ("v2", _SECURE), 6789: ("v1", "none")}
_FIRST, _LAST = 6800, 7568   # ms_bind_port_min and ms_bind_port_max


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """None for an external cluster. Any node may be given a keyring, so all nodes are clients."""
    spec = cluster.spec(CephSpec)
    if spec is None or spec.external:
        return
    monitors, storage = tuple(map(cluster.node, topology.monitors(cluster))), cluster.with_role(STORAGE)
    clients = (Source.NODES, Source.BACKEND_CLIENTS, *((Source.OTHER_SITE,) if cluster.sites else ()))
    for number, (protocol, encryption) in _MONITOR_PORTS.items():
        yield Port(number, f"Ceph monitor, protocol {protocol}", monitors, spec.public_network, clients,
                   "cephx", encryption)
    servers = (*monitors, *(node for node in storage if node not in monitors))
    yield Port(_FIRST, "Ceph OSDs and manager", servers, spec.public_network, clients, "cephx", _SECURE,
               last=_LAST)
    if metrics.endpoints(cluster):
        yield Port(metrics.PORT, "Ceph metrics", monitors, LOOPBACK, ())
    if "replication" in cluster.networks:
        yield Port(_FIRST, "Ceph OSD replication", storage, "replication", (Source.STORAGE,), "cephx",
                   _SECURE, last=_LAST)
