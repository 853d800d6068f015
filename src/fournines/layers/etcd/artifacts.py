"""The files of etcd on each member."""

from __future__ import annotations

from fournines.artifacts import environment, systemd
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers import backends
from fournines.layers.layer import Site

UNIT = "etcd.service"
PEER_PORT = 2380
SETTINGS, DROP_IN = FILES = ("/etc/default/etcd", f"/etc/systemd/system/{UNIT}.d/fournines.conf")
# Not the package's directory, where an etcd that once ran with defaults has a cluster of its own.
DATA = "/var/lib/etcd/fournines"


def client_url(node: Node) -> str:
    """Where a member serves clients."""
    return f"http://{node.management}:{backends.ETCD_PORT}"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its environment and its unit's drop-in."""
    return (NodeFile(SETTINGS, environment.emit(_settings(site, node)).encode()),
            NodeFile(DROP_IN, systemd.emit(_drop_in(site)).encode()))


def _peer_url(node: Node) -> str:
    return f"http://{node.replication}:{PEER_PORT}"


def _settings(site: Site, node: Node) -> environment.Document:
    """A static cluster. A member that has lost its data cannot start a second one: it has no majority."""
    cluster = site.cluster
    election_ms = round(1000 * min(max(cluster.recovery.recover_within_s / 10, 1), 5))
    return environment.document({
        "ETCD_NAME": node.name,
        "ETCD_DATA_DIR": DATA,
        "ETCD_LISTEN_CLIENT_URLS": client_url(node),
        "ETCD_ADVERTISE_CLIENT_URLS": client_url(node),
        "ETCD_LISTEN_PEER_URLS": _peer_url(node),
        "ETCD_INITIAL_ADVERTISE_PEER_URLS": _peer_url(node),
        "ETCD_INITIAL_CLUSTER": ",".join(f"{each.name}={_peer_url(each)}"
                                         for each in backends.raft_members(cluster)),
        "ETCD_INITIAL_CLUSTER_TOKEN": cluster.name,
        "ETCD_ELECTION_TIMEOUT": election_ms,
        "ETCD_HEARTBEAT_INTERVAL": election_ms // 10,
        # Every lock adds revisions. Without compaction etcd reaches its quota and refuses writes.
        "ETCD_AUTO_COMPACTION_RETENTION": "1h",
        "ETCD_LOG_LEVEL": "warn",
    })


def _drop_in(site: Site) -> systemd.Document:
    """etcd reports readiness only once it has a quorum, which may take hours after a power loss."""
    return systemd.document({
        "Unit": {"After": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {"Type": "exec", "Restart": "always",
                    "RestartSec": site.timers.seconds("systemd.restart_delay")},
    })
