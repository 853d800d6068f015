"""The client paths, their rates, and the settings that the client process receives as JSON."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field

from fournines.drills.model.jobs import JobSettings
from fournines.drills.model.tenant import TenantSettings

SQL_STANDING, SQL_NEW, AMQP = "SQL, standing connection", "SQL, new connection", "AMQP publish"
KEYSTONE, GLANCE, TCP = "Keystone token", "Glance list", "TCP connect"
CINDER, NEUTRON, NOVA = "Cinder list", "Neutron list", "Nova list"
LISTING_PERIOD_S = 1.0   # for a service's listing that has no entry in PERIOD_S
SQL_REGISTER, SQL_BANK, CACHE = "SQL register", "SQL bank", "cache"
IMAGES, OBJECTS, ARP = "image upload", "object upload", "ARP for the address"
RPC, VOLUME = "RPC call", "volume write"
PING, CONNECTION = "floating IP ping", "floating IP connection"
SERVER, TRANSFER = "server create and delete", "large image transfer"
TASKS = (SERVER, TRANSFER)
"""Paths with one long operation per drill. It must complete, and has no recovery target."""
DATA_PLANE = frozenset({PING, CONNECTION, VOLUME})
"""Paths that need no API, and may go on while the control plane has no majority."""
CHECKED_ONLY = frozenset({SQL_REGISTER, SQL_BANK, CACHE, ARP})
"""Paths that are checked for correctness only.

Other paths measure the gaps of the database and the VIP at higher rates, and services do not wait for a
cache.
"""
PERIOD_S: Mapping[str, float] = {SQL_STANDING: 0.1, SQL_NEW: 0.25, AMQP: 0.1, KEYSTONE: 0.25, GLANCE: 0.25,
                                 CINDER: 1.0, NEUTRON: 1.0, TCP: 0.1, SQL_REGISTER: 0.5, SQL_BANK: 0.5,
                                 CACHE: 0.25, IMAGES: 1.25, ARP: 0.25, RPC: 1.0, PING: 0.2, CONNECTION: 0.5,
                                 VOLUME: 1.0, OBJECTS: 1.0}
"""Each path's interval: short enough to resolve its gaps, and long enough for two cores.

Five uploads must fit in a baseline of 10 s; see ``checkers.gaps.LEAST_BASELINE``.
"""
PLANNED_WORK_PERIOD_S: Mapping[str, float] = {
    SQL_STANDING: 0.5, SQL_NEW: 1.0, AMQP: 0.5, KEYSTONE: 1.0, GLANCE: 1.0, TCP: 0.25, SQL_REGISTER: 1.5,
    SQL_BANK: 1.5, CACHE: 1.0, ARP: 0.5}
"""Lower rates for the drill ``no-fault`` in a lab, where the operation needs the same CPUs."""
CLOUD_LAB_PERIOD_S: Mapping[str, float] = {
    SQL_STANDING: 0.5, SQL_NEW: 1.0, AMQP: 0.5, KEYSTONE: 2.0, TCP: 0.25, SQL_REGISTER: 2.0, SQL_BANK: 2.0,
    CACHE: 1.0, IMAGES: 5.0, ARP: 0.5, OBJECTS: 3.0}
CLOUD_LAB_LISTING_PERIOD_S = 3.0
"""Lower rates for a lab that needs most of its host's CPU itself, as a whole cloud does."""
PROBES_PER_TARGET = 4
"""At least this many fit in the recovery target, so that a gap of half the target is known to meet it."""
NETWORK_SLOW_S = 1.0   # ping and an open connection cost no CPU, so they get no more time in such a lab
REQUESTS: Mapping[str, int] = {IMAGES: 3, OBJECTS: 2}
"""The number of consecutive requests in one probe, where it is more than one."""
SELDOM_S: Mapping[str, float] = {IMAGES: PERIOD_S[IMAGES]}
"""How much a gap may exceed the target on a path with a long interval."""
LOGIN_AGAIN_S = 30.0   # until the volume's writer has logged in to a restarted instance


def listing_path(title: str) -> str:
    """The name of the client path that lists a resource of the service with that title."""
    return f"{title} list"


def often_enough(periods_s: Mapping[str, float], recover_within_s: float) -> dict[str, float]:
    """The intervals, shortened where the bounds of a gap would be too wide to compare it with the target."""
    return {path: period_s if path in CHECKED_ONLY else min(period_s, recover_within_s / PROBES_PER_TARGET)
            for path, period_s in periods_s.items()}


def in_time_s(path: str, slow_s: float) -> float:
    """How long a probe may take on this path, if one request may take ``slow_s``."""
    if path in (PING, CONNECTION):
        return min(slow_s, NETWORK_SLOW_S)
    return slow_s * REQUESTS.get(path, 1)


