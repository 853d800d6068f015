"""OwnKernelMachine: the code common to ``uml.py`` and ``qemu.py``.

Such a machine cannot be entered through namespaces. It has one more link, for SSH from the lab host.
"""

from __future__ import annotations

import hashlib
import shlex
import socket
import struct
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import ClassVar

from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.pids import ProcessId
from fournines.lab.drivers.process_machine import ProcessMachine, script
from fournines.lab.drivers.state import MachineState
from fournines.lab.network.bridges import LabLinks, fabric_socket
from fournines.lab.network.dial import dial
from fournines.lab.paths import LabPaths
from fournines.lab.process import run

# The login link. It ends in the machine's own namespace, so every machine can use the same addresses.
TRANSPORT = "door"
TRANSPORT_NEAR = "169.254.254.1/30"
TRANSPORT_FAR = "169.254.254.2"
TRANSPORT_PORT = 22022
KNOCK_TIMEOUT_S = 0.3
# OpenSSH 10 starts a program for each connection before it greets, and blocks a client that keeps leaving.
GREETING_TIMEOUT_S = 20.0
# Probes detect a machine that has restarted. A frozen one is waited for.
LIVENESS = {"ServerAliveInterval": "2", "ServerAliveCountMax": "1000000"}
CREDENTIALS = struct.Struct("3i")   # struct ucred, see unix(7)


class OwnKernelMachine(ProcessMachine):
    """See ``driver.Machine``."""

    ssh_port: ClassVar[int] = TRANSPORT_PORT

    def __init__(self, lab: str, name: str, interfaces: Mapping[str, str], paths: LabPaths,
                 lab_links: LabLinks) -> None:
        super().__init__(lab, name, interfaces, paths.node(name), lab_links)
        self._lab_paths = paths

    def _run_script(self, name: str, instructions: bytes, group: ControlGroup) -> MachineState:
        """Start a script of this folder as PID 1 of new namespaces."""
        write_durably(self._paths.start, instructions)
        state = self._run(["unshare", "--net", "--pid", "--mount", "--propagation", "private", "--fork",
                           "--kill-child=KILL", "--", *script(name), str(self._paths.start)],
                          group, {}, _sender)
        assert state.init is not None
        transport = transport_argv(self._name, state.init.pid, self._lab_paths, self.ssh_port)
        return MachineState(state.init, state.supervisor, transport=transport)

    def _may_be_up(self) -> bool:
        """Whether sshd answers on the login link. This is much quicker than a login."""
        init = self._state().init
        with suppress(OSError, LabError):
            if init is not None:
                with fabric_socket(Path(f"/proc/{init.pid}/ns/net")) as knock:
                    knock.settimeout(KNOCK_TIMEOUT_S)
                    knock.connect((TRANSPORT_FAR, self.ssh_port))
                    knock.settimeout(GREETING_TIMEOUT_S)
                    return knock.recv(4) == b"SSH-"
        return False

    def _ask_to_shut_down(self, init: ProcessId, timeout_s: float) -> None:
        run(self.enter_argv(["systemctl", "--no-block", "poweroff"]), timeout_s=timeout_s)


def transport_argv(name: str, init: int, paths: LabPaths, port: int = TRANSPORT_PORT) -> tuple[str, ...]:
    """The ssh command for the login link of the machine whose PID 1 is ``init``. Its proxy runs in the
    machine's namespaces and dies with the machine, so that no session hangs."""
    through = ["nsenter", f"--target={init}", "--net", "--pid", *dial(TRANSPORT_FAR, str(port))]
    options = {"IdentityFile": str(paths.key), "IdentitiesOnly": "yes", "BatchMode": "yes",
               "UserKnownHostsFile": str(paths.known_hosts), "GlobalKnownHostsFile": "none",
               "StrictHostKeyChecking": "yes", "HostKeyAlias": name, "LogLevel": "ERROR",
               "KexAlgorithms": "curve25519-sha256",   # the default takes seconds under emulation
               **LIVENESS,
               "ProxyCommand": shlex.join(through).replace("%", "%%"), "User": "root"}
    return ("ssh", "-F", "none", *(f"-o{key}={value}" for key, value in options.items()), name)


def mac_address(lab: str, name: str, link: str) -> str:
    """The same after every power cycle."""
    digest = hashlib.sha256(f"{lab} {name} {link}".encode()).digest()
    return ":".join(["02", *(f"{byte:02x}" for byte in digest[:5])])   # 02: locally administered


def _sender(notifications: socket.socket) -> ProcessId | None:
    """The sender of the notification: PID 1 of the new namespaces, by its PID on the host."""
    _, control, _, _ = notifications.recvmsg(64, socket.CMSG_SPACE(CREDENTIALS.size))
    for level, kind, data in control:
        if (level, kind) == (socket.SOL_SOCKET, socket.SCM_CREDENTIALS):
            return ProcessId.of(CREDENTIALS.unpack(data)[0])
    return None
