"""A machine as a systemd-nspawn container: its own systemd, at native speed, on the host's kernel.

It differs from a server in two ways. Unsynced writes survive a power loss, because the page cache is the
host's. Its clock is the host's and cannot be set.
"""

from __future__ import annotations

import os
import shlex
import signal
import socket
from collections.abc import Mapping, Sequence
from pathlib import Path

from fournines.blueprint.hardware import Disk
from fournines.lab.drivers import shared_disk
from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.driver import Power
from fournines.lab.drivers.pids import ProcessId
from fournines.lab.drivers.process_machine import ProcessMachine
from fournines.lab.drivers.state import MachineState
from fournines.lab.image import rootfs
from fournines.lab.network.bridges import LabLinks
from fournines.lab.paths import NodePaths

ORDERLY_POWEROFF = signal.SIGRTMIN + 4   # systemd(1), "Signals"
# In addition to nspawn's defaults. Not CAP_SYS_TIME, because the clock is the host's.
CAPABILITIES = "CAP_NET_ADMIN,CAP_IPC_LOCK,CAP_SYS_NICE,CAP_SYSLOG"
# As on a real host: the system decides where /tmp is, and services may raise their limits as far as systemd
# allows.
ENVIRONMENT = {"SYSTEMD_NSPAWN_TMPFS_TMP": "0"}
OPEN_FILES = "RLIMIT_NOFILE=1024:1048576"
REBOOTED = 133   # with --keep-unit, nspawn exits with this code and leaves the next boot to its caller
REBOOT_TOKEN = "reboot"  # noqa: S105 - the content of the firmware file, and no secret


class NspawnMachine(ProcessMachine):
    """See ``driver.Machine``."""

    firmware_s = 10.0

    def __init__(self, lab: str, name: str, interfaces: Mapping[str, str], paths: NodePaths,
                 lab_links: LabLinks,
                 image: Path, disks: Sequence[Disk] = (), on_reboot: Sequence[str] = ()) -> None:
        """``image`` is the overlay's lower directory. ``disks`` are its shared disks. ``on_reboot`` is a lab
        host command that calls ``finish_reboot``."""
        super().__init__(lab, name, interfaces, paths, lab_links)
        self._image = image
        self._disks = disks
        self._on_reboot = on_reboot

    def finish_reboot(self) -> None:
        """Boot again after a reboot from inside, unless the power has been cut or restored since."""
        with self._locked():
            if self.power is Power.STARTING and self._paths.firmware.read_text() == REBOOT_TOKEN:
                if self._state().init is None:
                    self._paths.firmware.unlink()
                else:
                    self._power_on()

    def _start(self, group: ControlGroup) -> MachineState:
        rootfs.mount(self._paths, self._image, f"fournines-{self._lab}-{self._name}")
        devices = shared_disk.attach(self._paths, self._disks)
        return self._run(self._links.inside(self._nspawn_argv(devices)), group, ENVIRONMENT, _leader,
                         outside=self._watch_for_reboot())

    def _watch_for_reboot(self) -> tuple[str, ...]:
        """A shell that waits for nspawn. The firmware file makes a rebooting machine count as on."""
        return ("sh", "-c", f'"$@"; [ $? = {REBOOTED} ] && set -C && printf {REBOOT_TOKEN} '
                f">{shlex.quote(str(self._paths.firmware))} && exec {shlex.join(self._on_reboot)}", "sh")

    def _destroy(self, group: ControlGroup) -> None:
        init = self._state().init
        if init is not None and init.alive:
            shared_disk.lose_what_is_not_written(self._paths, init)
        super()._destroy(group)

    def _clean_up(self) -> None:
        super()._clean_up()
        shared_disk.detach(self._paths)

    def _ask_to_shut_down(self, init: ProcessId, timeout_s: float) -> None:
        os.kill(init.pid, ORDERLY_POWEROFF)

    def _nspawn_argv(self, devices: Mapping[str, Path]) -> list[str]:
        lab_links = [f"--network-veth-extra={self._links.link_name(self._name, network)}:{interface}"
                     for network, interface in self._interfaces.items()]
        return ["systemd-nspawn", "--quiet", "--boot", "--settings=no", "--register=no", "--keep-unit",
                f"--machine={self._lab}-{self._name}", f"--hostname={self._name}",
                f"--directory={self._paths.root}", f"--bind={self._paths.srv}:/srv", "--bind=/dev/fuse",
                f"--capability={CAPABILITIES}", f"--rlimit={OPEN_FILES}", "--resolv-conf=off",
                "--timezone=off", "--link-journal=no", "--console=read-only", *lab_links,
                *(f"--bind={folder}:{path}" for path, folder in devices.items())]


def _leader(notifications: socket.socket) -> ProcessId | None:
    """The container's init, whose PID nspawn sends to the notification socket."""
    fields = dict(line.split("=", 1) for line in notifications.recv(4096).decode().splitlines())
    return ProcessId.of(int(fields.get("X_NSPAWN_LEADER_PID", 0)))
