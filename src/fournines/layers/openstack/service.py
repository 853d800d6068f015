"""ApiService: the description of one OpenStack service. Each service has a folder in ``services``."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from fournines.blueprint.contribution import (
    BrokerAccount,
    Invariant,
    RbdClient,
    SecretKind,
    SecretNeed,
    SqlAccount,
)
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.ports import Port
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import Cluster, Node, Stage
from fournines.distros import PLATFORMS
from fournines.formats import ini
from fournines.layers.common import oslo, service_logs, tls, tls_errors
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import Section
from fournines.layers.openstack import settings
from fournines.layers.openstack.tenant_work.description import DaemonWork
from fournines.layers.openstack.tenant_work.resources import ResourceKind
from fournines.layers.openstack.uwsgi import Application


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A service's entry in Keystone's catalog. ``type`` is the service type, such as ``image``."""

    type: str
    description: str
    path: str = ""


@dataclass(frozen=True, slots=True)
class AgentUser:
    """The Keystone user of a service's agents on the computes. It exists even while they do not use it, so
    that a change of release needs no new records."""

    name: str
    roles: tuple[str, ...]

    @property
    def secret(self) -> str:
        """The name of its password."""
        return oslo.identity_secret(self.name)


@dataclass(frozen=True, slots=True)
class Domain:
    """A Keystone domain in which a service creates users and projects of its own."""

    name: str
    administrator: str
    """The user with which it does that."""
    secret: str
    """The name of the secret with that user's password."""
    roles: tuple[str, ...] = ()
    """The roles that it gives to its users."""


@dataclass(frozen=True, slots=True)
class Database:
    """One database of a service."""

    name: str
    """The name of the database and of the account that owns it."""
    migrate: tuple[Run, ...]
    """Commands that bring the schema to the installed version, in order. They must be safe to repeat."""
    revisions: str
    """The directory of its Alembic revisions, below the service's Python package."""
    section: str = "database"
    """The section of the service's configuration that has its ``connection``."""
    owner: str = ""
    """Another database of the service, whose account and section this one shares."""
    package: str = ""
    """The Python package with ``revisions``, if not the service's. ``django`` has Django's migrations."""

    @property
    def account(self) -> SqlAccount:
        """The account that owns this database."""
        user = self.owner or self.name
        return SqlAccount(self.name, user, f"api.{user}.database")


@dataclass(frozen=True, slots=True)
class Frontend:
    """A further HTTP port of a service, with a listener of its own."""

    name: str
    unit: str
    """The one of the service's ``companions`` that serves it."""
    port: int
    check_path: str = ""
    """A path that answers 200 without a token. Empty for a TCP check."""
    public: bool = False
    wsgi: Application | None = None
    endpoint: Endpoint | None = None
    """Its entry in the catalog, under its ``name``."""
    client_path: str = ""
    """The name under which drills GET ``check_path`` through the VIP. Empty if they do not."""
    page: str = ""
    """A page that users need. Health checks do not request it, because the server forks for each request."""

    @property
    def request_path(self) -> str:
        """What ``status`` GETs through the VIP. Empty if there is nothing to request."""
        return self.page or self.check_path


@dataclass(frozen=True, slots=True)
class Registry:
    """An API's list of its daemons, which only an administrator may read."""

    probe: str
    path: str
    key: str
    """The key of the list in the response."""
    fields: tuple[str, ...]
    """The fields with an item's program, host and state. A fourth may say whether it is ``disabled``."""
    programs: tuple[str, ...] = ()
    """The programs that must be up on every controller. Each is named as its unit, with any ``@backend``."""
    can_be_disabled: tuple[str, ...] = ()
    """Those of them that get no new work while they are disabled, without the back end."""
    headers: Mapping[str, str] = field(default_factory=dict, hash=False)


@dataclass(frozen=True, slots=True)
class ApiRecords:
    """Records that apply creates through a service's API, and that verify checks."""

    kind: str
    """A key of ``KINDS`` in node/api_records.py, which describes ``desired``."""
    desired: object
    why: str
    needs: tuple[str, ...] = ()
    """The steps that must run first, besides the start of the API."""
    trailing: bool = False
    """Whether those belong to a later layer."""
    before_start: tuple[str, ...] = ()
    before_restart: tuple[str, ...] = ()
    """The service's units that start, or restart with new files, only once the records exist."""

    @property
    def step(self) -> str:
        """The step that creates them."""
        return f"api: create the {self.kind}"


