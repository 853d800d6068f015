"""Addresses and names that several layers of a cloud must agree on. Layers never import each other."""

from __future__ import annotations

import hashlib
import uuid
from collections.abc import Iterable, Mapping
from typing import Any

from fournines.cluster.topology import CONTROLLER, MOST_RAFT_MEMBERS, Cluster, Node, Stage
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity

ETCD_PORT = 2379
NORTHBOUND_PORT, SOUTHBOUND_PORT = 6641, 6642
OVSDB_LOCAL_PORT, OVN_RELAY_PORT = 6640, 16652
BROKER_PORT, BROKER_TLS_PORT = 5672, 5671
VIRTUAL_HOST = "/"
"""RabbitMQ's for Nova and for all notifications."""
CACHE_PORT, CACHE_TLS_PORT = 11211, 11212
CACHE_TUNNEL = "127.0.0.2"
"""Where a controller's HAProxy takes plain memcached connections, which it sends to the VIP over TLS."""
PHYSICAL_NETWORK = "external"
"""Neutron's and OVN's name for the network that has the floating IPs."""
EXTERNAL_BRIDGE = "br-ex"
HTTP_PORT, HTTPS_PORT = 80, 443
METADATA_PORT, CONSOLE_PORT, SPICE_PORT = 8775, 6080, 6082
NOVA_PORT, MASAKARI_PORT = 8774, 15868
FENCED_REASON = "fenced, and evacuated by Masakari"
"""The reason with which a recovery disables a compute service."""
CONSOLE_UNIT = "nova-novncproxy.service"
CONSOLE_PAGE, SPICE_PAGE = "/vnc_lite.html", "/spice_auto.html"
METADATA_SECRET = "api.nova.metadata"  # noqa: S105 - its name in the secret store
IMAGES_POOL, VOLUMES_POOL, DISKS_POOL = "images", "volumes", "vms"
CEPH_CONFIG = "/etc/ceph/ceph.conf"
LOOPBACK = "127.0.0.1"
SQL_SOCKET = "/run/mysqld/mysqld.sock"
SQL_HEALTH_ACCOUNT = "fournines-health"
"""Both a system user and an SQL account on each member of Galera, as unix_socket requires."""

_OVN_TLS_OFFSET = 10000


def is_monitored(cluster: Cluster) -> bool:
    """Whether the layers must provide their metrics."""
    return "monitoring" in cluster.layers


def metrics_address(node: Node, *, for_clients: bool) -> str:
    """Where an engine serves its metrics. The layer monitoring needs only loopback."""
    return str(node.management) if for_clients else LOOPBACK


def uses_tls(cluster: Cluster) -> bool:
    """Whether the clients of the back ends connect with TLS."""
    return cluster.tls.backends >= Stage.USE


def accepts_plain_text(cluster: Cluster) -> bool:
    """Whether the back ends accept connections without TLS."""
    return cluster.tls.backends < Stage.REQUIRE


def broker_port(cluster: Cluster) -> int:
    """The port that AMQP clients connect to."""
    return BROKER_TLS_PORT if uses_tls(cluster) else BROKER_PORT


def rpc_virtual_hosts(cluster: Cluster) -> tuple[str, ...]:
    """The broker's virtual hosts that carry the services' calls: Nova's, and that of the others."""
    return tuple(dict.fromkeys((VIRTUAL_HOST, cluster.specs.messaging.rpc_virtual_host)))


def cache_port(cluster: Cluster) -> int:
    """The port of memcached on the VIP."""
    return CACHE_TLS_PORT if uses_tls(cluster) else CACHE_PORT


def cache_address(cluster: Cluster) -> str:
    """Where a controller's services reach the active memcached, at ``CACHE_PORT`` and in plain text."""
    return CACHE_TUNNEL if uses_tls(cluster) else str(cluster.service_vip.address)


def consoles(cluster: Cluster) -> tuple[str, ...]:
    """The kinds of graphical console that instances get."""
    return cluster.specs.compute.consoles