def allowed_s(path: str, recover_within_s: float, instance_within_s: float = 0.0) -> float:
    """The longest gap that this path may show under that recovery target, or that of a restarted instance."""
    if instance_within_s and path in DATA_PLANE:
        return instance_within_s + (LOGIN_AGAIN_S if path == VOLUME else 0.0)
    return recover_within_s + SELDOM_S.get(path, 0.0)


NAME_LIMIT = 50   # MariaDB allows 64 characters, and the transactions add suffixes


@dataclass(frozen=True, slots=True)
class SqlSettings:
    """The database account."""

    host: str
    port: int
    user: str
    password: str = field(repr=False)
    database: str = ""
    table: str = ""
    """This run's table."""
    ca: str = ""
    """The cluster's CA, as PEM. Empty without TLS."""

    def __post_init__(self) -> None:
        if not self.table.replace("_", "").isalnum() or len(self.table) > NAME_LIMIT:
            raise ValueError(f"{self.table!r} is not a plain table name")   # it is part of a statement


@dataclass(frozen=True, slots=True)
class AmqpSettings:
    """The broker account."""

    host: str
    port: int
    user: str
    password: str = field(repr=False)
    vhost: str = "/"
    queue: str = ""
    """This run's queue."""
    heartbeat_s: int = 10
    confirm_timeout_s: float = 0.75
    """How long the publisher waits for a confirm before it reconnects."""
    queue_type: str = "quorum"
    """quorum or classic."""
    ca: str = ""
    """The cluster's CA, as PEM. Empty without TLS."""


@dataclass(frozen=True, slots=True)
class KeystoneSettings:
    """A Keystone account."""

    url: str
    """Without the version, such as ``http://192.168.42.101:5000``."""
    user: str
    password: str = field(repr=False)
    project: str = ""
    domain: str = "Default"
    ca: str = ""
    """The roots to trust besides the system's, as PEM."""
    fallback_user: str = ""
    """The user that logs in if Keystone refuses ``user``."""
    fallback_password: str = field(default="", repr=False)
    auth: Mapping[str, object] | None = field(default=None, repr=False)
    """The ``auth`` object of a login, instead of the user, the password and the project."""
    endpoints: Mapping[str, str] | None = None
    """Each service's URL with its version, by service type. None for the catalog's internal endpoints."""
    compute_version: str = "2.60"
    """Nova's microversion. Empty for none."""
    insecure: bool = False
    """Whether certificates are accepted without verification."""
    certificate_file: str = ""
    key_file: str = ""
    """With ``certificate_file``: what the clients present to the servers, if anything."""
    proxied: bool = False
    """Whether requests follow the environment's proxy settings."""


@dataclass(frozen=True, slots=True)
class ClientSettings:
    """The settings of all paths. None, 0, "" and False leave a path out."""

    host: str
    """The service VIP."""
    tcp_port: int = 0
    """A port on the VIP to connect to."""
    sql: SqlSettings | None = None
    amqp: AmqpSettings | None = None
    keystone: KeystoneSettings | None = None
    glance_url: str = ""
    listings: Mapping[str, str] = field(default_factory=dict)
    """The URL of each listing path, except Glance's."""
    cache_port: int = 0
    run: str = ""
    """The run's name."""
    arp: bool = False
    """Whether the clients are on the VIP's network."""
    ahead: bool = True
    """Raise the clients' CPU priority, in case they share a host with the cluster."""
    periods_s: Mapping[str, float] = field(default_factory=lambda: dict(PERIOD_S))
    listing_headers: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    tenant: TenantSettings | None = None
    ca: str = ""
    """The roots to trust besides the system's, as PEM. Empty without TLS."""
    cache_identity: str = field(default="", repr=False)
    """The certificate and key that memcached demands, as PEM. Empty without TLS."""
    swift_url: str = ""
    dashboard: str = ""
    """The one of ``listings`` that takes a browser's session instead of a token."""
    jobs: JobSettings | None = None
    shares_project: bool = False
    """Whether the project has other users. Uploads then have the run's tag, and only a few are kept."""
    uploads: bool = True
    """Whether images are uploaded to ``glance_url``, and not only listed."""

    def to_line(self) -> bytes:
        """One line of JSON. It contains passwords, so write it only to a pipe."""
        return json.dumps(asdict(self)).encode() + b"\n"


def from_data(data: Mapping[str, object]) -> ClientSettings:
    """The inverse of ``to_line``. Raises TypeError for missing or unknown keys."""
    parts: dict[str, object] = dict(data)
    for name, kind in (("sql", SqlSettings), ("amqp", AmqpSettings), ("keystone", KeystoneSettings),
                       ("tenant", TenantSettings), ("jobs", JobSettings)):
        value = parts.get(name)
        if isinstance(value, dict):
            parts[name] = kind(**value)
    return ClientSettings(**parts)  # type: ignore[arg-type]
