"""The lab's files on the lab host. No other module joins these paths.

    /var/cache/fournines/images/HASH/   node images, which outlive labs; guests/ and tools/ are alike
    /var/lib/fournines/labs/NAME/       one lab; lab down removes it
        lab.json  ssh_config  known_hosts  key  key.pub  hosts
        bmc/          password  authority.pem  certificate.pem  key.pem  process.json  actions.jsonl  log
                      behaviour.json  ipmi/
        nodes/NODE/   machine.json  console.log  firmware
                      container:   upper/ work/ root/ (overlay) srv/ (its /srv) data-N.img
                      UML:         own.cow seed.tar data-N.img  start.json  memory/
                      QEMU:        data-N.img drives.json  start.json  qmp
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class NodePaths:
    """The paths in one node's directory."""

    directory: Path

    @property
    def state(self) -> Path:
        return self.directory / "machine.json"

    @property
    def firmware(self) -> Path:
        """Exists while the machine is powered on but has not begun to boot."""
        return self.directory / "firmware"

    @property
    def console(self) -> Path:
        return self.directory / "console.log"

    @property
    def upper(self) -> Path:
        return self.directory / "upper"

    @property
    def work(self) -> Path:
        return self.directory / "work"

    @property
    def root(self) -> Path:
        return self.directory / "root"

    @property
    def srv(self) -> Path:
        return self.directory / "srv"

    @property
    def own(self) -> Path:
        """The copy-on-write file over its system disk."""
        return self.directory / "own.cow"

    @property
    def seed(self) -> Path:
        return self.directory / "seed.tar"

    @property
    def start(self) -> Path:
        return self.directory / "start.json"

    @property
    def memory(self) -> Path:
        return self.directory / "memory"

    @property
    def drives(self) -> Path:
        """Which disk is in which slot."""
        return self.directory / "drives.json"

    @property
    def qmp(self) -> Path:
        """The socket of QEMU's monitor."""
        return self.directory / "qmp"

    def data(self, number: int) -> Path:
        """A data disk. A shared disk is a hard link."""
        return self.directory / f"data-{number}.img"


@dataclass(frozen=True, slots=True)
class BmcPaths:
    """The paths in the BMC's directory."""

    directory: Path

    @property
    def password(self) -> Path:
        return self.directory / "password"

    @property
    def authority(self) -> Path:
        """The CA certificate."""
        return self.directory / "authority.pem"

    @property
    def certificate(self) -> Path:
        return self.directory / "certificate.pem"

    @property
    def key(self) -> Path:
        return self.directory / "key.pem"

    @property
    def process(self) -> Path:
        return self.directory / "process.json"

    @property
    def actions(self) -> Path:
        """A line of JSON for each power action."""
        return self.directory / "actions.jsonl"

    @property
    def behaviour(self) -> Path:
        """The faults of each machine's BMC."""
        return self.directory / "behaviour.json"

    @property
    def ipmi(self) -> Path:
        """The files of the IPMI simulators. Exists while the BMC speaks IPMI."""
        return self.directory / "ipmi"

    @property
    def log(self) -> Path:
        return self.directory / "log"


@dataclass(frozen=True, slots=True)
class LabPaths:
    """The paths in one lab's directory."""

    directory: Path

    @property
    def state(self) -> Path:
        return self.directory / "lab.json"

    @property
    def key(self) -> Path:
        """The private login key for all nodes."""
        return self.directory / "key"

    @property
    def public_key(self) -> Path:
        return self.directory / "key.pub"

    @property
    def known_hosts(self) -> Path:
        return self.directory / "known_hosts"

    @property
    def ssh_config(self) -> Path:
        return self.directory / "ssh_config"

    @property
    def hosts(self) -> Path:
        """The /etc/hosts of programs that run as the lab's clients."""
        return self.directory / "hosts"

    @property
    def bmc(self) -> BmcPaths:
        return BmcPaths(self.directory / "bmc")

    @property
    def nodes(self) -> Path:
        return self.directory / "nodes"

    def node(self, name: str) -> NodePaths:
        return NodePaths(self.nodes / name)


@dataclass(frozen=True, slots=True)
class Paths:
    """The root directories. Tests use others."""

    images: Path = Path("/var/cache/fournines/images")
    labs: Path = Path("/var/lib/fournines/labs")

    @property
    def guests(self) -> Path:
        """Guest images, by the hash of their recipe."""
        return self.images.with_name("guests")

    @property
    def tools(self) -> Path:
        """Images of programs that run beside a lab, such as Tempest."""
        return self.images.with_name("tools")

    def lab(self, name: str) -> LabPaths:
        return LabPaths(self.labs / name)
