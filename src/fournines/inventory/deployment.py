"""What an inventory says about a cloud, independent of the tool that it was written for."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from fournines.cluster.notation import one_line
from fournines.findings import Finding, Place, Severity
from fournines.inventory.variables import Tagged, Variables

SERVICES = ("keystone", "glance", "placement", "nova", "neutron", "cinder")


@dataclass(slots=True)
class Host:
    """A machine that becomes a node."""

    name: str
    """As in the inventory: a host name, an FQDN or an address."""
    roles: list[str]
    address: str = ""
    """Its management address or a name for it, if that differs from ``login``."""
    login: str = ""
    """The SSH host."""
    user: str = ""
    port: str = ""
    devices: list[str] = field(default_factory=list)
    """The disks for Ceph's OSDs."""
    interfaces: dict[str, str] = field(default_factory=dict)
    """By network or provider network, including networks that the host is not in."""


@dataclass(frozen=True, slots=True)
class Option:
    """An option of an OpenStack service."""

    service: str
    section: str
    name: str
    value: str | list[str]
    place: Place | str
    host: str = ""
    """Empty for all hosts."""


@dataclass(frozen=True, slots=True)
class Certificate:
    """The files of a VIP's certificate. The first two may be the same."""

    certificate: Path
    key: Path
    ca: Path | None = None


@dataclass(slots=True)
class Provider:
    """A physical network besides the external one."""

    roles: list[str]
    vlans: str = ""


@dataclass(slots=True)
class Endpoint:
    """A VIP. Either part may be missing."""

    address: IPv4Address | None = None
    fqdn: str = ""


@dataclass(slots=True)
class Deployment:
    """The facts that have a counterpart in a cluster file, and notes on those that have none."""

    tool: str
    hosts: list[Host] = field(default_factory=list)
    networks: dict[str, IPv4Network] = field(default_factory=dict)
    """Those of management, public, tunnel and external whose prefix is known."""
    vips: dict[str, Endpoint] = field(default_factory=dict)
    services: list[str] = field(default_factory=list)
    uses_ceph: bool = False
    region: str = ""
    workers: str = ""
    hypervisor: str = ""
    time_servers: list[str] = field(default_factory=list)
    providers: dict[str, Provider] = field(default_factory=dict)
    certificates: dict[str, Certificate] = field(default_factory=dict)
    """By the name of the VIP."""
    ceph_config: Path | None = None
    ceph_keyrings: list[Path] = field(default_factory=list)
    options: list[Option] = field(default_factory=list)
    policies: dict[str, Path] = field(default_factory=dict)
    notes: list[Finding] = field(default_factory=list)

    def skip(self, where: Place | str, what: str, remedy: str = "") -> None:
        """Note something that the cluster file will not have."""
        note = Finding(Severity.WARNING, one_line(what), one_line(remedy), where=where)
        if note not in self.notes:
            self.notes.append(note)

    def skip_unused(self, scopes: Iterable[Variables]) -> None:
        """Note each variable that was not translated. Values are left out, because they may be secret."""
        unused = {(variable.place, name): variable.value
                  for scope in scopes for name, variable in scope.unused()}
        for (place, name), value in unused.items():
            if isinstance(value, Tagged):
                self.skip(place, f"{name} is encrypted or has a YAML tag")
            elif isinstance(value, str) and ("{{" in value or "{%" in value):
                self.skip(place, f"{name} is a template")
            else:
                self.skip(place, name)


def ipv4(text: str) -> IPv4Address | None:
    """The address, or None for any other text."""
    try:
        return IPv4Address(text)
    except ValueError:
        return None


def login_of(host: Host, variables: Variables) -> None:
    """Fill in how Ansible logs in to the host."""
    host.login = variables.text("ansible_host") or variables.text("ansible_ssh_host") or host.login
    host.user = variables.text("ansible_user") or variables.text("ansible_ssh_user")
    host.port = variables.text("ansible_port") or variables.text("ansible_ssh_port")
    variables.use("ansible_become", "ansible_python_interpreter")   # always sudo and python3
