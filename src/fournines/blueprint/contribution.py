"""What a layer contributes to the blueprint, and what layers request from one another."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields
from enum import StrEnum
from typing import Any

from fournines.blueprint.datasets import Dataset
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.hardware import Hardware
from fournines.blueprint.ports import Port
from fournines.blueprint.predicate import Fact, Predicate
from fournines.blueprint.resources import Resources
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Meter, Pause, Service, Step
from fournines.cluster.needs import SecretKind as SecretKind  # re-exported for the layers
from fournines.cluster.needs import SecretNeed as SecretNeed
from fournines.findings import Severity


class Spread(StrEnum):
    """How a listener balances its members."""

    LEAST_CONNECTIONS = "leastconn"
    ONE_ACTIVE = "one active"   # one member gets all traffic until it fails; no automatic failback


@dataclass(frozen=True, slots=True)
class Listener:
    """A service that clients reach through a VIP."""

    name: str
    vip: str
    port: int
    kind: str
    """Selects the timers: api, database or messaging."""
    members: tuple[str, ...]
    spread: Spread = Spread.LEAST_CONNECTIONS
    mode: str = "http"
    check_path: str = ""
    """The path of the HTTP health check. Empty for a TCP check."""
    check_port: int = 0
    """The port of the health check, or 0 for the service's own."""
    unit: str = ""
    """The systemd unit that serves it on each member."""
    repeatable_post: str = ""
    """The path of a POST without side effects, which may be retried on another member."""
    agent_port: int = 0
    """HAProxy's agent-check port, or 0. A member that fails it gets no requests while another passes."""
    at_once: int = 0
    """The most concurrent requests per member, or 0 for no limit. Others queue for the first free member."""
    public: bool = False
    """Whether HAProxy also serves it on ``Cluster.public_vip``."""
    member_tls: bool = False
    """The members of a TCP listener speak TLS. HAProxy passes it through, and uses it for health checks."""
    tunnel: tuple[str, ...] = ()
    """For clients without TLS: ``ADDRESS:PORT`` where each HAProxy accepts plain text, which it sends to this
    listener over TLS with the node's certificate."""
    website: bool = False
    """Whether it is for browsers. The VIPs then serve it on ports 80 and 443, and only the members on
    ``port``."""
    client_header: str = ""
    """The header that tells clients apart, where all requests come through our own proxies."""
    ldap_domains: tuple[str, ...] = ()
    """The domains for whose users ``repeatable_post``, a login, waits for a directory."""
    calls_outside: bool = False
    """Whether requests wait for a server outside the cluster, so that a retry would only wait again."""
    takes_uploads: bool = False
    """Whether a member may refuse a large request and close the connection without reading the body."""
    idle_timer: str = "haproxy.tunnel.client"
    """The timer after which a TCP listener closes an idle connection."""


@dataclass(frozen=True, slots=True)
class SqlAccount:
    """A database and the account that owns it."""

    database: str
    user: str
    secret: str
    """The name of its password in the secret store."""


@dataclass(frozen=True, slots=True)
class BrokerRights:
    """RabbitMQ's three permissions, as regular expressions for the names of queues and exchanges."""

    configure: str
    write: str
    read: str


@dataclass(frozen=True, slots=True)
class BrokerAccount:
    """A RabbitMQ account."""

    user: str
    secret: str
    """The name of its password in the secret store."""
    administrator: bool = False
    rights: BrokerRights | None = None
    """None for all."""


@dataclass(frozen=True, slots=True)
class RbdClient:
    """A Ceph user that a service needs. The ceph layer creates it and its pools, and installs its keyring."""

    user: str
    """The name without ``client.``."""
    pools: tuple[str, ...]
    """Pools that it reads and writes."""
    nodes: tuple[str, ...]
    """Nodes that get its keyring."""
    group: str
    """The Unix group that may read the keyring."""
    read_only_pools: tuple[str, ...] = ()
    """Pools that it only reads."""

    @property
    def keyring(self) -> str:
        """The path of the keyring on the nodes."""
        return f"/etc/ceph/ceph.client.{self.user}.keyring"