@dataclass(frozen=True, slots=True)
class Purge:
    """How the daily timer removes a service's deleted rows."""

    shell: str
    """Commands for on_node/openstack/purge_deleted_rows, which describes what they can use."""
    needs_period: bool = True
    """False if it removes only what has expired by the service's own settings."""
    position: int = 0
    """Services are purged in this order, and then in start order. The time may run out before the last."""


@dataclass(frozen=True, slots=True)
class ApiService:
    """One service. The cluster file's schema, listeners, accounts, drills, the lab's packages and the
    reference page are all derived from these values."""

    name: str
    """The name in cluster files. Also its Python package, system user and accounts, unless ``project`` is."""
    unit: str
    """The systemd unit that serves the API."""
    agent: str
    """The resource agent for the pattern active-passive. Empty if no supported release needs one."""
    packages: tuple[str, ...] = ()
    """Leave it empty: ``Release.services`` fills it. ``chosen`` gives those of a cluster's release."""
    config: str = ""
    """The path of its main configuration file."""
    files: Callable[[Site, Node], tuple[NodeFile, ...]] = lambda site, node: ()
    """Its files on one node. A change to any of them restarts the service."""
    port: int = 0
    """0 for a service without an API."""
    endpoint: Endpoint | None = None
    expand: tuple[Run, ...] = ()
    """The part of its migration that older servers tolerate. Empty if they tolerate all of it."""
    migrate_data: Run | None = None
    """Its online data migrations, which run after every server has been upgraded."""
    companions: tuple[str, ...] = ()
    """Its other systemd units."""
    background: tuple[str, ...] = ()
    """Those of them without which clients are still served. The loss of any other on all controllers is an
    outage."""
    directories: tuple[NodeDirectory, ...] = ()
    keys: Callable[[Site], tuple[NodeFile, ...]] = lambda site: ()
    """Files that the service re-reads without a restart."""
    secrets: tuple[SecretNeed, ...] = ()
    """Secrets other than its passwords."""
    identity_secret: str = ""
    """The name of the secret with its Keystone password. Empty if it has no Keystone user."""
    keeps_user: bool = False
    """Whether records refer to that user's ID, as trusts do. Its password then changes in place."""
    role: str = "service"
    """The role of that user on the project ``service``."""
    project: str = ""
    check_path: str = "/healthcheck"
    """A path that answers 200 without a token, for HAProxy's health check."""
    repeatable_post: str = ""
    """The path of a POST that HAProxy may send to a second member."""
    synthetic_path: str = ""
    """The path for the agent check: a GET that reads the database and that any project member may send.
    ``{user}`` and ``{project}`` stand for the caller's IDs."""
    store: Callable[[Site], str] = lambda site: ""
    """The shared directory that a member needs in order to serve, if any."""
    wsgi: Application | None = None
    """How uWSGI serves it. None if it has its own server, without a limit on concurrent requests."""
    databases: tuple[Database, ...] = ()
    """Its databases, in the order in which they are migrated."""
    releases: tuple[str, ...] = ()
    """The OpenStack releases on which it is supported. By default, those that list it."""
    listing: str = ""
    """The path that drills GET through the VIP, if any. ``{project}`` is as in ``synthetic_path``."""
    headers: Mapping[str, str] = field(default_factory=dict, hash=False)
    """HTTP headers that ``synthetic_path`` and ``listing`` need, such as a microversion."""
    uses_broker: bool = True
    needs_layers: tuple[str, ...] = ()
    needs_services: tuple[str, ...] = ()
    administrator: bool = False
    """Whether its Keystone user also has the role admin, which calls to other services require."""
    moves_instances: bool = False
    """Whether its Keystone user evacuates instances, and so needs the keys of their volumes."""
    frontends: tuple[Frontend, ...] = ()
    registries: tuple[Registry, ...] = ()
    probes: Callable[[Site], tuple[Probe, ...]] = lambda site: ()
    invariants: Callable[[Site], tuple[Invariant, ...]] = lambda site: ()
    """With ``probes``: what ``verify`` checks besides the invariants that every service gets."""
    rbd: RbdClient | None = None
    """Its Ceph user. The keyring goes to the controllers."""
    client_certificate: bool = False
    """Whether it connects to a back end that demands a certificate; see ``settings.client_identity``."""
    on_demand: bool = False
    """Whether a lab's image has its packages only if the cluster file names it."""
    website: bool = False
    """Whether it is for browsers, which reach it on ports 80 and 443 of the VIPs and log in with a form."""
    domain: Domain | None = None
    adapt: Callable[[ApiService, Cluster], ApiService] = lambda service, cluster: service
    """The description for one cluster, if its units, ports or packages depend on the cluster file."""
    admin_check: str = ""
    """For an API only for administrators: the path that ``status`` GETs instead of ``synthetic_path``."""
    uses_layers: tuple[str, ...] = ()
    """The layers that it depends on if the cluster has them, besides ``needs_layers``."""
    hosts: Registry | None = None
    """The list in which it records nodes, with the host as its only field. A removed node's rows go."""
    variant: str = ""
    """For a variant: the layer that selects it."""
    has_upgrade_check: bool = True
    """Whether upstream has the command ``NAME-status upgrade check``."""
    can_return: bool = False
    """Whether a server of the next release writes nothing that this one cannot read. Only such services move
    before an upgrade's point of no return."""
    pins_rpc: tuple[str, ...] = ()
    """Its units that keep the RPC version of their oldest peer until they are restarted."""
    config_arguments: tuple[str, ...] = ()
    """The arguments that name its configuration files, if its commands do not find all of them."""
    records: Callable[[Site], tuple[ApiRecords, ...]] = lambda site: ()
    ports: Callable[[Cluster], Iterable[Port]] = lambda cluster: ()
    """The ports of its companions that the load balancer does not serve."""
    is_selected: Callable[[Cluster], bool] = lambda cluster: False
    """For a variant: whether a cluster without its layer gets it too."""
    resources: tuple[ResourceKind, ...] = ()
    """Tenants' resources that its daemons work on after a request has been answered."""
    jobs: tuple[str, ...] = ()
    """The names of the tenant's jobs with which drills exercise it."""
    work: DaemonWork = field(default_factory=DaemonWork)
    """Where its database records that work, and how a dead controller's share is settled."""
    further_rbd: tuple[RbdClient, ...] = ()
    """The Ceph users of its daemons that must not share the key of ``rbd``."""
    agent_user: AgentUser | None = None
    purge: Purge | None = None
    """None if it keeps no deleted rows."""
    osa_groups: tuple[str, ...] = ()
    """OpenStack-Ansible's host groups that deploy it, with underscores and without ``_hosts``. Without any,
    ``init --from-inventory`` leaves it out, whichever tool wrote the inventory."""

    def __post_init__(self) -> None:
        listing = [each.release for each in PLATFORMS if self.key in each.release.services]
        if listing and not self.releases:
            object.__setattr__(self, "releases", tuple(dict.fromkeys(each.name for each in listing)))
            object.__setattr__(self, "packages", self.packages or listing[-1].services[self.key])

    def on_layer(self, layer: str) -> ApiService:
        """The start of its variant for clusters with that layer."""
        return replace(self, variant=layer, releases=(), packages=())

    @property
    def key(self) -> str:
        """Its key in ``Release.services``."""
        return f"{self.name}.{self.variant}" if self.variant else self.name

    @property
    def title(self) -> str:
        """Its name in messages."""
        return self.user.capitalize()

    @property
    def user(self) -> str:
        """Its system user, and its Keystone user if it has one."""
        return self.project or self.name

    @property
    def units(self) -> tuple[str, ...]:
        """All of its systemd units."""
        return (self.unit, *self.companions)

    @property
    def daemons(self) -> tuple[str, ...]:
        """Its units that serve no API, and so have no health page."""
        return self.companions if self.port else self.units

    @property
    def needed_daemons(self) -> tuple[str, ...]:
        """The ``daemons`` without which it has an outage. A frontend is a service of its own for clients."""
        spared = {*self.background, *(each.unit for each in self.frontends if each.request_path)}
        return tuple(unit for unit in self.daemons if unit not in spared)

    @property
    def sql_account(self) -> SqlAccount:
        """The account of the database that is named after the service."""
        return SqlAccount(self.user, self.user, f"api.{self.user}.database")

    @property
    def broker_account(self) -> BrokerAccount:
        """Its RabbitMQ account."""
        return BrokerAccount(self.user, f"api.{self.user}.broker")

    @property
    def needs(self) -> tuple[SecretNeed, ...]:
        """All secrets that it uses."""
        names = (*(database.account.secret for database in self.databases),
                 *((self.broker_account.secret,) if self.uses_broker else ()),
                 *((self.identity_secret,) if self.identity_secret else ()),
                 *((self.agent_user.secret,) if self.agent_user else ()),
                 *((self.domain.secret,) if self.domain else ()))
        return (*(SecretNeed(name, SecretKind.PASSWORD) for name in dict.fromkeys(names)), *self.secrets)

    def database_sections(self, site: Site, *, limited: bool = True) -> dict[str, Section]:
        """The configuration section of each database. Without ``limited``, statements have no timeout."""
        return {database.section: settings.database(site, database.account, limited=limited)
                for database in self.databases if not database.owner}

    def authtoken(self, site: Site) -> Section:
        """Its ``[keystone_authtoken]``. keystonemiddleware rejects a token with access rules unless
        ``service_type`` is a type in the token's catalog."""
        assert self.endpoint is not None, f"{self.name} has no API"
        return {**settings.authtoken(site, self.user, self.identity_secret),
                "service_type": self.endpoint.type}

    def running_files(self, site: Site, node: Node) -> tuple[NodeFile, ...]:
        """``files``, and those of its hooks. A change to any of them restarts the service."""
        logs_requests = self.wsgi and service_logs.logs_requests(site.cluster, self.user)
        request_log = (script("openstack", service_logs.REQUEST_LOG, 0o644),) if logs_requests else ()
        return (*self.files(site, node), *service_logs.files(site.cluster, self.user), *request_log,
                *tls_errors.files(site.cluster, self.user))

    def manage_files(self, site: Site) -> tuple[NodeFile, ...]:
        """The file that oslo.config reads after ``config`` for the service's manage command. It removes the
        statement timeout, because a purge or an online data migration may run one statement for minutes."""
        programs = dict.fromkeys(run.argv[0] for database in self.databases for run in database.migrate
                                 if run.argv[0].endswith("-manage"))
        content = ini.emit(ini.oslo(self.database_sections(site, limited=False))).encode()
        return tuple(NodeFile(f"/etc/{self.user}/{program}.conf", content, 0o640, "root", self.user,
                              secret=True) for program in programs)

    def url(self, site: Site, interface: str = "internal") -> str:
        """Its URL for one of the catalog's interfaces."""
        host = settings.public_host(site) if interface == "public" else settings.internal_host(site)
        return self.origin(site.cluster, host) + (self.endpoint.path if self.endpoint else "")

    def origin(self, cluster: Cluster, host: str) -> str:
        """Its URL at one of the VIPs, without a path."""
        return f"{cluster.tls.scheme}://{host}{'' if self.website else f':{self.port}'}"

    def catalog(self) -> Iterator[ApiService]:
        """A description with the ``name``, ``endpoint`` and ``url`` of each of its entries in the catalog."""
        if self.endpoint:
            yield self
        yield from (replace(self, name=each.name, port=each.port, endpoint=each.endpoint)
                    for each in self.frontends if each.endpoint)

    def peer_url(self, site: Site, node: Node) -> str:
        """Its URL on one node, for the other controllers."""
        if site.cluster.tls.backends < Stage.USE:
            return self.member_url(site, node)
        return f"https://{node.management}:{tls.backend_port(self.port)}"

    def member_url(self, site: Site, node: Node) -> str:
        """Its URL on one node, for clients on that node: TLS ends at HAProxy."""
        return f"http://{settings.listening(site, node)}:{self.port}"
