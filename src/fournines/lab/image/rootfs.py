"""A node's root file system: its own files, in an overlay on top of the image.

Only ``trust``, ``write``, ``mount`` and ``unmount`` do I/O.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from dataclasses import dataclass
from itertools import count
from pathlib import Path

from fournines.cluster.topology import Cluster, Node
from fournines.lab.network.bridges import segments
from fournines.lab.network.ports import ports_of
from fournines.lab.paths import NodePaths
from fournines.lab.process import run

TRUSTED = "etc/ssl/certs/ca-certificates.crt"
INTERFACES = "etc/network/interfaces"
_LOOP_DEVICES = 256


@dataclass(frozen=True, slots=True)
class OwnFile:
    """A file that is specific to one node."""

    path: str
    """Without the leading slash."""
    content: bytes
    mode: int = 0o644


def own_files(cluster: Cluster, node: Node, *, login_key: bytes, host_private: bytes,
              host_public: bytes) -> tuple[OwnFile, ...]:
    """Name, identity, addresses and keys of one node."""
    return (
        OwnFile("etc/hostname", f"{node.name}\n".encode()),
        OwnFile("etc/hosts", hosts(cluster).encode()),
        OwnFile("etc/machine-id", f"{uuid.uuid4().hex}\n".encode(), 0o444),
        OwnFile(INTERFACES, interfaces(cluster, node).encode()),
        OwnFile("etc/ssh/ssh_host_ed25519_key", host_private, 0o600),
        OwnFile("etc/ssh/ssh_host_ed25519_key.pub", host_public),
        OwnFile("root/.ssh/authorized_keys", login_key, 0o600),
    )


def trust(image: Path, authority: bytes) -> tuple[OwnFile, ...]:
    """The files that add a CA certificate (PEM) to a node's trust store. update-ca-certificates(8) would take
    seconds on each node."""
    known = (image / TRUSTED).read_bytes()
    return (OwnFile(TRUSTED, known + authority),
            OwnFile("usr/local/share/ca-certificates/fournines-lab.crt", authority))


def loop_devices() -> OwnFile:
    """Gives a container the host's loop devices. It has no devtmpfs, in which new ones would appear."""
    lines = ["c /dev/loop-control 0600 - - - 10:237\n"]
    lines += [f"b /dev/loop{number} 0600 - - - 7:{number}\n" for number in range(_LOOP_DEVICES)]
    return OwnFile("etc/tmpfiles.d/loop-devices.conf", "".join(lines).encode())


def networks_of(cluster: Cluster, node: Node) -> Mapping[str, str]:
    """Interface name in the node for each network and provider network that it is on, in the order of the
    cluster file. Those that the file does not name are ``eth0`` and so on."""
    named = {**{name: cluster.interface(node, name) for name in node.addresses}, **cluster.switch_ports(node)}
    taken = {interface.partition(".")[0] for interface in named.values()}
    free = (name for number in count() if (name := f"eth{number}") not in taken)
    return {name: named[name] or next(free) for name in segments(cluster) if name in named}


def hosts(cluster: Cluster) -> str:
    """/etc/hosts. It has no 127.0.1.1 line, because a node's name must resolve to a reachable address."""
    lines = ["127.0.0.1 localhost", "::1 localhost ip6-localhost ip6-loopback"]
    lines += [f"{node.management} {node.name}" for node in cluster.nodes]
    return "".join(f"{line}\n" for line in lines)


def interfaces(cluster: Cluster, node: Node) -> str:
    """/etc/network/interfaces. Addresses are static, as on a server, so they survive a link cut."""
    names = networks_of(cluster, node)
    stanzas = {"lo": "loopback\n"}
    stanzas |= {port.name: "manual\n" for port in ports_of(names)}
    stanzas |= dict.fromkeys(names.values(), "manual\n")
    for name, address in node.addresses.items():
        stanzas[names[name]] = f"static\n    address {address}/{cluster.networks[name].cidr.prefixlen}\n"
    for port in (port for port in ports_of(names) if port.bonded):
        stanzas[port.name] += (f"    bond-slaves {' '.join(port.members)}\n    bond-mode active-backup\n"
                               "    bond-miimon 100\n")
    return "source /etc/network/interfaces.d/*\n\n" + "\n".join(
        f"auto {name}\niface {name} inet {settings}" for name, settings in stanzas.items())


def write(paths: NodePaths, files: tuple[OwnFile, ...]) -> None:
    """Create the node's directories and write its files into the overlay's upper layer."""
    for directory in (paths.upper, paths.work, paths.root, paths.srv):
        directory.mkdir(parents=True, mode=0o755)
        directory.chmod(0o755)   # whatever the umask: the upper directory is the node's root directory
    for file in files:
        path = paths.upper / file.path
        for above in reversed(path.relative_to(paths.upper).parents):
            directory = paths.upper / above
            private = above.parts[:1] == ("root",)
            directory.mkdir(exist_ok=True)
            directory.chmod(0o700 if private else 0o755)
        path.write_bytes(file.content)
        path.chmod(file.mode)


def mount(paths: NodePaths, image: Path, name: str) -> None:
    """Mount the overlay of the node's files and the image."""
    run(["mount", "-t", "overlay", name, "-o",
         f"lowerdir={image},upperdir={paths.upper},workdir={paths.work}", str(paths.root)])


def unmount(paths: NodePaths) -> None:
    """Does nothing if it is not mounted."""
    while paths.root.is_mount():
        run(["umount", str(paths.root)])
