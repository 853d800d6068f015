"""Rules about settings that take a directory, a port or a name from the nodes' operating system."""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import IPv4Address
from pathlib import PurePosixPath

from fournines.cluster.document import Path, Problem
from fournines.cluster.risks import unless_accepted
from fournines.cluster.specs import Volume
from fournines.cluster.topology import Cluster

# A mount on one of these, or on a directory above one, hides what a node needs to run or to be managed.
_SYSTEM_DIRECTORIES = tuple(map(PurePosixPath, (
    "/bin", "/boot", "/dev", "/etc/corosync", "/etc/drbd.d", "/etc/fournines", "/etc/ssh", "/etc/systemd",
    "/home", "/lib", "/lib64", "/proc", "/root", "/run", "/sbin", "/sys", "/tmp", "/usr/bin",  # noqa: S108
    "/usr/lib", "/usr/local", "/usr/sbin", "/usr/share", "/var/cache", "/var/lib/corosync", "/var/lib/dpkg",
    "/var/lib/fournines", "/var/lib/pacemaker", "/var/log", "/var/run")))
_SSH_PORT, _FIRST_UNPRIVILEGED_PORT = 22, 1024


def system_risks(cluster: Cluster) -> Iterator[Problem]:
    """The problems of all DRBD ports and entries for /etc/hosts."""
    yield from _drbd_ports(cluster)
    yield from _host_names(cluster)


def hidden_mounts(cluster: Cluster) -> Iterator[Problem]:
    """Volumes that hide the system's files, or one another."""
    for problem in _mounts(cluster):
        yield from unless_accepted("hidden-mount", cluster.accepted_risks, problem)


def _mounts(cluster: Cluster) -> Iterator[Problem]:
    volumes: list[tuple[Path, Volume]] = []
    for layer, setting, listed in (("san", "volumes", cluster.specs.san.volumes),
                                   ("storage", "resources", cluster.specs.storage.resources)):
        for index, volume in enumerate(listed):
            volumes.append((("layers", layer, setting, index, "mount"), volume))
    for path, volume in volumes:
        if any(directory.is_relative_to(volume.mount) for directory in _SYSTEM_DIRECTORIES):
            yield Problem(path, f"volume {volume.name} is mounted over {volume.mount}, and hides the "
                          "system's files there", f"write a directory of its own, such as /srv/{volume.name}")
            continue
        for _, other in volumes:
            if other is not volume and PurePosixPath(other.mount).is_relative_to(volume.mount):
                yield Problem(path, f"volume {volume.name} on {volume.mount} can hide volume {other.name} on "
                              f"{other.mount}, because they move separately",
                              "mount neither inside the other")


def _drbd_ports(cluster: Cluster) -> Iterator[Problem]:
    ssh = {_SSH_PORT, *(node.reach.port for node in cluster.controllers)}
    for index, volume in enumerate(cluster.specs.storage.resources):
        if volume.port in ssh or volume.port < _FIRST_UNPRIVILEGED_PORT:
            owner = "the port of SSH" if volume.port in ssh else "reserved for system services"
            yield Problem(("layers", "storage", "resources", index, "port"),
                          f"DRBD resource {volume.name} has port {volume.port}, which is {owner}",
                          "write a free port; DRBD usually uses ports from 7700")


def _host_names(cluster: Cluster) -> Iterator[Problem]:
    """Resolvers ignore case, and return the addresses of all lines with a name."""
    entries = cluster.specs.host.hosts
    owners = {name: (f"node {node.name}", node.management) for node in cluster.nodes for name in node.names}
    owners |= {vip.fqdn: (f"VIP {vip.name}", vip.address) for vip in cluster.vips.values() if vip.fqdn}
    owners |= dict.fromkeys(("localhost", "localhost.localdomain", "ip6-localhost", "ip6-loopback"),
                            ("the loopback interface", IPv4Address("127.0.0.1")))
    for name, address in entries.items():
        owner, usual = owners.get(name.lower().removesuffix("."), ("", address))
        if address != usual:
            yield Problem(("layers", "host", "hosts", name), f"hosts gives {name} the address {address}, but "
                          f"that is the name of {owner} ({usual})", "remove the entry, or use another name")
