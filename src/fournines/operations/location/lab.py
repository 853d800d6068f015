"""Nodes that are the machines of a lab on this host. Most of ``fournines.lab`` loads only on use."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

from fournines.lab.paths import LabPaths, Paths
from fournines.operations.connection import Machines, Via
from fournines.operations.location.ssh import OverSsh

if TYPE_CHECKING:
    from ipaddress import IPv4Address

    from fournines.blueprint.hardware import Hardware
    from fournines.cluster.needs import SecretNeed
    from fournines.cluster.topology import Cluster
    from fournines.drills.model.drill import Capability
    from fournines.lab.lab import Lab
    from fournines.transport.channel import Transport

_FILE_NOTE = "cluster_file"


@dataclass(frozen=True)
class InLab:
    """A ``Location``. The lab need not be up."""

    name: str
    """The cluster's."""

    via: ClassVar[Via] = Via.LAB
    needs_preflight: ClassVar[bool] = False
    is_disposable: ClassVar[bool] = True
    shares_host: ClassVar[bool] = True
    owns_store: ClassVar[bool] = False

    @property
    def paths(self) -> LabPaths:
        return Paths().lab(self.name)

    @property
    def is_up(self) -> bool:
        """Whether this host runs it, and this user may enter it."""
        return os.access(self.paths.state, os.R_OK)

    @property
    def file_note(self) -> Path:
        """Has the path of the cluster file that it was built from."""
        return self.paths.directory / _FILE_NOTE

    @property
    def substitutes_note(self) -> Path:
        """Exists if it was built with substitutes for the settings of real servers."""
        return self.paths.directory / "substitutes"

    @property
    def arguments(self) -> tuple[str, ...]:
        return ()

    @property
    def substitute(self) -> Callable[[Cluster], Cluster] | None:
        if not self.is_up or not self.substitutes_note.exists():
            return None
        from fournines.lab.substitutes import substituted

        return lambda cluster: substituted(cluster, has_uml=self.has_uml())[0]

    def has_uml(self) -> bool:
        """Whether any of its machines runs under User-Mode Linux."""
        from fournines.lab.layout import Driver, read_layout

        layout = read_layout(self.paths.state)
        return layout is not None and any(made.driver is Driver.UML for made in layout.machines.values())

    def given_secrets(self, cluster: Cluster, needs: Iterable[SecretNeed]) -> Mapping[str, str]:
        """The password of its BMC, which only the lab knows."""
        from fournines.cluster.needs import LAB_SWITCHES

        if not self.is_up or LAB_SWITCHES not in needs:
            return {}
        return {LAB_SWITCHES.name: _lab(cluster).bmc.password}

    def transports(self, cluster: Cluster) -> dict[str, Transport]:
        from fournines.transport.transport import CommandTransport

        return {machine.name: CommandTransport(machine.name, machine.enter_argv())
                for machine in _lab(cluster).machines}

    def is_paced(self, cluster: Cluster) -> bool:
        """A whole cloud needs most of a small host's CPU itself."""
        return "compute" in cluster.layers

    def is_newer_than(self, began: str) -> bool:
        created = datetime.fromtimestamp(int(self.paths.key.stat().st_mtime), UTC)
        return began < created.strftime("%Y-%m-%dT%H:%M:%S")

    def add_machines(self, cluster: Cluster, hardware: Callable[[], Mapping[str, Hardware]],
                     on_notice: Callable[[str], None]) -> None:
        _telling(cluster, on_notice).add_machines(hardware())

    def discard_machine(self, cluster: Cluster, node: str, on_notice: Callable[[str], None]) -> None:
        _telling(cluster, on_notice).discard(node)

    def capabilities(self, cluster: Cluster) -> frozenset[Capability]:
        """Containers share the host's clock."""
        from fournines.drills.model.drill import Capability
        from fournines.lab.layout import Driver

        has_containers = Driver.NSPAWN in _lab(cluster).drivers.values()
        return frozenset(Capability) - ({Capability.CLOCK} if has_containers else set())

    def machines(self, cluster: Cluster) -> Machines:
        lab = _lab(cluster)
        return Machines({machine.name: machine for machine in lab.machines},
                        {name: driver.value for name, driver in lab.drivers.items()}, lab.pinned)

    def client_prefix(self, cluster: Cluster) -> tuple[str, ...]:
        return _lab(cluster).inside()

    def client_address(self, cluster: Cluster) -> IPv4Address | None:
        return cluster.client_address(cluster.networks[cluster.service_vip.network])

    def guest_image(self, on_notice: Callable[[str], None]) -> Path:
        from fournines.lab.guest import ensure_guest_image

        return ensure_guest_image(lambda event: on_notice(event.message))

    def login_commands(self, file: Path) -> tuple[str, ...]:
        return ("fournines lab run -- openstack catalog list",)


class LabOverSsh(OverSsh):
    """A lab through its own SSH configuration. It counts as real hosts, but has the lab's settings."""

    needs_preflight: ClassVar[bool] = False

    @property
    def substitute(self) -> Callable[[Cluster], Cluster] | None:
        return InLab(self.name).substitute


def cluster_files() -> dict[str, Path]:
    """The file that each lab on this host was built from, by the lab's name."""
    notes = sorted(Paths().labs.glob(f"*/{_FILE_NOTE}"))
    return {note.parent.name: Path(note.read_text(encoding="utf-8")) for note in notes}


@contextmanager
def temporary_lab(cluster: Cluster, hardware: Mapping[str, Hardware],
                  on_notice: Callable[[str], None]) -> Iterator[None]:
    """Blank machines, which replace any that a killed run has left. No command takes them as its default."""
    lab = _telling(cluster, on_notice)
    lab.down()
    try:
        lab.up(hardware)
        yield
    finally:
        lab.down()


def _lab(cluster: Cluster) -> Lab:
    from fournines.lab.lab import Lab

    return Lab(cluster)


def _telling(cluster: Cluster, on_notice: Callable[[str], None]) -> Lab:
    from fournines.lab.lab import Lab

    return Lab(cluster, progress=lambda event: None if event.detail
               else on_notice(f"lab machine {event.about}: {event.message}"))
