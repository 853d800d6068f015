"""Starts, stops and inspects a lab's BMC: Redfish and IPMI outside the machines, for real fence agents.

It listens only on the lab's client address in the management network. Its TLS certificate comes from the
lab's CA, which the nodes trust. The process lives as long as the lab and logs every power action.
"""

from __future__ import annotations

import json
import secrets
import shutil
import sys
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from datetime import datetime
from ipaddress import IPv4Address
from pathlib import Path

from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.bmc import ipmi, redfish
from fournines.lab.bmc.behaviour import Behaviour, read_behaviours, write_behaviours
from fournines.lab.bmc.ca import make_authority
from fournines.lab.drivers.pids import ProcessId
from fournines.lab.paths import BmcPaths, LabPaths, Paths
from fournines.lab.process import start_detached

USER = "fournines"
PORT = 443
START_TIMEOUT_S = 60.0
STOP_TIMEOUT_S = 10.0


@dataclass(frozen=True, slots=True)
class Access:
    """A fence agent's connection parameters."""

    address: str
    port: int
    user: str
    systems: Mapping[str, str]
    """Each node's ``systems_uri``."""
    ipmi_ports: Mapping[str, int] = field(default_factory=dict)
    """Each node's ``ipport`` for IPMI. Empty unless the cluster is fenced through IPMI."""


@dataclass(frozen=True, slots=True)
class PowerAction:
    """One request to change a machine's power."""

    at: datetime
    by: str
    """The client's address, or ``IPMI``, whose simulator does not pass it on."""
    node: str
    asked: str
    """The Redfish ``ResetType``."""
    took_s: float
    outcome: str
    """The machine's power state afterwards, or the error."""


@dataclass(frozen=True, slots=True)
class BmcStatus:
    """The current state of the BMC."""

    access: Access
    running: bool
    password_file: str
    authority_file: str
    """The CA certificate that the nodes trust."""
    actions: int
    """The number of power actions so far."""
    behaviours: Mapping[str, Behaviour] = field(default_factory=dict)
    """The faults, by node."""


class Bmc:
    """A handle on the BMC. Its state is on disk, so any process on the lab host may create one."""

    def __init__(self, everywhere: Paths, lab: LabPaths, address: IPv4Address, *,
                 speaks_ipmi: bool = False) -> None:
        self._everywhere = everywhere
        self._lab = lab
        self._address = address
        self._speaks_ipmi = speaks_ipmi

    @property
    def paths(self) -> BmcPaths:
        return self._lab.bmc

    @property
    def password(self) -> str:
        """Raises ``LabError`` when the lab is not up."""
        return self._read(self.paths.password)

    @property
    def authority(self) -> str:
        """The CA certificate, as PEM. Raises ``LabError`` when the lab is not up."""
        return self._read(self.paths.authority)

    @property
    def running(self) -> bool:
        process = _process(self.paths)
        return process is not None and process.alive

    def access(self, nodes: tuple[str, ...]) -> Access:
        """For fence agents on the nodes."""
        return Access(str(self._address), PORT, USER, {node: redfish.system_uri(node) for node in nodes},
                      ipmi.ports(nodes) if self._speaks_ipmi else {})

    def status(self, nodes: tuple[str, ...]) -> BmcStatus:
        return BmcStatus(self.access(nodes), self.running, str(self.paths.password),
                         str(self.paths.authority), len(self.actions()), self.behaviours)

    @property
    def behaviours(self) -> Mapping[str, Behaviour]:
        """The faults, by node."""
        return read_behaviours(self.paths)

    def behave(self, behaviours: Mapping[str, Behaviour]) -> None:
        """Replace the behaviour of these nodes' BMCs. It takes effect at once, and outlasts a restart."""
        write_behaviours(self.paths, {**self.behaviours, **behaviours})

    def actions(self) -> tuple[PowerAction, ...]:
        """All power actions since the lab was created, oldest first."""
        try:
            lines = self.paths.actions.read_text().splitlines()
        except FileNotFoundError:
            return ()
        return tuple(PowerAction(**{**data, "at": datetime.fromisoformat(data["at"])})
                     for data in map(json.loads, lines))

    def prepare(self) -> None:
        """Generate the password and the certificates. The CA's key is not stored."""
        self.paths.directory.mkdir(mode=0o700, exist_ok=True)
        write_durably(self.paths.password, secrets.token_urlsafe(24)[:ipmi.PASSWORD_LENGTH].encode())
        made = make_authority(f"Fournines lab {self._lab.directory.name}", self._address)
        write_durably(self.paths.key, made.key)
        write_durably(self.paths.certificate, made.certificate, 0o644)
        write_durably(self.paths.authority, made.authority, 0o644)

    def start(self) -> None:
        """Start it unless it runs, and wait until it listens. Raises ``LabError``."""
        if self.running and (self.paths.ipmi.exists() or not self._speaks_ipmi):
            return
        if self._speaks_ipmi:
            ipmi.demand()
        self.stop()
        self.paths.log.write_text("")   # until it listens, it logs only startup errors
        start_detached([sys.executable, "-m", "fournines.lab.bmc.server", str(self._everywhere.images),
                        str(self._lab.directory), str(self._address), str(PORT),
                        *(["ipmi"] if self._speaks_ipmi else [])], self.paths.log, {})
        end = time.monotonic() + START_TIMEOUT_S
        while not self.running:
            last = self.paths.log.read_text(errors="replace").strip().splitlines()[-1:]
            if last and not _process(self.paths):
                raise LabError(f"the lab's BMC did not start: {last[0]}", hint=f"see {self.paths.log}")
            if time.monotonic() > end:
                raise LabError("the lab's BMC did not start in time", hint=f"see {self.paths.log}")
            time.sleep(0.05)

    def stop(self) -> None:
        """Stop it. Fencing through it fails until it is started again."""
        stop(self.paths)

    def _read(self, path: Path) -> str:
        try:
            return path.read_text()
        except FileNotFoundError:
            raise LabError(f"lab {self._lab.directory.name} is not up",
                           hint="fournines lab up CLUSTER_FILE") from None


def stop(paths: BmcPaths) -> None:
    """Kill the BMC with these paths, if it runs."""
    process = _process(paths)
    if process is not None:
        process.kill()
        if not process.wait_gone(STOP_TIMEOUT_S):
            raise LabError(f"the lab's BMC (process {process.pid}) did not exit after SIGKILL",
                           hint="a power action may be stuck: see dmesg")
    paths.process.unlink(missing_ok=True)
    shutil.rmtree(paths.ipmi, ignore_errors=True)


def _process(paths: BmcPaths) -> ProcessId | None:
    try:
        return ProcessId(**json.loads(paths.process.read_text()))
    except FileNotFoundError:
        return None


def write_process(paths: BmcPaths, process: ProcessId) -> None:
    """Record the service's process. The service calls this once it listens."""
    write_durably(paths.process, json.dumps(asdict(process)).encode())


def note_action(paths: BmcPaths, action: PowerAction) -> None:
    """Append to the action log. Concurrent lines do not interleave."""
    line = json.dumps({**asdict(action), "at": action.at.isoformat()}) + "\n"
    with paths.actions.open("a") as file:
        file.write(line)
