"""Nodes that are real hosts, reached over SSH."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

from fournines.errors import FourninesError, Refused
from fournines.operations.connection import Machines, Via

if TYPE_CHECKING:
    from ipaddress import IPv4Address

    from fournines.blueprint.hardware import Hardware
    from fournines.cluster.topology import Cluster
    from fournines.drills.model.drill import Capability
    from fournines.transport.channel import Transport
    from fournines.transport.openssh import SshFiles

_HOST = re.compile(r"(?:(?P<user>[\w.-]{1,64})@)?"
                   r"(?P<host>[A-Za-z0-9_.][A-Za-z0-9_.-]{0,252}|\[[0-9A-Fa-f:.%]+\])"
                   r"(?::(?P<port>[0-9]{1,5}))?", re.ASCII)


@dataclass(frozen=True)
class OverSsh:
    """A ``Location``."""

    name: str = ""
    """The cluster's."""
    ssh_config: Path | None = None
    is_default: bool = True
    """A command without ``--via`` reaches these nodes."""

    via: ClassVar[Via] = Via.SSH
    needs_preflight: ClassVar[bool] = True
    is_disposable: ClassVar[bool] = False
    shares_host: ClassVar[bool] = False
    owns_store: ClassVar[bool] = True

    @property
    def arguments(self) -> tuple[str, ...]:
        via = () if self.is_default else ("--via", self.via.value)
        return (*via, "--ssh-config", str(self.ssh_config)) if self.ssh_config else via

    @property
    def substitute(self) -> Callable[[Cluster], Cluster] | None:
        return None

    def transports(self, cluster: Cluster) -> dict[str, Transport]:
        from fournines.transport.hosts import transports

        return dict(transports(cluster, _files(self.ssh_config)))

    def is_paced(self, cluster: Cluster) -> bool:
        return False

    def is_newer_than(self, began: str) -> bool:
        return False

    def add_machines(self, cluster: Cluster, hardware: Callable[[], Mapping[str, Hardware]],
                     on_notice: Callable[[str], None]) -> None:
        """The operator installs them."""

    def discard_machine(self, cluster: Cluster, node: str, on_notice: Callable[[str], None]) -> None:
        """It is the operator's."""

    def capabilities(self, cluster: Cluster) -> frozenset[Capability]:
        from fournines.drills.model.drill import Capability

        return frozenset(map(Capability, cluster.drills.allow))

    def machines(self, cluster: Cluster) -> Machines:
        return Machines()

    def client_prefix(self, cluster: Cluster) -> tuple[str, ...]:
        return ()

    def client_address(self, cluster: Cluster) -> IPv4Address | None:
        """This host may be behind NAT."""
        return None

    def guest_image(self, on_notice: Callable[[str], None]) -> Path:
        raise Refused("on real hosts, a drill's instance needs an image", hint="name one with --image")

    def login_commands(self, file: Path) -> tuple[str, ...]:
        return (f"fournines credentials {shlex.quote(str(file))} --out clouds.yaml",
                f"openstack --os-cloud {self.name} catalog list")


def _files(ssh_config: Path | None) -> SshFiles:
    """The user's OpenSSH files. Like ``ssh -F``, ``ssh_config`` does not replace the known hosts."""
    from fournines.transport.openssh import SshFiles

    files = SshFiles.of_operator()
    return replace(files, configs=(ssh_config,)) if ssh_config else files


def transports_of_hosts(hosts: Sequence[str], ssh_config: Path | None, *,
                        as_root: bool) -> dict[str, Transport]:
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
