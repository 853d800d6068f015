"""Typed access to the layers' settings, for code that may not import the layers.

Each class here lists the settings of one layer that other code reads. Its defaults stand for a layer that the
file does not have. A test checks the names against the layer's own dataclass.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from ipaddress import IPv4Address
from typing import Protocol, TypeVar, cast

BACKUP_USER = "cinder-backup"
"""The Ceph user of volume backups."""
_Settings = TypeVar("_Settings")


class Volume(Protocol):
    """A volume of layer san or storage."""

    name: str
    disk: str
    mount: str


class DrbdVolume(Volume, Protocol):
    port: int


class FenceDevice(Protocol):
    agent: str
    level: int
    parameters: Mapping[str, object]
    nodes: Mapping[str, Mapping[str, object]]


class LdapDomain(Protocol):
    is_encrypted: bool


class VolumeBackend(Protocol):
    driver: str


class VolumeBackups(Protocol):
    rbd_pool: str


class ExternalCeph(Protocol):
    users: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Api:
    services: tuple[str, ...] = ()
    volume_backends: Mapping[str, VolumeBackend] = field(default_factory=dict)
    ldap_domains: Mapping[str, LdapDomain] = field(default_factory=dict)
    volume_backups: VolumeBackups | None = None
    availability_zones: str = ""


@dataclass(frozen=True, slots=True)
class Ceph:
    external: ExternalCeph | None = None


@dataclass(frozen=True, slots=True)
class Compute:
    consoles: tuple[str, ...] = ()
    disks: str = ""


@dataclass(frozen=True, slots=True)
class Firewall:
    backend_clients: tuple[str, ...] = ()
    api_clients: tuple[str, ...] = ()
    metrics_clients: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Host:
    hosts: Mapping[str, IPv4Address] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Images:
    brick: str = ""


@dataclass(frozen=True, slots=True)
class Instances:
    recover: bool = False


@dataclass(frozen=True, slots=True)
class Membership:
    fencing: Sequence[FenceDevice] | str = ()
    """The word ``lab`` selects the lab's BMC."""
    arbitrator: str = ""


@dataclass(frozen=True, slots=True)
class Ovn:
    external_network: str = ""


@dataclass(frozen=True, slots=True)
class San:
    volumes: Sequence[Volume] = ()


@dataclass(frozen=True, slots=True)
class Storage:
    resources: Sequence[DrbdVolume] = ()


class Specs:
    """The settings of each layer. ``layers`` has None for those of a draft that are invalid."""

    def __init__(self, layers: Mapping[str, object]) -> None:
        def of(name: str, absent: _Settings) -> _Settings:
            return absent if layers.get(name) is None else cast("_Settings", layers[name])

        self.api = of("api", Api())
        self.ceph = of("ceph", Ceph())
        self.compute = of("compute", Compute())
        self.firewall = of("firewall", Firewall())
        self.host = of("host", Host())
        self.images = of("images", Images())
        self.instances = of("instances", Instances())
        self.membership = of("membership", Membership())
        self.ovn = of("ovn", Ovn())
        self.san = of("san", San())
        self.storage = of("storage", Storage())
