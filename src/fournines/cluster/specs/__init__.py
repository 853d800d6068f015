"""Typed access to the layers' settings, for code that may not import the layers.

Each class here lists the settings of one layer that other code reads. Its defaults stand for a layer that the
file does not have. A test checks the names against the layer's own dataclass.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from ipaddress import IPv4Address
from typing import Any, Protocol, TypeVar, cast

BACKUP_USER = "cinder-backup"
"""The Ceph user of volume backups."""
_Settings = TypeVar("_Settings")
_READ_FROM_RUNS = ("pattern", "recover", "arbitrator")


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
    acts_within: str
    parameters: Mapping[str, object]
    nodes: Mapping[str, Mapping[str, object]]


class LdapDomain(Protocol):
    urls: tuple[str, ...]
    options: Mapping[str, object]
    is_encrypted: bool


class VolumeBackend(Protocol):
    driver: str
    pool: str
    nfs: str
    packages: tuple[str, ...]


class VolumeBackups(Protocol):
    rbd_pool: str


class Flavor(Protocol):
    group: str


class PublicImage(Protocol):
    path: str


class ExternalCeph(Protocol):
    users: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Api:
    services: tuple[str, ...] = ()
    volume_backends: Mapping[str, VolumeBackend] = field(default_factory=dict)
    ldap_domains: Mapping[str, LdapDomain] = field(default_factory=dict)
    volume_backups: VolumeBackups | None = None
    availability_zones: str = ""
    pattern: str = ""
    vip: str = ""
    workers: int = 0
    region: str = ""
    notifications: bool = False
    flavors: Mapping[str, Flavor] = field(default_factory=dict)
    images: Mapping[str, PublicImage] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Backup:
    names_a_place: bool = False


@dataclass(frozen=True, slots=True)
class Cache:
    memory_mb: int = 0
    connections: int = 0


@dataclass(frozen=True, slots=True)
class Ceph:
    external: ExternalCeph | None = None
    public_network: str = "management"

    def devices_of(self, node: str) -> tuple[str, ...]:
        """The devices of a storage node's OSDs."""
        return ()


@dataclass(frozen=True, slots=True)
class Compute:
    consoles: tuple[str, ...] = ()
    disks: str = ""
    simulated: int = 0


@dataclass(frozen=True, slots=True)
class Database:
    pattern: str = ""
    vip: str = ""
    volume: str = ""
    buffer_pool_mib: int = 0
    gcache_mib: int = 0
    redo_log_mib: int = 0
    max_connections: int = 0


@dataclass(frozen=True, slots=True)
class Firewall:
    backend_clients: tuple[str, ...] = ()
    api_clients: tuple[str, ...] = ()
    metrics_clients: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Host:
    hosts: Mapping[str, IPv4Address] = field(default_factory=dict)
    mirror: str = ""
    proxy: str = ""
    no_proxy: tuple[str, ...] = ()
    controller_cpus: int = 0
    controller_memory_gib: int = 0


@dataclass(frozen=True, slots=True)
class Images:
    brick: str = ""


@dataclass(frozen=True, slots=True)
class Instances:
    recover: bool = False
    fence_at_most: int = 0


@dataclass(frozen=True, slots=True)
class Loadbalancer:
    connections: int = 0
    metrics: bool = False


@dataclass(frozen=True, slots=True)
class Membership:
    fencing: Sequence[FenceDevice] | str = ()
    """The word ``lab`` selects the lab's BMC."""
    arbitrator: str = ""


@dataclass(frozen=True, slots=True)
class Messaging:
    pattern: str = ""
    vip: str = ""
    volume: str = ""
    memory_limit_mb: int = 0
    metrics: bool = False
    rpc_virtual_host: str = "/"


@dataclass(frozen=True, slots=True)
class Monitoring:
    mail: object = None
    webhooks: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Network:
    pattern: str = ""


@dataclass(frozen=True, slots=True)
class Ovn:
    external_network: str = ""
    external_roles: tuple[str, ...] = ()
    tunnel_network: str = "management"
    mtu: int = 0
    dns_domain: str = ""
    provider_networks: Mapping[str, object] = field(default_factory=dict)
    probe_interval_ms: int = 0
    election_timer_ms: int = 0


@dataclass(frozen=True, slots=True)
class San:
    volumes: Sequence[Volume] = ()


@dataclass(frozen=True, slots=True)
class Storage:
    resources: Sequence[DrbdVolume] = ()


class Specs:
    """The settings of each layer. ``layers`` has None for those of a draft that are invalid.

    A recorded run has plain data. Of that, only the keys in ``_READ_FROM_RUNS`` are read."""

    def __init__(self, layers: Mapping[str, object]) -> None:
        def of(name: str, absent: _Settings) -> _Settings:
            settings = layers.get(name)
            if settings is None:
                return absent
            if isinstance(settings, Mapping):
                return cast("_Settings", _from_run(absent, settings))
            return cast("_Settings", settings)

        self.api = of("api", Api())
        self.backup = of("backup", Backup())
        self.cache = of("cache", Cache())
        self.ceph = of("ceph", Ceph())
        self.compute = of("compute", Compute())
        self.database = of("database", Database())
        self.firewall = of("firewall", Firewall())
        self.host = of("host", Host())
        self.images = of("images", Images())
        self.instances = of("instances", Instances())
        self.loadbalancer = of("loadbalancer", Loadbalancer())
        self.membership = of("membership", Membership())
        self.messaging = of("messaging", Messaging())
        self.monitoring = of("monitoring", Monitoring())
        self.network = of("network", Network())
        self.ovn = of("ovn", Ovn())
        self.san = of("san", San())
        self.storage = of("storage", Storage())

    @property
    def with_vip(self) -> Mapping[str, Api | Database | Messaging]:
        """The layers that can name a VIP of their own."""
        return {"api": self.api, "database": self.database, "messaging": self.messaging}

    def vip(self, layer: str) -> str:
        """The name of the VIP in a layer's settings, or empty."""
        settings = self.with_vip.get(layer)
        return "" if settings is None else settings.vip

    def pattern(self, layer: str) -> str:
        """``active-active`` or ``active-passive``. Empty if the layer has no pattern or is absent."""
        if layer == "network":
            return self.network.pattern
        settings = self.with_vip.get(layer)
        return "" if settings is None else settings.pattern


def _from_run(defaults: Any, recorded: Mapping[str, object]) -> object:
    values: dict[str, object] = {}
    for setting in fields(defaults):
        if setting.name in _READ_FROM_RUNS and setting.name in recorded:
            values[setting.name] = recorded[setting.name]
    return replace(defaults, **values)
