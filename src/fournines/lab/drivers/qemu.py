"""A machine under QEMU: the platform's kernel with AppArmor and KVM, SCSI disks, and bonds and VLANs.

It differs from a server: it boots the image's kernel without firmware, its bonds have no LACP, and its disks
have no write cache to lose. Without nested KVM on the lab host it has one CPU, which is 10 to 30 times
slower.

Each switch port is a bridge in the machine's namespace on the host. Its members are a tap for each of the
machine's interfaces, and a trunk from which ``qemu_start.py`` passes each VLAN to its network in the fabric.
"""

from __future__ import annotations

import json
import socket
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from fournines.blueprint.hardware import Disk
from fournines.errors import LabError
from fournines.lab.drivers import qemu_disks
from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.driver import Power
from fournines.lab.drivers.own_kernel import (
    TRANSPORT,
    TRANSPORT_FAR,
    TRANSPORT_NEAR,
    OwnKernelMachine,
    mac_address,
)
from fournines.lab.drivers.process_machine import POLL_S
from fournines.lab.drivers.qemu_program import program_in
from fournines.lab.drivers.state import MachineState
from fournines.lab.image import builder
from fournines.lab.image.rootfs import OwnFile
from fournines.lab.network.bridges import LabLinks
from fournines.lab.network.ports import ports_of
from fournines.lab.paths import LabPaths
from fournines.lab.process import run

MEMORY_MIB = 8192   # what Nova reserves beside one OSD, and a few instances; untouched pages cost nothing
QMP_TIMEOUT_S = 60.0
# Emulation is too slow for the hardening, and a busy lab host for the checks of the clock. Disks get their
# names in the order of the slots only if they are found one by one.
_KERNEL_OPTIONS = (f"root=LABEL={qemu_disks.LABEL} rw console=ttyS0 loglevel=4 systemd.show_status=error "
                   "mitigations=off init_on_alloc=0 tsc=reliable no_timer_check nowatchdog "
                   "scsi_mod.scan=sync")


