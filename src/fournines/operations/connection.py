"""Connections to the nodes, either into the cluster's lab or over SSH."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.errors import FourninesError
from fournines.lab.paths import Paths
from fournines.operations.context import Opened

if TYPE_CHECKING:
    from fournines.transport.channel import Transport
    from fournines.transport.node import Node
    from fournines.transport.openssh import SshFiles


class Via(StrEnum):
    """Which nodes to use."""

    AUTO = "auto"   # the lab's if it is running, else the real hosts
    LAB = "lab"
    SSH = "ssh"


@asynccontextmanager
async def connected(opened: Opened, via: Via = Via.AUTO,
                    ssh_config: Path | None = None) -> AsyncIterator[Mapping[str, Node]]:
    """Yield all nodes by name, and close their connections afterwards.

    Controllers and arbitrators start connecting at once. The other nodes connect on demand, within the limits
    of ``nodes.pool``.
    """
    from fournines.transport.pipe import PipeNode
    from fournines.transport.pool import Pool

    transports = transports_of(opened, via, ssh_config)
    pool, voters = Pool(), {node.name for node in opened.cluster.voters}
    nodes = {name: PipeNode(transport) if name in voters else pool.node(PipeNode(pool.transport(transport)))
             for name, transport in transports.items()}
    for node in nodes.values():
        node.approach()
    try:
        yield nodes
    finally:
        await leave(nodes, transports)


async def leave(nodes: Mapping[str, Node], transports: Mapping[str, Transport]) -> None:
    """Close the nodes, then their transports."""
    await asyncio.gather(*(node.close() for node in nodes.values()))
    await asyncio.gather(*(transport.close() for transport in transports.values()))


def transports_of(opened: Opened, via: Via = Via.AUTO, ssh_config: Path | None = None) -> dict[str,
                                                                                               Transport]:
    """A transport for each node, by name. Nothing is connected yet."""
    return _lab_transports(opened) if is_lab(opened, via) else _ssh_transports(opened, ssh_config)


def is_lab(opened: Opened, via: Via) -> bool:
    """Whether ``via`` selects the lab. Raises ``FourninesError`` if it demands a lab and none is running."""
    via = Via(via)   # Python callers may pass its value
    if via is Via.LAB and not opened.has_lab:
        raise FourninesError(f"no lab of the cluster {opened.cluster.name} is up on this host",
                             hint=f"fournines lab up {opened.file}, or --via ssh for real hosts")
    return opened.has_lab and via is not Via.SSH


def is_cloud_lab(opened: Opened, via: Via) -> bool:
    """Whether ``via`` selects a lab with a whole cloud, which needs most of a small host's CPU itself."""
    return is_lab(opened, via) and "compute" in opened.cluster.layers


def is_real(opened: Opened, via: Via, ssh_config: Path | None) -> bool:
    """Whether the nodes are real hosts. A lab can also be reached over SSH, with its own configuration."""
    of_lab = Paths().lab(opened.cluster.name).ssh_config
    return not is_lab(opened, via) and (ssh_config is None or Path(ssh_config).resolve() != of_lab.resolve())


def _lab_transports(opened: Opened) -> dict[str, Transport]:
    from fournines.lab.lab import Lab
    from fournines.transport.transport import CommandTransport

    return {machine.name: CommandTransport(machine.name, machine.enter_argv())
            for machine in Lab(opened.cluster).machines}


def _ssh_transports(opened: Opened, ssh_config: Path | None) -> dict[str, Transport]:
    from fournines.transport.hosts import transports

    return dict(transports(opened.cluster, _files(ssh_config)))


def _files(ssh_config: Path | None) -> SshFiles:
    """The user's OpenSSH files. Like ``ssh -F``, ``ssh_config`` does not replace the known hosts."""
    from fournines.transport.openssh import SshFiles

    files = SshFiles.of_operator()
    return replace(files, configs=(ssh_config,)) if ssh_config else files


def transports_of_hosts(hosts: Sequence[str], ssh_config: Path | None, *, as_root: bool) -> dict[str,
                                                                                                 Transport]:
    """An SSH transport for each ``[USER@]HOST[:PORT]``. Nothing is connected yet.

    The key is the host, with the port added if the host is repeated.
    """
    from fournines.cluster.topology import Reach
    from fournines.transport.hosts import SshTransport

    files = _files(ssh_config)
    found: dict[str, Transport] = {}
    for text in hosts:
        match = _HOST.fullmatch(text)
        if match is None:
            raise FourninesError(f"{text!r} is not a host", hint="write [USER@]HOST[:PORT], such as "
                                                                 "admin@ctl1:22")
        port = int(match["port"] or 0)
        host = match["host"].strip("[]")
        name = f"{host}:{port}" if host in found else host
        found[name] = SshTransport(name, Reach(host, match["user"] or "", port), files, as_root)
    return found


_HOST = re.compile(r"(?:(?P<user>[\w.-]{1,64})@)?"
                   r"(?P<host>[A-Za-z0-9_.][A-Za-z0-9_.-]{0,252}|\[[0-9A-Fa-f:.%]+\])"
                   r"(?::(?P<port>[0-9]{1,5}))?", re.ASCII)
