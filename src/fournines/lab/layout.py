"""Layout: a lab's machines, as stored in its ``lab.json``. It suffices to name and power every machine
without the cluster file, which may have changed since."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from enum import StrEnum
from pathlib import Path

from fournines.blueprint.hardware import Disk, Hardware
from fournines.cluster.topology import Cluster
from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.drivers import qemu_disks, uml_disk
from fournines.lab.drivers.driver import Machine
from fournines.lab.drivers.nspawn import NspawnMachine
from fournines.lab.drivers.qemu import QemuMachine
from fournines.lab.drivers.uml import UmlMachine
from fournines.lab.image import builder, rootfs
from fournines.lab.network.bridges import LabLinks
from fournines.lab.network.ports import has_bonds_or_vlans
from fournines.lab.paths import LabPaths

_NOT_IN_UML = frozenset({"kvm", "openvswitch", "sd_mod"})   # kernel modules


class Driver(StrEnum):
    """How a machine is implemented."""

    NSPAWN = "nspawn"
    UML = "uml"
    QEMU = "qemu"


@dataclass(frozen=True, slots=True)
class Made:
    """The definition of one machine."""

    driver: Driver
    addresses: Mapping[str, str]
    """Its address on each network."""
    interfaces: Mapping[str, str]
    """Its interface name on each network."""
    disks: tuple[Disk, ...] = ()
    """Its disks, apart from the system disk."""


@dataclass(frozen=True, slots=True)
class Layout:
    """The definition of one lab."""

    lab: str
    image: str
    """The key of the node image."""
    system: str
    """The UML system's directory in that image, or empty if no machine needs it."""
    networks: tuple[str, ...]
    """All networks and provider networks, in the order of the cluster file."""
    machines: Mapping[str, Made]
    bare: bool = False
    """Whether the nodes started with only a base system."""
    slots: tuple[str, ...] = ()
    """The machine at each index of the fabric's links, or an empty name for a free one. Without any, the
    machines have their own order."""

    @property
    def cabled(self) -> tuple[str, ...]:
        """The ``nodes`` for ``LabLinks``."""
        return self.slots or tuple(self.machines)

    def with_machines(self, machines: Mapping[str, Made]) -> Layout:
        """The layout with these machines instead. Those that stay keep their links' names."""
        slots = [name if name in machines else "" for name in self.cabled]
        for name in machines:
            if name not in slots:
                slots.append("")
                slots[slots.index("")] = name
        while slots and not slots[-1]:
            slots.pop()
        return replace(self, machines=machines, slots=tuple(slots))

    def machine(self, name: str, images: Path, paths: LabPaths) -> Machine:
        """Raises ``KeyError`` for an unknown name."""
        made = self.machines[name]
        lab_links = LabLinks(self.lab, self.cabled, self.networks)
        if made.driver is Driver.NSPAWN:
            on_reboot = (sys.executable, "-m", "fournines.lab.reboot", str(images), str(paths.directory),
                         name)
            return NspawnMachine(self.lab, name, made.interfaces, paths.node(name), lab_links,
                                 builder.root_of(images / self.image), made.disks, on_reboot)
        if made.driver is Driver.QEMU:
            return QemuMachine(self.lab, name, made.interfaces, paths, lab_links, images / self.image,
                               made.disks)
        system = images / self.image / self.system
        return UmlMachine(self.lab, name, made.interfaces, paths, lab_links, uml_disk.kernel_of(system),
                          uml_disk.disks_of(paths.node(name), system, made.disks))


def choose(hardware: Hardware | None, *, own_kernel: bool = False, bonds_or_vlans: bool = False) -> Driver:
    """The fastest driver that has what the layers and the user ask for. Raises ``LabError`` if none has."""
    asked = hardware or Hardware("")
    shares = [disk.path for disk in asked.disks if disk.shared]
    if not (own_kernel or bonds_or_vlans or asked.kernel_modules or asked.watchdog
            or len(shares) < len(asked.disks)):
        return Driver.NSPAWN
    if shares:
        raise LabError(f"{asked.node} needs its own kernel and shares {', '.join(shares)}, "
                       "but only containers can share disks",
                       hint="try the layers san and storage in separate labs, without --own-kernel")
    if bonds_or_vlans or _NOT_IN_UML & set(asked.kernel_modules):
        qemu_disks.check_names(asked.node, asked.disks)
        return Driver.QEMU
    return Driver.UML


def machines_of(cluster: Cluster, hardware: Mapping[str, Hardware], *,
                own_kernel: bool = False) -> Mapping[str, Made]:
    """The machine for each node. ``own_kernel`` gives each its own kernel."""
    made = {}
    for node in cluster.nodes:
        asked, interfaces = hardware.get(node.name, Hardware(node.name)), rootfs.networks_of(cluster, node)
        driver = choose(asked, own_kernel=own_kernel, bonds_or_vlans=has_bonds_or_vlans(interfaces))
        made[node.name] = Made(driver, {name: str(address) for name, address in node.addresses.items()},
                               interfaces, asked.disks)
    return made


def write_layout(path: Path, layout: Layout) -> None:
    """For ``read_layout``."""
    write_durably(path, (json.dumps(asdict(layout), indent=1) + "\n").encode())


def read_layout(path: Path) -> Layout | None:
    """None if the lab is not up. Raises ``LabError`` for a file from an incompatible version."""
    try:
        data = json.loads(path.read_text())
        machines = {name: Made(Driver(made["driver"]), made["addresses"], made["interfaces"],
                               tuple(Disk(**disk) for disk in made["disks"]))
                    for name, made in data["machines"].items()}
        return Layout(data["lab"], data["image"], data["system"], tuple(data["networks"]), machines,
                      data.get("bare", False), tuple(data.get("slots", ())))
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError) as problem:
        raise LabError(f"{path} cannot be read: {type(problem).__name__} {problem}",
                       hint="another version wrote it: take the lab down and up again") from None