@dataclass(frozen=True, slots=True)
class MetricsEndpoint:
    """Metrics in Prometheus's format, which the layer monitoring scrapes."""

    job: str
    addresses: Mapping[str, str]
    """By node: the address at which it reaches its own, without TLS."""
    port: int
    path: str = "/metrics"
    keep: str = ""
    """A regular expression for the names of the metrics to store, if not all."""
    is_urgent: bool = False
    """An outage shows in them, so they are scraped more often."""


@dataclass(frozen=True, slots=True)
class Exchange:
    """Phase one: what a layer needs others to provide."""

    listeners: tuple[Listener, ...] = ()
    sql_accounts: tuple[SqlAccount, ...] = ()
    broker_accounts: tuple[BrokerAccount, ...] = ()
    secrets: tuple[SecretNeed, ...] = ()
    resources: Resources = field(default_factory=Resources)
    """Resources for Pacemaker to run."""
    before_resources: tuple[str, ...] = ()
    """Steps that must run before ``resources`` are loaded, such as making a file system."""
    service_resources: Resources = field(default_factory=Resources)
    """Resources that may start only once ``resources`` run, such as an API whose database is a resource."""
    before_service_resources: tuple[str, ...] = ()
    """Steps that must run before ``service_resources`` are loaded, such as schema migrations."""
    hardware: tuple[Hardware, ...] = ()
    before_pacemaker: tuple[str, ...] = ()
    """Steps that must succeed before Pacemaker starts. On a new node it would at once use the disks of the
    resources that it already has."""
    rbd_clients: tuple[RbdClient, ...] = ()
    metrics_endpoints: tuple[MetricsEndpoint, ...] = ()
    ports: tuple[Port, ...] = ()
    """The ports of all layers. The engine collects them from ``Layer.ports``."""
    datasets: tuple[Dataset, ...] = ()
    """The data of all layers, from ``Layer.datasets``."""


@dataclass(frozen=True, slots=True)
class Invariant:
    """A condition that ``verify`` checks."""

    name: str
    """A sentence, such as ``exactly one node holds the address internal (192.168.42.101)``."""
    holds: Predicate
    remedy: str
    """What to do if it fails."""
    severity: Severity = Severity.ERROR
    """Only an error changes the exit code."""
    needs_all: bool = False
    """A drain makes it false, so it is only a warning while a node is drained."""
    service: str = ""
    """The service that clients cannot use while it fails, or empty if they still can. ``status`` then reports
    an outage, and not only a degraded cluster."""
    meter: Meter | None = None
    """While it fails, the final check of an apply goes on for as long as this shows progress."""


@dataclass(frozen=True, slots=True)
class Singleton:
    """A singleton role shown by ``status``, such as ``vip internal`` or ``database writer``."""

    name: str
    holder: Predicate
    """True on the node that has the role."""
    candidates: tuple[str, ...]
    """The nodes that may have it."""
    is_optional: bool = False
    """Whether it exists only while it has work. ``status`` leaves it out if no node has it."""


@dataclass(frozen=True, slots=True)
class Members:
    """A layer's members, shown by ``status``."""

    layer: str
    healthy: Predicate
    """True on a healthy member."""
    nodes: tuple[str, ...]
    needs: int
    """The fewest healthy members with which the layer works, usually one or a majority."""
    works: Predicate | None = None
    """What else ``status`` asks of a healthy member: that it does its work, and does not only pass its health
    check. Operations ignore it, because the cause may lie elsewhere and restarting a member may be the cure.
    """


@dataclass(frozen=True, slots=True)
class SelfTest:
    """A standby mechanism, such as fencing, whose last successful test ``status`` shows."""

    name: str
    facts: tuple[Fact, ...]
    """Times of successful tests, in seconds since the epoch. The latest on any of ``nodes`` counts."""
    nodes: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class HealthCheck:
    """A problem that a storage system reports of itself."""

    code: str
    """Upstream's name for it, such as ``OSD_NEARFULL``."""
    severity: Severity
    message: str

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


@dataclass(frozen=True, slots=True)
class StorageReport:
    """The health and capacity of a storage system, shown by ``status``. None means unknown."""

    name: str
    checks: tuple[HealthCheck, ...]
    used_bytes: int | None = None
    """With all replicas."""
    size_bytes: int | None = None
    fullest_ratio: float | None = None
    """How full its fullest disk is, from 0 to 1. That one stops the writes."""
    absorbs_node_loss: bool | None = None
    """Whether the other nodes have room for the replicas of any one. Also None if there are no others."""


