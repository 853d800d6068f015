"""A machine as User-Mode Linux: its own kernel, running as a process on the lab host. It serves DRBD,
watchdogs, and power losses that discard unwritten pages.

It differs from a server: it has one CPU, starts processes about ten times slower, and has no disk write cache
to lose. A cut link passes nothing but keeps carrier. See
https://docs.kernel.org/virt/uml/user_mode_linux_howto_v2.html.
"""

from __future__ import annotations

import hashlib
import json
import os
import shlex
import socket
import struct
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.pids import ProcessId
from fournines.lab.drivers.process_machine import ProcessMachine, script
from fournines.lab.drivers.state import MachineState
from fournines.lab.drivers.uml_kernel import Kernel
from fournines.lab.network.bridges import LabLinks, fabric_socket
from fournines.lab.network.dial import dial
from fournines.lab.paths import LabPlaces
from fournines.lab.process import run

MEMORY_MIB = 2048   # an upper limit; untouched pages cost nothing
# The login link. It ends in the machine's own namespace, so every machine can use the same addresses.
TRANSPORT = "door"
TRANSPORT_NEAR = "169.254.254.1/30"
TRANSPORT_FAR = "169.254.254.2"
TRANSPORT_PORT = 22022
KNOCK_TIMEOUT_S = 0.3
# OpenSSH 10 starts a program for each connection before it greets, and blocks a client that keeps leaving.
GREETING_TIMEOUT_S = 20.0
# Segment packets before they reach a machine, whose kernel drops larger frames by default (0.3 MB/s between
# two machines, and 235 MB/s with this). It may send large ones.
WHOLE_PACKETS = ("gso_max_segs", "1")
# Probes detect a machine that has restarted. A frozen one is waited for.
LIVENESS = {"ServerAliveInterval": "2", "ServerAliveCountMax": "1000000"}
CREDENTIALS = struct.Struct("3i")   # struct ucred, see unix(7)


@dataclass(frozen=True, slots=True)
class Card:
    """A network interface of the machine."""

    name: str
    """Its name inside the machine."""
    near: str
    """The interface in the machine's namespace on the host that carries its packets."""
    mac: str


@dataclass(frozen=True, slots=True)
class Start:
    """The instructions for ``uml_start.py``."""

    links: tuple[tuple[str, ...], ...]
    """Argument lists for ip(8)."""
    memory: str
    """The directory that backs the machine's memory."""
    memory_mib: int
    cpu: int
    """The host core that it is pinned to."""
    libraries: str
    """The directory of the kernel's shared libraries."""
    kernel: tuple[str, ...]
    """The kernel's command line."""

    def as_json(self) -> bytes:
        return json.dumps({**asdict(self), "processor": self.cpu}, indent=1).encode()


@dataclass(frozen=True, slots=True)
class Disks:
    """The disk files of one machine."""

    system: Path
    """The read-only system disk."""
    own: Path
    """The copy-on-write file over it."""
    seed: Path
    """The archive of the node's own files, unpacked at first boot."""
    data: tuple[Path, ...] = ()
    """The layers' disks, initially empty."""


class UmlMachine(ProcessMachine):
    """See ``driver.Machine``."""

    firmware_s = 25.0

    def __init__(self, lab: str, name: str, interfaces: Mapping[str, str], places: LabPlaces,
                 lab_links: LabLinks,
                 kernel: Kernel, disks: Disks) -> None:
        super().__init__(lab, name, interfaces, places.node(name), lab_links)
        self._lab_places = places
        self._kernel = kernel
        self._disks = disks

    def _start(self, group: ControlGroup) -> MachineState:
        cards = cards_of(self._lab, self._name, self._interfaces)
        far = {interface: self._links.link_name(self._name, network)
               for network, interface in self._interfaces.items()}
        self._places.memory.mkdir(exist_ok=True)
        cpu = cpu_of(self._links.number(self._name), os.sched_getaffinity(0))
        start = start_of(cards, far, self._links.namespace, self._places.memory, self._kernel,
                         self._disks, cpu)
        write_durably(self._places.start, start.as_json())
        state = self._run(["unshare", "--net", "--pid", "--mount", "--propagation", "private", "--fork",
                           "--kill-child=KILL", "--", *script("uml_start"), str(self._places.start)],
                          group, {}, _sender)
        assert state.init is not None
        return MachineState(state.init, state.supervisor,
                            transport=transport_argv(self._name, state.init.pid, self._lab_places))

    def _may_be_up(self) -> bool:
        """Whether sshd answers on the login link. This is much quicker than a login."""
        init = self._state().init
        with suppress(OSError, LabError):
            if init is not None:
                with fabric_socket(Path(f"/proc/{init.pid}/ns/net")) as knock:
                    knock.settimeout(KNOCK_TIMEOUT_S)
                    knock.connect((TRANSPORT_FAR, TRANSPORT_PORT))
                    knock.settimeout(GREETING_TIMEOUT_S)
                    return knock.recv(4) == b"SSH-"
        return False

    def _ask_to_shut_down(self, init: ProcessId, timeout_s: float) -> None:
        run(self.enter_argv(["systemctl", "--no-block", "poweroff"]), timeout_s=timeout_s)


