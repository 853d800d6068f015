"""A machine as User-Mode Linux: its own kernel, running as a process on the lab host. It serves DRBD,
watchdogs, and power losses that discard unwritten pages.

It differs from a server: it has one CPU, starts processes about ten times slower, and has no disk write cache
to lose. A cut link passes nothing but keeps carrier. See
https://docs.kernel.org/virt/uml/user_mode_linux_howto_v2.html.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.own_kernel import (
    TRANSPORT,
    TRANSPORT_FAR,
    TRANSPORT_NEAR,
    OwnKernelMachine,
    mac_address,
)
from fournines.lab.drivers.state import MachineState
from fournines.lab.drivers.uml_kernel import Kernel
from fournines.lab.network.bridges import LabLinks
from fournines.lab.paths import LabPaths

MEMORY_MIB = 2048   # an upper limit; untouched pages cost nothing
# Segment packets before they reach a machine, whose kernel drops larger frames by default (0.3 MB/s between
# two machines, and 235 MB/s with this). It may send large ones.
WHOLE_PACKETS = ("gso_max_segs", "1")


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


class UmlMachine(OwnKernelMachine):
    """See ``driver.Machine``."""

    firmware_s = 25.0

    def __init__(self, lab: str, name: str, interfaces: Mapping[str, str], paths: LabPaths,
                 lab_links: LabLinks,
                 kernel: Kernel, disks: Disks) -> None:
        super().__init__(lab, name, interfaces, paths, lab_links)
        self._kernel = kernel
        self._disks = disks

    @property
    def cpu(self) -> int:
        """The host's core to which it is pinned."""
        return cpu_of(self._links.number(self._name), os.sched_getaffinity(0))

    def _start(self, group: ControlGroup) -> MachineState:
        cards = cards_of(self._lab, self._name, self._interfaces)
        far = {interface: self._links.link_name(self._name, network)
               for network, interface in self._interfaces.items()}
        self._paths.memory.mkdir(exist_ok=True)
        start = start_of(cards, far, self._links.namespace, self._paths.memory, self._kernel,
                         self._disks, self.cpu)
        return self._run_script("uml_start", start.as_json(), group)


def cards_of(lab: str, name: str, interfaces: Mapping[str, str]) -> tuple[Card, ...]:
    """One interface for each network, then the login link's. MACs are stable across power cycles."""
    cards = [Card(interface, interface, mac_address(lab, name, network))
             for network, interface in interfaces.items()]
    return (*cards, Card(TRANSPORT, f"{TRANSPORT}-far", mac_address(lab, name, TRANSPORT)))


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