class QemuMachine(OwnKernelMachine):
    """See ``driver.Machine``."""

    firmware_s = 10.0
    ssh_port = 22

    def __init__(self, lab: str, name: str, interfaces: Mapping[str, str], paths: LabPaths,
                 lab_links: LabLinks, image: Path, disks: Sequence[Disk] = ()) -> None:
        super().__init__(lab, name, interfaces, paths, lab_links)
        self._image = image
        self._disks = (qemu_disks.SYSTEM, *disks)
        self._ports = ports_of(interfaces)
        self._taps = {member: f"nic{number}" for number, member in enumerate(_members(interfaces))}

    @property
    def links(self) -> tuple[str, ...]:
        """See ``driver.Machine``."""
        return (*self.networks, *(member for port in self._ports if port.bonded for member in port.members))

    def has_link(self, network: str) -> bool:
        """See ``driver.Machine``."""
        if network in self._interfaces:
            return super().has_link(network)
        return self.power.runs and network not in self._state().cut

    def thaw(self) -> None:
        """See ``driver.Machine``."""
        super().thaw()
        self._set_carriers()

    def pull_disk(self, path: str) -> None:
        """Remove a disk, also from the running machine."""
        with self._locked():
            drives = qemu_disks.read_drives(self._paths)
            slot = self._slot(drives, path)
            if drives[slot].attached and self.power.runs:
                self._qmp("device_del", id=drives[slot].serial)
            drives[slot] = replace(drives[slot], attached=False)
            qemu_disks.write_drives(self._paths, drives)

    def insert_disk(self, path: str) -> None:
        """Put a blank disk in the slot of one that was pulled."""
        with self._locked():
            drives = qemu_disks.read_drives(self._paths)
            slot = self._slot(drives, path)
            if drives[slot].attached:
                raise LabError(f"{self._name} still has the disk {path}",
                               hint=f"fournines lab disk {self._name} {path} pull")
            number = [disk.path for disk in self._disks].index(path)
            drives[slot] = qemu_disks.blank(self._paths, number, self._disks[number])
            if self.power.runs:
                self._qmp("blockdev-add", **drives[slot].blockdev())
                self._qmp("device_add", **drives[slot].device(slot))
            qemu_disks.write_drives(self._paths, drives)

    def swap_disks(self, path: str, other: str) -> None:
        """Exchange the slots of two disks, and so their names from the next power-on."""
        with self._locked():
            drives = qemu_disks.read_drives(self._paths)
            one, two = self._slot(drives, path), self._slot(drives, other)
            drives[one], drives[two] = drives[two], drives[one]
            qemu_disks.write_drives(self._paths, drives)

    def _slot(self, drives: Sequence[qemu_disks.Drive], path: str) -> int:
        paths = [drive.path for drive in drives]
        if path not in paths:
            raise LabError(f"{self._name} has no disk {path}", hint=f"it has: {', '.join(sorted(paths))}")
        if self.power is Power.FROZEN:
            raise LabError(f"{self._name} is frozen", hint=f"fournines lab power {self._name} thaw")
        return paths.index(path)

    def _start(self, group: ControlGroup) -> MachineState:
        trunks = {f"trunk{number}": {vlan: self._links.link_name(self._name, network)
                                     for vlan, network in port.networks.items()}
                  for number, port in enumerate(self._ports)}
        start = {"trunks": trunks, "links": list(self._link_commands()), "qemu": list(self._qemu_argv())}
        self._paths.qmp.unlink(missing_ok=True)
        return self._run_script("qemu_start", json.dumps(start, indent=1).encode(), group)

    def _link_commands(self) -> Iterator[str]:
        """Lines for ``ip -batch``."""
        for tap in (*self._taps.values(), TRANSPORT):
            yield f"tuntap add dev {tap} mode tap vnet_hdr"
        yield f"link set {TRANSPORT} addrgenmode none up"
        yield f"address add {TRANSPORT_NEAR} dev {TRANSPORT}"
        for number, port in enumerate(self._ports):
            yield f"link add name port{number} type bridge forward_delay 0 mcast_snooping 0"
            yield f"link set port{number} addrgenmode none up"
            yield f"link set trunk{number} addrgenmode none master port{number} up"
            for tap in (self._taps[member] for member in port.members):
                yield f"link set {tap} addrgenmode none master port{number} up"
                yield f"link set {tap} type bridge_slave isolated on"
        for network in self.networks:
            yield f"link set {self._links.link_name(self._name, network)} netns {self._links.namespace}"

    def _qemu_argv(self) -> Iterator[str]:
        boot = builder.root_of(self._image) / "boot"
        kernel = max(boot.glob("vmlinuz-*"))
        yield from program_in(self._image).argv()
        yield from ("-nodefaults", "-no-user-config", "-display", "none", "-machine", "pc",
                    "-m", str(MEMORY_MIB), "-chardev", "stdio,id=console,signal=off",
                    "-serial", "chardev:console", "-qmp", f"unix:{self._paths.qmp},server=on,wait=off",
                    "-kernel", str(kernel), "-append", _KERNEL_OPTIONS,
                    "-initrd", str(boot / kernel.name.replace("vmlinuz", "initrd.img")),
                    "-device", "virtio-rng-pci", "-device", "virtio-scsi-pci")
        for slot, drive in enumerate(qemu_disks.read_drives(self._paths)):
            if drive.attached:
                yield from ("-blockdev", json.dumps(drive.blockdev()),
                            "-device", json.dumps(drive.device(slot)))
        for member, tap in {**self._taps, TRANSPORT: TRANSPORT}.items():
            mac = mac_address(self._lab, self._name, member)
            yield from ("-netdev", f"tap,id={tap},ifname={tap},script=no,downscript=no",
                        "-device", f"virtio-net-pci,netdev={tap},mac={mac},romfile=")

    def _power_on(self) -> None:
        super()._power_on()
        self._set_carriers()

    def _set_link(self, network: str, *, up: bool) -> None:
        super()._set_link(network, up=up)
        self._set_carriers()

    def _set_carriers(self) -> None:
        """An interface loses carrier when it is cut, or all networks of its port are. The bridge then forgets
        its addresses, as a switch does."""
        state = self._state()
        if state.init is None or self.power is not Power.ON:
            return
        for port in self._ports:
            for member in port.members:
                up = member not in state.cut and not set(port.networks.values()) <= set(state.cut)
                self._qmp("set_link", name=self._taps[member], up=up)
                run(["nsenter", f"--target={state.init.pid}", "--net", "ip", "link", "set",
                     self._taps[member], "up" if up else "down"])

    def _qmp(self, command: str, **arguments: object) -> None:
        """Run a command of the QEMU Machine Protocol. Waits for a QEMU that is starting."""
        end = time.monotonic() + QMP_TIMEOUT_S
        while not self._paths.qmp.exists() and self.power.runs and time.monotonic() < end:
            time.sleep(POLL_S)
        try:
            with socket.socket(socket.AF_UNIX) as link:
                link.settimeout(QMP_TIMEOUT_S)
                link.connect(str(self._paths.qmp))
                for name, given in (("qmp_capabilities", {}), (command, arguments)):
                    link.sendall(json.dumps({"execute": name, "arguments": given}).encode())
                with link.makefile() as lines:
                    replies = (each for each in map(json.loads, lines) if each.keys() & {"return", "error"})
                    reply = (next(replies), next(replies))[-1]
        except (OSError, StopIteration):
            raise LabError(f"QEMU of {self._name} does not answer: {self.console(3)}",
                           hint=f"see {self._paths.console}") from None
        if "error" in reply:
            raise LabError(f"QEMU of {self._name} refused {command}: {reply['error']['desc']}")


def own_files(lab: str, name: str, interfaces: Mapping[str, str]) -> tuple[OwnFile, ...]:
    """The names of its interfaces and the login link. The image's settings for containers are undone."""
    names = (OwnFile(f"etc/systemd/network/10-lab-{member}.link",
                     f"[Match]\nPermanentMACAddress={mac_address(lab, name, member)}\n\n"
                     f"[Link]\nName={member}\n".encode()) for member in (*_members(interfaces), TRANSPORT))
    login = f"auto {TRANSPORT}\niface {TRANSPORT} inet static\n    address {TRANSPORT_FAR}/30\n"
    return (*names, OwnFile("etc/network/interfaces.d/lab-login", login.encode()),
            OwnFile("etc/libvirt/qemu.conf", b"", 0o600))


def _members(interfaces: Mapping[str, str]) -> list[str]:
    return [member for port in ports_of(interfaces) for member in port.members]
