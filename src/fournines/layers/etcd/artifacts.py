"""The files of etcd on each member."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster, Node
from fournines.formats import environment, systemd
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site
from fournines.layers.common.priority import ENGINE_NICE

UNIT = "etcd.service"
PEER_PORT, PEER_TLS_PORT = 2380, 2382
# etcd reads it for each new connection.
IDENTITY = tls.Identity("/etc/fournines/etcd", group="etcd", combined=True)
DROP_IN = f"/etc/systemd/system/{UNIT}.d/fournines.conf"
# Not the package's directory, where an etcd that once ran with defaults has a cluster of its own.
DATA = "/var/lib/etcd/fournines"


def client_url(node: Node, scheme: str = "http") -> str:
    """Where a member serves clients. Both schemes can share the port."""
    return f"{scheme}://{node.management}:{backends.ETCD_PORT}"


def peer_url(node: Node, scheme: str) -> str:
    """Where a member serves the others."""
    return f"{scheme}://{node.replication}:{PEER_TLS_PORT if scheme == 'https' else PEER_PORT}"


def etcdctl(cluster: Cluster, *nodes: Node) -> tuple[str, ...]:
    """The start of a command for any of these members."""
    encrypted = backends.uses_tls(cluster)
    endpoints = ",".join(client_url(node, "https" if encrypted else "http") for node in nodes)
    if not encrypted:
        return ("etcdctl", f"--endpoints={endpoints}")
    return ("etcdctl", f"--endpoints={endpoints}", f"--cacert={IDENTITY.ca}",
            f"--cert={IDENTITY.certificate}", f"--key={IDENTITY.key}")


def settings_path(site: Site) -> str:
    """The environment file of its packaged unit."""
    return f"{site.distribution.layout.environment_files}/etcd"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its environment, its unit's drop-in and its certificate."""
    return (NodeFile(settings_path(site), environment.emit(_settings(site, node)).encode()),
            NodeFile(DROP_IN, systemd.emit(_drop_in(site)).encode()),
            *(IDENTITY.files(site, node) if site.cluster.tls.backends else ()))


def _certificates(prefix: str) -> dict[str, str]:
    """etcd has no accounts here, so clients and peers must present a certificate of the cluster's CA."""
    return {f"{prefix}_CERT_FILE": IDENTITY.certificate, f"{prefix}_KEY_FILE": IDENTITY.key,
            f"{prefix}_TRUSTED_CA_FILE": IDENTITY.ca, f"{prefix}_CLIENT_CERT_AUTH": "true"}


def _settings(site: Site, node: Node) -> environment.Document:
    """A static cluster. A member that has lost its data cannot start a second one: it has no majority."""
    cluster = site.cluster
    best = "https" if cluster.tls.backends else "http"
    schemes = dict.fromkeys((best, "http" if backends.accepts_plain_text(cluster) else best))
    election_ms = round(1000 * min(max(cluster.recovery.recover_within_s / 10, 1), 5))
    return environment.document({
        "ETCD_NAME": node.name,
        "ETCD_DATA_DIR": DATA,
        "ETCD_LISTEN_CLIENT_URLS": ",".join(client_url(node, scheme) for scheme in schemes),
        "ETCD_ADVERTISE_CLIENT_URLS": client_url(node, best),
        "ETCD_LISTEN_PEER_URLS": ",".join(peer_url(node, scheme) for scheme in schemes),
        "ETCD_INITIAL_ADVERTISE_PEER_URLS": peer_url(node, best),
        "ETCD_INITIAL_CLUSTER": ",".join(f"{each.name}={peer_url(each, best)}"
                                         for each in backends.raft_members(cluster)),
        "ETCD_INITIAL_CLUSTER_TOKEN": cluster.name,
        "ETCD_ELECTION_TIMEOUT": election_ms,
        "ETCD_HEARTBEAT_INTERVAL": election_ms // 10,
        # Every lock adds revisions. Without compaction etcd reaches its quota and refuses writes.
        "ETCD_AUTO_COMPACTION_RETENTION": "1h",
        "ETCD_LOG_LEVEL": "warn",
        **(_certificates("ETCD") | _certificates("ETCD_PEER") if cluster.tls.backends else {}),
    })


def _drop_in(site: Site) -> systemd.Document:
    """etcd reports readiness only once it has a quorum, which may take hours after a power loss."""
    return systemd.document({
        "Unit": {"After": "network-online.target", "StartLimitIntervalSec": 0},
        "Service": {"Type": "exec", "Restart": "always", "Nice": ENGINE_NICE,
                    "RestartSec": site.timers.seconds("systemd.restart_delay")},
    })
