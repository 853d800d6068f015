"""A lab's SSH keys: one login key pair for all nodes, and a host key for each."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from ipaddress import IPv4Address
from pathlib import Path

from fournines.cluster.topology import Node
from fournines.durable import write_durably
from fournines.lab.network.dial import dial

KIND = "ssh-ed25519"
PUBLIC_FILE = 0o644


def make_pair(comment: str) -> tuple[bytes, bytes]:
    """Generate a private and a public key, in OpenSSH's formats."""
    import asyncssh  # imported late, because it loads slowly

    key = asyncssh.generate_private_key(KIND, comment)
    return key.export_private_key(), key.export_public_key()


def known_host(names: Sequence[str | IPv4Address], public: bytes) -> str:
    """A line of a known_hosts file, see sshd(8)."""
    return f"{','.join(map(str, names))} {' '.join(public.decode().split()[:2])}\n"


def remember_host(known_hosts: Path, node: Node, public: bytes = b"") -> None:
    """Record the node's addresses and host key. Without ``public``, it keeps its key."""
    lines = _lines(known_hosts)
    public = public or lines[node.name].partition(" ")[2].encode()
    lines[node.name] = known_host([node.name, *node.addresses.values()], public)
    write_durably(known_hosts, "".join(lines.values()).encode(), PUBLIC_FILE)


def forget_host(known_hosts: Path, name: str) -> None:
    """Remove the node's line."""
    kept = (line for node, line in _lines(known_hosts).items() if node != name)
    write_durably(known_hosts, "".join(kept).encode(), PUBLIC_FILE)


def _lines(known_hosts: Path) -> dict[str, str]:
    """The line of each node."""
    text = known_hosts.read_text() if known_hosts.exists() else ""
    return {line.partition(",")[0]: line for line in text.splitlines(keepends=True)}


def write_login_key(path: Path, comment: str) -> bytes:
    """Write a new key pair to ``path`` and ``path``.pub. Returns the public key."""
    private, public = make_pair(comment)
    write_durably(path, private)
    write_durably(path.with_name(f"{path.name}.pub"), public, PUBLIC_FILE)
    return public


def ssh_config(addresses: Mapping[str, str], namespace: Path, key: Path, known_hosts: Path) -> str:
    """An OpenSSH configuration with which ``ssh -F FILE NODE`` logs in from the lab host. ``addresses`` has
    each node's management address."""
    through = " ".join((f"nsenter --net={namespace}", *dial("%h", "%p")))
    hosts = "".join(f"Host {name}\n    HostName {address}\n" for name, address in addresses.items())
    return (f"{hosts}Host *\n    User root\n    IdentityFile {key}\n    IdentitiesOnly yes\n"
            f"    UserKnownHostsFile {known_hosts}\n    StrictHostKeyChecking yes\n"
            f"    ProxyCommand {through}\n")
