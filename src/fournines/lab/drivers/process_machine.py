"""ProcessMachine: the code common to all drivers.

Such a machine is a process tree on the lab host, with one init, a control group around it, and links into the
fabric that end with it.
"""

from __future__ import annotations

import contextlib
import fcntl
import os
import socket
import sys
import time
import uuid
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from importlib import resources
from typing import ClassVar

from fournines.durable import write_durably
from fournines.errors import CommandFailed, GateTimeout, LabError
from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.driver import Power
from fournines.lab.drivers.pids import ProcessId, parent_of
from fournines.lab.drivers.state import MachineState, read_machine, write_machine
from fournines.lab.image import rootfs
from fournines.lab.network.bridges import LabLinks
from fournines.lab.paths import NodePaths
from fournines.lab.process import run, start_detached
from fournines.on_node.openstack.gentle_start import STARTING_NICE

INIT_TIMEOUT_S = 120.0
DEATH_TIMEOUT_S = 60.0
POLL_S = 0.1


class ProcessMachine(ABC):
    """See ``driver.Machine``."""

    firmware_s: ClassVar[float]

    def __init__(self, lab: str, name: str, interfaces: Mapping[str, str], paths: NodePaths,
                 lab_links: LabLinks) -> None:
        """``interfaces`` maps each of its networks to the interface name inside."""
        self._lab = lab
        self._name = name
        self._interfaces = interfaces
        self._paths = paths
        self._links = lab_links

    @abstractmethod
    def _start(self, group: ControlGroup) -> MachineState:
        """Mount its file systems and start it in ``group``. Returns the state to store."""

    @abstractmethod
    def _ask_to_shut_down(self, init: ProcessId, timeout_s: float) -> None:
        """Press the power button. May return before it is off."""

    @property
    def name(self) -> str:
        return self._name

    @property
    def networks(self) -> tuple[str, ...]:
        return tuple(self._interfaces)

    @property
    def links(self) -> tuple[str, ...]:
        return self.networks

    @property
    def power(self) -> Power:
        """See ``driver.Machine``."""
        init = self._state().init
        if init is None or not init.alive:
            return Power.STARTING if self._paths.firmware.exists() else Power.OFF
        return Power.FROZEN if self._group().frozen else Power.ON

    def power_on(self) -> None:
        """See ``driver.Machine``."""
        with self._locked():
            if not self.power.runs:
                self._power_on()

    def enter_firmware(self) -> str:
        """See ``driver.Machine``."""
        with self._locked():
            if self.power.runs:
                return ""
            if self.power is Power.OFF:
                write_durably(self._paths.firmware, uuid.uuid4().hex.encode())
            return self._paths.firmware.read_text()

    def boot(self, start: str) -> None:
        """See ``driver.Machine``."""
        with self._locked():
            if self.power is Power.STARTING and self._paths.firmware.read_text() == start:
                self._power_on()

    def wait_up(self, timeout_s: float = 120.0) -> None:
        """See ``driver.Machine``."""
        end = time.monotonic() + timeout_s
        while True:
            if self.power is Power.OFF:
                raise LabError(f"{self._name} powered off during boot: {self.console(3)}",
                               hint=f"see {self._paths.console}")
            if self._may_be_up() and self._is_up(timeout_s):
                return
            if time.monotonic() > end:
                raise GateTimeout(f"{self._name} is up", timeout_s, self.console(3),
                                  hint=f"see {self._paths.console}")
            time.sleep(POLL_S)

    def power_off(self) -> None:
        """See ``driver.Machine``."""
        with self._locked():
            self._power_off()

    def reinstall(self, install: Callable[[], None]) -> None:
        """See ``driver.Machine``."""
        with self._locked():
            self._power_off()
            install()

    def shut_down(self, timeout_s: float = 120.0) -> None:
        """See ``driver.Machine``."""
        init = self._state().init
        if init is not None and init.alive:
            self._ask_to_shut_down(init, timeout_s)
            if not init.wait_gone(timeout_s):
                raise GateTimeout(f"{self._name} has shut down", timeout_s, self.console(3),
                                  hint="power it off instead")
        self.power_off()

    def freeze(self) -> None:
        """See ``driver.Machine``."""
        if not self.power.runs:
            raise LabError(f"{self._name} is {self.power} and cannot freeze")
        with self._locked():
            self._group().freeze()
            self._set_silent(True)

    def thaw(self) -> None:
        """See ``driver.Machine``."""
        with self._locked():
            if self.power is Power.FROZEN:
                self._set_silent(False)
                self._group().thaw()

    def throttle(self, percent: int) -> None:
        """See ``driver.Machine``."""
        if self.power.runs:
            self._group().throttle(percent)
        elif percent:
            raise LabError(f"{self._name} is {self.power} and cannot be throttled")

    @property
    def throttled(self) -> int:
        """See ``driver.Machine``."""
        return self._group().throttled if self.power.runs else 0

    def cut(self, network: str) -> None:
        """See ``driver.Machine``."""
        self._set_link(network, up=False)

    def heal(self, network: str) -> None:
        """See ``driver.Machine``."""
        self._set_link(network, up=True)

    def has_link(self, network: str) -> bool:
        """See ``driver.Machine``."""
        return self.power.runs and self._links.has_link(self._name, network)

    def enter_argv(self, argv: Sequence[str] = ()) -> tuple[str, ...]:
        """See ``driver.Machine``."""
        return (*script("join"), "enter", str(self._paths.state), "--", *argv)

    def console(self, lines: int = 0) -> str:
        """See ``driver.Machine``."""
        try:
            text = self._paths.console.read_text(errors="replace")
        except FileNotFoundError:
            return ""
        return "\n".join(text.splitlines()[-lines:])

    def _power_off(self) -> None:
        self._paths.firmware.unlink(missing_ok=True)
        self._destroy(self._group())
        self._clean_up()

    def _power_on(self) -> None:
        self._clean_up()
        group = self._group()
        try:
            group.create()
            state = replace(self._start(group), cut=self._state().cut)
            write_machine(self._paths.state, state)
            self._links.plug(self._name, self.networks, cut=state.cut)
            if group.starting:
                arguments = map(str, (STARTING_NICE, group.v1_cpu, group.starting, *group.visitors))
                start_detached([*script("starting_share"), *arguments], self._paths.console, {})
        except BaseException:
            self._destroy(group)
            self._clean_up()
            raise
        finally:   # last, so that it is never reported as off
            self._paths.firmware.unlink(missing_ok=True)

    def _may_be_up(self) -> bool:
        """A cheap check that tells whether a login is worth trying."""
        return True

    def _is_up(self, timeout_s: float) -> bool:
        with suppress(CommandFailed):
            seen = run(self.enter_argv(["systemctl", "is-active", "ssh.service"]), timeout_s=timeout_s,
                       accept=None)
            return seen.output.strip() == "active"
        return False

    def _state(self) -> MachineState:
        return read_machine(self._paths.state)

    def _group(self) -> ControlGroup:
        return ControlGroup(self._lab, self._name)

    def _set_link(self, network: str, *, up: bool) -> None:
        if network not in self.links:
            raise LabError(f"{self._name} has no link to {network}",
                           hint=f"it has: {', '.join(self.links)}")
        with self._locked():
            state = self._state()
            cut = set(state.cut) - {network} if up else {*state.cut, network}
            write_machine(self._paths.state, replace(state, cut=tuple(sorted(cut))))
            if self.power.runs and network in self.networks:
                self._links.set_link(self._name, network, up=up)
            if self.power is Power.FROZEN:   # setting the link up re-enabled the bridge port
                self._set_silent(True)

    def _set_silent(self, silent: bool) -> None:
        """Drop a frozen machine's traffic. A container shares the host's kernel, which would go on
        acknowledging packets and answering ARP. A hung server does neither."""
        for network in self.networks:
            if self._links.has_link(self._name, network):
                self._links.set_silent(self._name, network, silent=silent)

    def _run(self, argv: Sequence[str], group: ControlGroup, env: Mapping[str, str],
             init_of: Callable[[socket.socket], ProcessId | None],
             outside: Sequence[str] = ()) -> MachineState:
        """Start ``argv`` in the group and wait for its init. ``init_of`` reads the init's PID from the
        datagram socket at ``NOTIFY_SOCKET``. ``outside`` is a command prefix that stays outside the group."""
        address = self._paths.directory / "notify"
        address.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
            notifications.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
            notifications.bind(os.fspath(address))
            try:
                start_detached([*outside, *script("join"), "start", *map(str, group.directories), "--",
                                *argv], self._paths.console, {**env, "NOTIFY_SOCKET": os.fspath(address)})
                init = self._await_init(notifications, group, init_of)
            finally:
                address.unlink(missing_ok=True)
        return MachineState(init, ProcessId.of(parent_of(init.pid)), tuple(map(str, group.visitors)))

    def _await_init(self, notifications: socket.socket, group: ControlGroup,
                    init_of: Callable[[socket.socket], ProcessId | None]) -> ProcessId:
        end = time.monotonic() + INIT_TIMEOUT_S
        notifications.settimeout(INIT_TIMEOUT_S)
        with suppress(TimeoutError):
            notifications.recv(1)   # join.py reports that the process is in the group
        notifications.settimeout(POLL_S)
        while time.monotonic() < end:
            with suppress(TimeoutError):
                if init := init_of(notifications):
                    return init
            if not group.populated:
                break
        raise LabError(f"{self._name} did not start: {self.console(3)}", hint=f"see {self._paths.console}")

    def _destroy(self, group: ControlGroup) -> None:
        """Cut the links first, so that no FIN or RST reaches a peer. Then kill init, which makes the kernel
        kill everything in the node.

        Frozen processes die only when thawed. Always thaw, because cgroup v2 reports a group whose init is
        dying as not frozen.
        """
        state = self._state()
        if state.init is not None and state.init.alive:
            for network in self.networks:
                if self._links.has_link(self._name, network):
                    self._links.set_link(self._name, network, up=False)
            state.init.kill()
            group.thaw()
            if not state.init.wait_gone(DEATH_TIMEOUT_S):
                raise LabError(f"{self._name} did not exit after SIGKILL (process {state.init.pid})",
                               hint="one of its processes may be stuck in the kernel: see dmesg")
        if state.supervisor is not None and not state.supervisor.wait_gone(DEATH_TIMEOUT_S):
            state.supervisor.kill()

    def _clean_up(self) -> None:
        """Remove what a dead machine leaves on the lab host, except its disk."""
        group = self._group()
        group.kill_all()
        self._links.unplug(self._name, self.networks)
        rootfs.unmount(self._paths)
        group.remove()
        state = self._state()
        if state.init is not None:
            write_machine(self._paths.state, state.off())

    @contextlib.contextmanager
    def _locked(self) -> Iterator[None]:
        """Lock against concurrent changes to its power or links, such as by a drill and a fence agent."""
        descriptor = os.open(self._paths.directory, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield
        finally:
            os.close(descriptor)


def script(name: str) -> tuple[str, ...]:
    """The command that runs a module of this folder as a script, with only the standard library."""
    return (sys.executable, "-I", "-S", str(resources.files("fournines.lab.drivers").joinpath(f"{name}.py")))
