"""The files of the host layer: names, kernel settings, time."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Mapping

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Layout
from fournines.formats import hosts, sysctl, systemd
from fournines.formats.document import notice, writable
from fournines.layers.host.health import OWN_STRATUM
from fournines.layers.host.spec import HostSpec

HOSTS_FILE = "/etc/hosts"
SYSCTL_FILE = "/etc/sysctl.d/90-fournines.conf"

OWNER_FILE = "/etc/fournines/owner"
OWNER_SECRET = "host.owner"   # noqa: S105 - the name of one

DIRECTORIES = (NodeDirectory("/etc/fournines"), NodeDirectory("/usr/lib/fournines"),
               NodeDirectory("/var/lib/fournines"))


def files_by_node(cluster: Cluster, timers: Timers, spec: HostSpec,
                  owner: str) -> dict[str, tuple[NodeFile, ...]]:
    """Everything that the layer writes, by node. ``owner`` is the secret that identifies the deployment."""
    shared = _shared_files(cluster, timers, owner)
    return {node.name: (*shared, *_own_files(cluster, spec, node)) for node in cluster.nodes}


def files(cluster: Cluster, timers: Timers, spec: HostSpec, node: Node, owner: str) -> tuple[NodeFile, ...]:
    """Everything that the layer writes on one node."""
    return (*_shared_files(cluster, timers, owner), *_own_files(cluster, spec, node))


def _shared_files(cluster: Cluster, timers: Timers, owner: str) -> tuple[NodeFile, ...]:
    return (NodeFile(OWNER_FILE, _known_by(owner), claims=True),
            NodeFile(SYSCTL_FILE, sysctl.emit(sysctl.document(kernel(timers))).encode()),
            NodeFile(time_drop_in_path(cluster.platform.distribution.layout),
                     systemd.emit(time_drop_in()).encode()))


def _own_files(cluster: Cluster, spec: HostSpec, node: Node) -> tuple[NodeFile, ...]:
    return (NodeFile(HOSTS_FILE, hosts.emit(names(cluster, spec, node)).encode()),
            NodeFile(cluster.platform.distribution.layout.chrony_config, time(cluster, spec, node).encode()))


def _known_by(owner: str) -> bytes:
    """A hash that identifies the secret store without revealing it.

    Applying a copy of the cluster file without its store would create new secrets, and replace every
    password, key and cookie of a running cluster."""
    return hashlib.sha256(owner.encode()).hexdigest().encode() + b"\n"


def names(cluster: Cluster, spec: HostSpec, node: Node | None = None) -> hosts.Document:
    """/etc/hosts of ``node``, so that the cluster needs no name server.

    Controllers and arbitrators list every node. Other nodes list those and themselves, so adding a compute
    node changes no other compute node."""
    known = cluster.nodes if node is None or node in cluster.voters else (*cluster.voters, node)
    return hosts.document([*((each.management, each.names) for each in known),
                           *((vip.address, [vip.fqdn]) for vip in cluster.vips.values() if vip.fqdn),
                           *((address, [name]) for name, address in spec.hosts.items())])


def kernel(timers: Timers) -> Mapping[str, int]:
    """Values by sysctl name. All belong to the network namespace, so they work in containers too."""
    return {
        # HAProxy binds the VIP on every node, and services bind addresses before they are up.
        "net.ipv4.ip_nonlocal_bind": 1,
        # See cluster/timers/kernel.py: none of these is short enough to end an SSH session at a brief outage.
        "net.ipv4.tcp_retries2": timers.count("tcp.retries2"),
        "net.ipv4.tcp_syn_retries": timers.count("tcp.syn_retries"),
        # Frequent probes, so that a waiting client gets its reset soon after a VIP has moved.
        "net.ipv4.tcp_keepalive_time": round(timers.seconds("tcp.keepalive_time")),
        "net.ipv4.tcp_keepalive_intvl": round(timers.seconds("tcp.keepalive_interval")),
        "net.ipv4.tcp_keepalive_probes": timers.count("tcp.keepalive_probes"),
        # After a failover all clients connect at once, and a full queue costs each a second.
        "net.core.somaxconn": 4096,
    }


def time(cluster: Cluster, spec: HostSpec, node: Node) -> str:
    """chrony.conf(5). Controllers and arbitrators are time servers. The other nodes follow the
    controllers."""
    layout = cluster.platform.distribution.layout
    lines: list[tuple[str, ...]] = [
        *(_time_server(cluster, spec, node) if node in cluster.voters else _sources(cluster.controllers)),
        ("keyfile", layout.chrony_keys),
        ("driftfile", "/var/lib/chrony/chrony.drift"),
        ("rtcsync",),
        # Step the clock only at boot. Later it is slewed, which is safer for databases.
        ("makestep", "1", "3"),
        ("leapsectz", "right/UTC"),
    ]
    return notice() + "".join(" ".join(writable(word, layout.chrony_config, refuse=" #!%;")
                                       for word in line) + "\n" for line in lines)


def _time_server(cluster: Cluster, spec: HostSpec, node: Node) -> Iterator[tuple[str, ...]]:
    """With ``local orphan`` they elect one of themselves as the source if no external server answers."""
    yield from ([("server", name, "iburst") for name in spec.time_servers]
                or [("pool", spec.time_pool, "iburst")])
    yield from _sources(each for each in cluster.voters if each != node)
    yield ("local", "stratum", str(OWN_STRATUM), "orphan")
    yield from (("allow", str(subnet)) for subnet in cluster.networks["management"].subnets)
    yield ("bindaddress", str(node.management))


def _sources(nodes: Iterable[Node]) -> Iterator[tuple[str, ...]]:
    """At the default poll interval, nodes without an external server took two minutes to agree."""
    return (("server", str(each.management), "iburst", "minpoll", "2", "maxpoll", "6") for each in nodes)


def time_drop_in_path(layout: Layout) -> str:
    """Where the drop-in of chrony's unit is written."""
    return f"/etc/systemd/system/{layout.chrony_unit}.d/fournines.conf"


def time_drop_in() -> systemd.Document:
    """In a container, which systemd marks with a file, the clock belongs to the host and chronyd only
    measures (-x). The package's condition would skip the unit there for lack of the capability."""
    only_measure = "$([ -e /run/systemd/container ] && echo -x)"
    return systemd.document({
        "Unit": {"ConditionCapability": ""},
        "Service": {"ExecStart": ["", "!" + systemd.command(
            ["/bin/sh", "-c", f"exec /usr/sbin/chronyd $DAEMON_OPTS {only_measure}"])]}})