def has_local_disks(cluster: Cluster) -> bool:
    """Whether instances keep their disks on the computes."""
    return cluster.specs.compute.disks == "local"


def volume_packages(cluster: Cluster) -> tuple[str, ...]:
    """What a controller or a compute needs to attach the volumes of Cinder's further back ends."""
    nfs = cluster.platform.distribution.packages.nfs_client
    further = cluster.specs.api.volume_backends.values()
    return tuple(dict.fromkeys(name for each in further for name in (nfs if each.nfs else each.packages)))


def availability_zone(cluster: Cluster, node: Node) -> str:
    """Of a compute or gateway. Empty if the cloud has no zones."""
    return node.domains.get(cluster.specs.api.availability_zones, "")


def ovn_tls_port(port: int) -> int:
    """The TLS counterpart of one of OVN's ports. ovsdb-server cannot serve both protocols on one."""
    return port + _OVN_TLS_OFFSET


def raft_members(cluster: Cluster) -> tuple[Node, ...]:
    """The controllers that run etcd and OVN's databases. More than five would only slow writes down."""
    return cluster.controllers[:MOST_RAFT_MEMBERS]


def ovn_remotes(cluster: Cluster, port: int) -> str:
    """All members of one OVN database, as its clients take them."""
    protocol, port = ("ssl", ovn_tls_port(port)) if uses_tls(cluster) else ("tcp", port)
    return ",".join(f"{protocol}:{node.management}:{port}" for node in raft_members(cluster))


def chassis_remotes(cluster: Cluster, node: Node) -> str:
    """Where a chassis reaches the southbound database. With TLS, only controllers bypass its relays."""
    if node.has(CONTROLLER) or not uses_tls(cluster):
        return ovn_remotes(cluster, SOUTHBOUND_PORT)
    return ",".join(f"ssl:{each.management}:{OVN_RELAY_PORT}" for each in raft_members(cluster))


def simulated_computes(cluster: Cluster) -> tuple[str, ...]:
    """Their host names."""
    return tuple(f"sim{number}" for number in range(1, cluster.specs.compute.simulated + 1))


def ceph_user(cluster: Cluster, usual: str) -> str:
    """The name of a service's Ceph user. An external cluster may have another."""
    ceph: Any = cluster.layers["ceph"]
    return str(ceph.user(usual))


def ceph_key_digest(secrets: Mapping[str, str], user: str) -> str:
    """It changes with the user's key, in a built-in or an external cluster."""
    key = secrets.get(f"ceph.client.{user}", "") + secrets.get(f"ceph.external.client.{user}", "")
    return hashlib.sha256(key.encode()).hexdigest()[:16]


def ceph_pool(cluster: Cluster, usual: str) -> str:
    """The name of a service's pool. An external cluster may have another."""
    ceph: Any = cluster.layers["ceph"]
    return str(ceph.pool(usual))


def libvirt_secret(cluster: Cluster, ceph_user: str) -> str:
    """The UUID under which libvirt keeps a Ceph user's key. Cinder stores it in each attachment."""
    return str(uuid.uuid5(uuid.NAMESPACE_DNS, f"{ceph_user}.{cluster.name}.fournines.invalid"))


def require_layers(cluster: Cluster, what: str, where: str, layers: Iterable[str]) -> None:
    """Raise ClusterFileError for each of ``layers`` that the cluster file lacks."""
    findings = [Finding(Severity.ERROR, f"{what} needs the layer {name}", f"add {name}: under layers",
                        where=where) for name in layers if name not in cluster.layers]
    if findings:
        raise ClusterFileError(findings)


def require_nodes(cluster: Cluster, layer: str, role: str, least: int) -> None:
    """Raise ClusterFileError if fewer than ``least`` nodes have the role."""
    found = len(cluster.with_role(role))
    if found < least:
        raise ClusterFileError([Finding(
            Severity.ERROR, f"the layer {layer} needs {least} or more nodes with the role {role}, and the "
            f"file has {found}", f"add {role} to the roles of more nodes", where=f"layers.{layer}")])
