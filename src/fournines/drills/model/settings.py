"""What the clients of a drill need to know, as a value that travels to their process as JSON."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field

from fournines.drills.model.tenant import TenantSettings

SQL_STANDING, SQL_NEW, AMQP = "SQL, standing connection", "SQL, new connection", "AMQP publish"
KEYSTONE, GLANCE, TCP = "Keystone token", "Glance list", "TCP connect"
CINDER, NEUTRON = "Cinder list", "Neutron list"
LISTING_PERIOD_S = 1.0   # for a service's listing that has no entry in PERIOD_S
SQL_REGISTER, SQL_BANK, CACHE = "SQL register", "SQL bank", "cache"
IMAGES, ARP = "image upload", "ARP for the address"
RPC, VOLUME = "RPC call", "volume write"
PING, CONNECTION = "floating IP ping", "floating IP connection"
SERVER, TRANSFER = "server create and delete", "large image transfer"
TASKS = (SERVER, TRANSFER)
"""Paths with one long operation per drill. It must complete, and has no recovery target."""
DATA_PLANE = frozenset({PING, CONNECTION, VOLUME})
"""Paths that need no API, and may go on while the control plane has no majority."""
CHECKED_ONLY = frozenset({SQL_REGISTER, SQL_BANK, CACHE, ARP})
"""Their answers are checked, not how long they waited: that the other paths to the database and to the
address tell, which ask more often. Nobody waits for a cache: who gets no answer goes on without it."""
PERIOD_S: Mapping[str, float] = {SQL_STANDING: 0.1, SQL_NEW: 0.25, AMQP: 0.1, KEYSTONE: 0.25, GLANCE: 0.25,
                                 CINDER: 1.0, NEUTRON: 1.0, TCP: 0.1, SQL_REGISTER: 0.5, SQL_BANK: 0.5,
                                 CACHE: 0.25, IMAGES: 1.25, ARP: 0.25, RPC: 1.0, PING: 0.2, CONNECTION: 0.5,
                                 VOLUME: 1.0}
"""How often each path is asked: fine enough to resolve its aim, light enough for two cores. Of uploads five
have to fit in what counts of a baseline of 10 s, see ``checkers.gaps.LEAST_BASELINE``."""
CLOUD_LAB_PERIOD_S: Mapping[str, float] = {
    SQL_STANDING: 0.5, SQL_NEW: 1.0, AMQP: 0.5, KEYSTONE: 2.0, TCP: 0.25, SQL_REGISTER: 2.0, SQL_BANK: 2.0,
    CACHE: 1.0, IMAGES: 5.0, ARP: 0.5}
CLOUD_LAB_LISTING_PERIOD_S = 3.0
"""Lower rates for a lab with a whole cloud, which needs most of a small host's CPU itself."""
NETWORK_SLOW_S = 1.0   # ping and an open connection cost no CPU, so they get no more time in such a lab
REQUESTS: Mapping[str, int] = {IMAGES: 3}
"""Of what takes more than one request after the other, how many."""
SELDOM_S: Mapping[str, float] = {IMAGES: PERIOD_S[IMAGES]}
"""How much longer a gap may be seen of a path that is asked rarely."""


def listing_path(title: str) -> str:
    """The name of the client path that lists a resource of the service with that title."""
    return f"{title} list"


def in_time_s(path: str, slow_s: float) -> float:
    """How long the answer on a path may take, where a request may take ``slow_s``."""
    if path in (PING, CONNECTION):
        return min(slow_s, NETWORK_SLOW_S)
    return slow_s * REQUESTS.get(path, 1)


def allowed_s(path: str, recover_within_s: float) -> float:
    """How long a gap may be seen on a path, under that promise."""
    return recover_within_s + SELDOM_S.get(path, 0.0)


NAME_LIMIT = 50   # of the 64 that MariaDB takes for a table; transactions put endings on it


@dataclass(frozen=True, slots=True)
class SqlSettings:
    """Where to write. ``table`` is the run's own."""

    host: str
    port: int
    user: str
    password: str = field(repr=False)
    database: str = ""
    table: str = ""

    def __post_init__(self) -> None:
        if not self.table.replace("_", "").isalnum() or len(self.table) > NAME_LIMIT:
            raise ValueError(f"{self.table!r} is not a plain table name")   # it is part of a statement


@dataclass(frozen=True, slots=True)
class AmqpSettings:
    """``queue`` is the run's own, of ``queue_type`` quorum or classic; ``confirm_timeout_s`` is a publisher's
    patience with one connection."""

    host: str
    port: int
    user: str
    password: str = field(repr=False)
    vhost: str = "/"
    queue: str = ""
    heartbeat_s: int = 10
    confirm_timeout_s: float = 0.75
    queue_type: str = "quorum"


@dataclass(frozen=True, slots=True)
class KeystoneSettings:
    """``url`` without the version: ``http://192.168.42.101:5000``."""

    url: str
    user: str
    password: str = field(repr=False)
    project: str = ""
    domain: str = "Default"


@dataclass(frozen=True, slots=True)
class ClientSettings:
    """None, 0, "" and False leave a path out; ``host`` is the VIP, ``tcp_port`` a port on it. ``listings``
    maps a path to the URL that it asks for, Glance's apart. ``run`` is the run's name; ``arp``: the
    clients are in the network of the VIP; ``ahead``: they measure, and where they share the cluster's
    computer they get a processor first."""

    host: str
    tcp_port: int = 0
    sql: SqlSettings | None = None
    amqp: AmqpSettings | None = None
    keystone: KeystoneSettings | None = None
    glance_url: str = ""
    listings: Mapping[str, str] = field(default_factory=dict)
    cache_port: int = 0
    run: str = ""
    arp: bool = False
    ahead: bool = True
    periods_s: Mapping[str, float] = field(default_factory=lambda: dict(PERIOD_S))
    listing_headers: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    tenant: TenantSettings | None = None

    def to_line(self) -> bytes:
        """One line of JSON, with the passwords: only ever to a pipe."""
        return json.dumps(asdict(self)).encode() + b"\n"


def from_data(data: Mapping[str, object]) -> ClientSettings:
    """What ``to_line`` made. Raises TypeError where something is missing or strange."""
    parts: dict[str, object] = dict(data)
    for name, kind in (("sql", SqlSettings), ("amqp", AmqpSettings), ("keystone", KeystoneSettings),
                       ("tenant", TenantSettings)):
        value = parts.get(name)
        if isinstance(value, dict):
            parts[name] = kind(**value)
    return ClientSettings(**parts)  # type: ignore[arg-type]