def cards_of(lab: str, name: str, interfaces: Mapping[str, str]) -> tuple[Card, ...]:
    """One interface for each network, then the login link's. MACs are stable across power cycles."""
    cards = [Card(interface, interface, _mac(lab, name, network))
             for network, interface in interfaces.items()]
    return (*cards, Card(TRANSPORT, f"{TRANSPORT}-far", _mac(lab, name, TRANSPORT)))


def cpu_of(number: int, usable: Iterable[int]) -> int:
    """The core, among the ``usable`` ones, that the machine with this index is pinned to.

    Its kernel and its processes take turns at every page fault and never run at once. Across two cores each
    turn needs a wake-up, and everything takes two to four times as long.
    """
    found = sorted(usable)
    return found[number % len(found)]


def start_of(cards: Sequence[Card], far: Mapping[str, str], fabric: str, memory: Path, kernel: Kernel,
             disks: Disks, cpu: int) -> Start:
    """``far`` maps the near end of each link to its end in the namespace ``fabric``.

    Both ends of the login link stay in the machine's namespace, and its card is on the far one. Near ends
    have no addresses.
    """
    ends = [*((card.near, far[card.near]) for card in cards[:-1]), (cards[-1].near, TRANSPORT)]
    links: list[tuple[str, ...]] = [("link", "add", "name", near, "type", "veth", "peer", "name", other,
                                     *WHOLE_PACKETS) for near, other in ends]
    links += [("link", "set", near, "addrgenmode", "none", "up") for near, _ in ends]
    links += [("link", "set", other, "netns", fabric) for _, other in ends[:-1]]
    links += [("link", "set", TRANSPORT, "addrgenmode", "none", "up"),
              ("address", "add", TRANSPORT_NEAR, "dev", TRANSPORT)]
    return Start(tuple(links), str(memory), MEMORY_MIB, cpu, str(kernel.libraries),
                 kernel_argv(kernel, memory, disks, cards))


def kernel_argv(kernel: Kernel, memory: Path, disks: Disks, cards: Sequence[Card]) -> tuple[str, ...]:
    """The kernel's command line. Arguments that it does not know become ``init``'s environment.

    ``seccomp`` intercepts system calls with signals instead of ptrace, which saves a third of the time. The
    machine's processes can then access its kernel's memory, which is acceptable in a lab.
    """
    drives = [f"ubd0={disks.own},{disks.system}", f"ubd1r={disks.seed}"]
    drives += [f"ubd{number}={disk}" for number, disk in enumerate(disks.data, start=2)]
    network = [f"vec{number}:transport=raw,ifname={card.near},depth=128,mac={card.mac}"
               for number, card in enumerate(cards)]
    return (str(kernel.program), "seccomp=auto", "umid=machine", f"uml_dir={memory}/", f"mem={MEMORY_MIB}M",
            *drives, *network, "con=null", "con0=null,fd:1", "root=/dev/ubda", "rw",
            "rootflags=noinit_itable", "init=/usr/lib/fournines-lab/init",
            f"lab_cards={','.join(card.name for card in cards)}", f"lab_door={TRANSPORT_FAR}/30",
            "net.ifnames=0", "TERM=dumb")


def transport_argv(name: str, init: int, places: LabPlaces) -> tuple[str, ...]:
    """The ssh command for the login link of the machine whose PID 1 is ``init``. Its proxy runs in the
    machine's namespaces and dies with the machine, so that no session hangs."""
    through = ["nsenter", f"--target={init}", "--net", "--pid", *dial(TRANSPORT_FAR, str(TRANSPORT_PORT))]
    options = {"IdentityFile": str(places.key), "IdentitiesOnly": "yes", "BatchMode": "yes",
               "UserKnownHostsFile": str(places.known_hosts), "GlobalKnownHostsFile": "none",
               "StrictHostKeyChecking": "yes", "HostKeyAlias": name, "LogLevel": "ERROR",
               **LIVENESS,
               "ProxyCommand": shlex.join(through).replace("%", "%%"), "User": "root"}
    return ("ssh", "-F", "none", *(f"-o{key}={value}" for key, value in options.items()), name)


def _mac(lab: str, name: str, network: str) -> str:
    digest = hashlib.sha256(f"{lab} {name} {network}".encode()).digest()
    return ":".join(["02", *(f"{byte:02x}" for byte in digest[:5])])   # 02: locally administered


def _sender(notifications: socket.socket) -> ProcessId | None:
    """The sender of the notification: PID 1 of the new namespaces, by its PID on the host."""
    _, control, _, _ = notifications.recvmsg(64, socket.CMSG_SPACE(CREDENTIALS.size))
    for level, kind, data in control:
        if (level, kind) == (socket.SOL_SOCKET, socket.SCM_CREDENTIALS):
            return ProcessId.of(CREDENTIALS.unpack(data)[0])
    return None