@dataclass(frozen=True, slots=True)
class StandbyCopy:
    """How far one part of the standby site's copy lags, shown by ``status``."""

    part: str
    """``disks`` or ``control-plane``."""
    lag_s: float | None
    """What the loss of the primary would cost now, at most. None if there is no copy, or it is unknown."""
    max_lag_s: float
    not_covered: Mapping[str, str] = field(default_factory=dict)
    """What the standby lacks altogether, each with the reason."""


@dataclass(frozen=True, slots=True)
class StuckResource:
    """A tenant's resource that has been in a transitional state for too long."""

    kind: str
    id: str
    project: str
    host: str
    """The node whose daemon works on it, or empty if none is recorded."""
    status: str
    for_s: int
    """How long it has been unchanged."""
    location: str = ""
    """For a volume, its back end and size."""
    source: int = 0
    """Which of its layer's listings found it."""

    @property
    def duration(self) -> str:
        """Such as ``25 min``."""
        if self.for_s < 120:
            return f"{self.for_s} s"
        return f"{self.for_s // 60} min" if self.for_s < 2 * 3600 else f"{self.for_s // 3600} h"

    def __str__(self) -> str:
        where = f" on {self.host}" if self.host else ""
        return f"{self.kind} {self.id} of project {self.project}: {self.status}{where} for {self.duration}"


@dataclass(frozen=True, slots=True)
class Contribution:
    """Phase two: a layer's desired state, steps and checks. Packages and paths are keyed by node name."""

    packages: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    directories: Mapping[str, tuple[NodeDirectory, ...]] = field(default_factory=dict)
    files: Mapping[str, tuple[NodeFile, ...]] = field(default_factory=dict)
    services: tuple[Service, ...] = ()
    gates: Mapping[str, Predicate] = field(default_factory=dict)
    """Extra readiness conditions for any layer's units, by unit. They must hold on a changed member before
    the next one is changed."""
    steps: tuple[Step, ...] = ()
    probes: tuple[Probe, ...] = ()
    invariants: tuple[Invariant, ...] = ()
    singletons: tuple[Singleton, ...] = ()
    members: tuple[Members, ...] = ()
    self_tests: tuple[SelfTest, ...] = ()
    checks: tuple[Step, ...] = ()
    """Preconditions and other steps that must complete before the layer writes any file."""
    before_packages: Mapping[str, tuple[NodeFile, ...]] = field(default_factory=dict)
    """Further files, which are written before any package is installed, such as apt's sources."""
    handovers: Mapping[str, Mapping[str, Step]] = field(default_factory=dict)
    """For other layers' units, by unit: the ``Step.handover`` of its restart."""
    storage: tuple[Callable[[Snapshot], StorageReport | None], ...] = ()
    """Each reads one storage system's report from the probes."""
    release_parts: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The parts of the release's virtual environment. The engine moves them here from ``packages``."""
    pauses: Mapping[str, Mapping[str, Pause]] = field(default_factory=dict)
    """For any layer's units, by unit: the ``Step.pause`` of its restart."""
    stuck: tuple[Callable[[Snapshot], tuple[StuckResource, ...]], ...] = ()
    """Each reads tenants' stuck resources from the probes."""
    standby: tuple[Callable[[Snapshot], tuple[StandbyCopy, ...]], ...] = ()
    """Each reads the state of the standby site's copy from the probes."""
    idle_units: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """Units of its packages that are no ``Service``, and must not start at boot."""

    def plus(self, *others: Contribution) -> Contribution:
        """With all that the others have, in their order. A node gets the files and packages of each."""
        together: dict[str, Any] = {each.name: getattr(self, each.name) for each in fields(self)}
        for other in others:
            for name, own in together.items():
                together[name] = _joined(own, getattr(other, name))
        return Contribution(**together)


def _joined(first: Any, second: Any) -> Any:
    if isinstance(first, tuple):
        return (*first, *second)
    joined = dict(first)
    for key, value in second.items():
        joined[key] = (*joined.get(key, ()), *value) if isinstance(value, tuple) else value
    return joined
