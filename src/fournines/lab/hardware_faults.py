"""Faults of a lab machine's disks, clock and network latency."""

from __future__ import annotations

from dataclasses import dataclass

from fournines.errors import LabError
from fournines.lab.drivers.driver import Machine, Power
from fournines.lab.drivers.qemu import QemuMachine
from fournines.lab.layout import Driver, Made
from fournines.lab.paths import NodePaths
from fournines.lab.process import run

# It runs in its own session, so that the file system is thawed even if the caller is interrupted.
_STALL = ('mountpoint -q "$1" || { echo "$1 is not mounted on this node" >&2; exit 1; }; '
          'fsfreeze --freeze "$1" && { sleep "$2"; fsfreeze --unfreeze "$1"; }')
_COMMAND_S = 60.0


@dataclass(frozen=True, slots=True)
class HardwareFaults:
    """Injects faults into one machine. Methods raise ``LabError`` or ``CommandFailed``."""

    machine: Machine
    made: Made
    paths: NodePaths

    def stall(self, mount: str, seconds: float) -> None:
        """Block all writes to a mounted volume, and return when they resume."""
        self._run("setsid", "--fork", "--wait", "sh", "-c", _STALL, "sh", mount, f"{seconds:g}",
                  timeout_s=seconds + _COMMAND_S)

    def pull_disk(self, path: str) -> None:
        """Remove a disk of a virtual machine, which may be running."""
        self._virtual().pull_disk(path)

    def insert_disk(self, path: str) -> None:
        """Put a blank disk in the place of one that was pulled."""
        self._virtual().insert_disk(path)

    def replace_disk(self, path: str) -> None:
        """Put a blank disk in the place of one of its own."""
        if self.made.driver is Driver.QEMU:
            self.pull_disk(path)
            self.insert_disk(path)
            return
        number = self._unplugged(path)
        disk = self.made.disks[number]
        if disk.shared:
            raise LabError(f"{path} is shared with the other nodes, so it cannot be replaced on one",
                           hint="swap it with another volume instead")
        with self.paths.data(number).open("wb") as file:
            file.truncate(disk.size_mib << 20)

    def swap_disks(self, path: str, other: str) -> None:
        """Exchange two disks on this machine only, like wrong cabling or zoning."""
        if path == other:
            raise LabError(f"{path} cannot be swapped with itself", hint="name another volume")
        if self.made.driver is Driver.QEMU:
            self._demand_off()
            self._virtual().swap_disks(path, other)
            return
        one, two = (self.paths.data(self._unplugged(each)) for each in (path, other))
        aside = one.rename(one.with_suffix(".swapped"))
        two.rename(one)
        aside.rename(two)

    def jump_clock(self, seconds: float) -> None:
        """Step its clock forwards, or backwards if negative. A power cycle corrects it."""
        self._demand_own_kernel("a clock jump")
        self._run("date", f"--set={seconds:+.0f} seconds")

    def delay(self, network: str, milliseconds: int) -> None:
        """Delay every packet that it sends on a network. 0 or a power cycle ends that."""
        self._demand_own_kernel("a network delay")
        self._run("tc", "qdisc", "replace", "dev", self.made.interfaces[network], "root",
                  *(("netem", "delay", f"{milliseconds}ms") if milliseconds else ("pfifo_fast",)))

    def _unplugged(self, path: str) -> int:
        """The number of a disk of the powered-off machine."""
        name, paths = self.machine.name, [disk.path for disk in self.made.disks]
        if path not in paths:
            raise LabError(f"{name} has no disk {path}", hint=f"it has: {', '.join(paths) or 'none'}")
        self._demand_off()
        return paths.index(path)

    def _demand_off(self) -> None:
        name, power = self.machine.name, self.machine.power
        if power is not Power.OFF:
            raise LabError(f"{name} is {power}, and its disks are not hot-pluggable",
                           hint=f"fournines lab power {name} off")

    def _virtual(self) -> QemuMachine:
        if not isinstance(self.machine, QemuMachine):
            raise LabError(f"{self.machine.name} is no virtual machine, so its disks are not hot-pluggable",
                           hint="power it off, and use replace")
        return self.machine

    def _demand_own_kernel(self, what: str) -> None:
        if self.made.driver is Driver.NSPAWN:
            raise LabError(f"{self.machine.name} is a container, and {what} needs its own kernel",
                           hint="fournines lab down, then up with --own-kernel")

    def _run(self, *argv: str, timeout_s: float = _COMMAND_S) -> None:
        run(self.machine.enter_argv(argv), timeout_s=timeout_s)
