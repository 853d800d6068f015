"""The configuration sections that all services share: oslo.db, oslo.cache and keystonemiddleware."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Address
from typing import Annotated, Literal
from urllib.parse import urlencode

from fournines.blueprint.contribution import BrokerAccount, SecretKind, SecretNeed, SqlAccount
from fournines.cluster.changes.impact import REBUILD, REMOVED, SHRINKS, Case, Harmless, disruptive, impossible
from fournines.cluster.defaults import OrFalse
from fournines.cluster.topology import Cluster, Node, Stage, Vip
from fournines.layers.common import backends, oslo, tls
from fournines.layers.common.backends import CACHE_PORT as CACHE_PORT
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import DOMAIN as DOMAIN
from fournines.layers.common.oslo import IDENTITY_PORT as IDENTITY_PORT
from fournines.layers.common.oslo import SERVICE_PROJECT as SERVICE_PROJECT
from fournines.layers.common.oslo import Section
from fournines.layers.openstack.specs.limits import MOVES_STAGING, Quotas, Scratch
from fournines.layers.openstack.specs.logins import LdapDomain, OpenIdConnect
from fournines.layers.openstack.specs.offerings import Flavor, Image
from fournines.layers.openstack.specs.volumes import VolumeBackend, VolumeBackups
from fournines.on_node.memcached.cache_guard import POOL_UNUSED_S

SQL_PORT = 3306
MOST_IMAGE_GIB = 1 << 20
TOKEN_CACHE_SECRET = "api.token-cache"  # noqa: S105 - its name in the secret store
DEFAULT_SERVICES = ("keystone", "glance")
_PLACED = impossible("Pacemaker and systemd would both run the services", REBUILD)
_REGION = disruptive("the former region's endpoints stay in the catalog, and are no longer updated",
                     "then run fournines credentials again")
_BACKENDS = disruptive("its volumes can no longer be attached, detached or deleted, and its type stays",
                       "first move them with openstack volume set --type", SHRINKS)
_BACKUPS = disruptive("existing backups can no longer be restored or deleted", case=REMOVED)
_ZONES = disruptive("Nova refuses to move a compute that has instances to another zone",
                    "empty such a compute first")
_DOMAINS = disruptive("the domain stays in Keystone", "run openstack domain set --disable", SHRINKS)
_PROVIDER = disruptive("its users can no longer log in, but their application credentials still work",
                       "run openstack domain set --disable", REMOVED)
_S3 = disruptive("S3 clients are refused", case=REMOVED)
_NAME_SERVERS = disruptive("the NS records of all zones change", "update the delegations in the parent zones")
_RECEIVERS = disruptive("alarms no longer reach those addresses", case=SHRINKS)
_OWN_METRICS = disruptive("tenants can no longer add measures to their own metrics", case=REMOVED)
_PURGED = disruptive("the next purge removes for good the rows that were deleted longer ago, and usage "
                     "reports then omit them", case=Case(
                         "setting or lowering it", lambda edit: 0 < edit.after < (edit.before or math.inf)))
UPLOAD_MIB = 1024


@dataclass(frozen=True, slots=True)
class ApiSettings:
    """What the services read. ``ApiSpec`` documents these fields, and checks them against the services."""

    services: tuple[str, ...] = DEFAULT_SERVICES
    pattern: Annotated[Literal["active-active", "active-passive"], _PLACED] = "active-active"
    vip: Annotated[str, _PLACED] = ""
    workers: Harmless[int] = 0
    region: Annotated[str, _REGION] = "RegionOne"
    notifications: Harmless[bool] = False
    max_image_gib: Harmless[int] = 0
    dashboard_upload_mib: Harmless[int] = UPLOAD_MIB
    volume_backends: Annotated[Mapping[str, VolumeBackend], _BACKENDS] = field(default_factory=dict)
    volume_backups: Annotated[VolumeBackups | None, _BACKUPS] = None
    availability_zones: Annotated[str, _ZONES] = ""
    ldap_domains: Annotated[Mapping[str, LdapDomain], _DOMAINS] = field(default_factory=dict)
    openid_connect: Annotated[OpenIdConnect | None, _PROVIDER] = None
    s3: Annotated[bool, _S3] = False
    name_servers: Annotated[tuple[str, ...], _NAME_SERVERS] = ()
    web_download_hosts: Harmless[tuple[str, ...]] = ()
    alarm_receivers: Annotated[tuple[str, ...], _RECEIVERS] = ()
    tenant_metrics: Annotated[bool, _OWN_METRICS] = False
    standard_flavors: Harmless[bool] = False
    flavors: Harmless[Mapping[str, Flavor]] = field(default_factory=dict)
    images: Harmless[Mapping[str, Image]] = field(default_factory=dict)
    quotas: Harmless[OrFalse[Quotas]] = None
    scratch: Annotated[OrFalse[Scratch], MOVES_STAGING] = None
    keep_deleted_days: Annotated[int, _PURGED] = 0


def spec_of(cluster: Cluster) -> ApiSettings:
    """The settings of this layer."""
    return cluster.spec(ApiSettings) or ApiSettings()


def quotas(cluster: Cluster) -> Quotas:
    """With ``quotas: false``, nothing is limited."""
    return spec_of(cluster).quotas or Quotas(image_gib=0, object_gib=0, records=0)


def record_quotas(cluster: Cluster, *options: str) -> Section:
    """These options with the quota of records, if there is one."""
    limit = quotas(cluster).records
    return dict.fromkeys(options, limit) if limit else {}


def is_active_passive(cluster: Cluster) -> bool:
    """Whether Pacemaker runs the services, all on one node at a time."""
    return spec_of(cluster).pattern == oslo.ACTIVE_PASSIVE


def api_vip(cluster: Cluster) -> Vip:
    """Where services and clients reach the APIs."""
    if not is_active_passive(cluster):
        return cluster.service_vip
    return cluster.vips.get(spec_of(cluster).vip or "api", cluster.service_vip)


def vip(site: Site) -> IPv4Address:
    """The address of the APIs."""
    return api_vip(site.cluster).address


def internal_host(site: Site) -> str:
    """The host of the internal and admin endpoints."""
    return api_vip(site.cluster).host


def public_host(site: Site) -> str:
    """The host of the public endpoints: the public VIP if the load balancer serves one."""
    public = None if is_active_passive(site.cluster) else site.cluster.public_vip
    return public.host if public else internal_host(site)


def public_endpoint(site: Site, port: int) -> Section:
    """The base of the links in a service's version document. With a public VIP or TLS it is left out,
    and the service answers with the scheme and host that the client used."""
    if site.cluster.tls.apis:
        return {}
    host = internal_host(site)
    return {"public_endpoint": f"http://{host}:{port}"} if public_host(site) == host else {}


def listening(site: Site, node: Node) -> IPv4Address:
    """The address that a service binds: the VIP for active-passive, otherwise the node's own address, because
    HAProxy listens on the VIP."""
    return vip(site) if is_active_passive(site.cluster) else node.management


def identity_url(site: Site) -> str:
    """Keystone through the VIP."""
    return f"{site.cluster.tls.login_scheme}://{internal_host(site)}:{IDENTITY_PORT}/v3"


def client_identity(service: str) -> tls.Identity:
    """A service's copy of the node's certificate. Its libraries read the file for each new connection."""
    return tls.Identity(f"/etc/{service}/tls", group=service, combined=True)


def coordination_url(site: Site, service: str) -> str:
    """tooz's URL for etcd, through the VIP. The service needs a ``client_certificate``."""
    address, identity = f"{vip(site)}:{backends.ETCD_PORT}", client_identity(service)
    if not backends.uses_tls(site.cluster):
        return f"etcd3+http://{address}?api_version=v3"
    return (f"etcd3+https://{address}?api_version=v3&ca_cert={identity.ca}"
            f"&cert_cert={identity.certificate}&cert_key={identity.key}")


def etcdctl(cluster: Cluster, service: str) -> tuple[str, ...]:
    """The start of a command for etcd's members. The service needs a ``client_certificate``."""
    encrypted, identity = backends.uses_tls(cluster), client_identity(service)
    endpoints = ",".join(f"{'https' if encrypted else 'http'}://{node.management}:{backends.ETCD_PORT}"
                         for node in backends.raft_members(cluster))
    login = (f"--cacert={identity.ca}", f"--cert={identity.certificate}", f"--key={identity.key}")
    return ("/usr/bin/etcdctl", f"--endpoints={endpoints}", *(login if encrypted else ()))


def name_servers(cluster: Cluster) -> tuple[str, ...]:
    """The names in the NS records of Designate's zones. By default, the public endpoints' name."""
    fqdn = cluster.tenant_vip.fqdn if cluster.vips else ""
    return spec_of(cluster).name_servers or ((fqdn,) if fqdn else ())


def database_address(site: Site) -> IPv4Address:
    """The VIP that leads to the database writer."""
    return oslo.one_address(site.cluster, "database") or site.cluster.service_vip.address


def database(site: Site, account: SqlAccount, *, limited: bool = True) -> Section:
    """``[database]``: the single writer, through the VIP. Reads do not wait for Galera's group, so they go on
    during a view change. Without ``limited``, statements have no timeout."""
    timers = site.timers
    galera = {} if oslo.one_address(site.cluster, "database") else {
        "connection_parameters": "init_command=SET+SESSION+wsrep_sync_wait=0"}
    read_s = round(timers.seconds("oslo.db.read_timeout"))
    limits = {"read_timeout": read_s, "write_timeout": read_s} if limited else {}
    return {
        "connection": database_url(site, account, database_address(site), **limits),
        **galera,
        "connection_recycle_time": round(timers.seconds("oslo.db.recycle")),
        "max_retries": timers.count("oslo.db.max_retries"),
        "retry_interval": round(timers.seconds("oslo.db.retry_interval")),
    }


def database_url(site: Site, account: SqlAccount, address: IPv4Address, **limits: int) -> str:
    """The SQLAlchemy URL, with the password. ``limits`` are PyMySQL timeouts in seconds. OpenStack's
    migrations assume utf8."""
    options = urlencode({
        "charset": "utf8", "connect_timeout": round(site.timers.seconds("oslo.db.connect_timeout")),
        **limits, **({"ssl_ca": tls.CA} if backends.uses_tls(site.cluster) else {})}, safe="/")
    login = oslo.url_login(site, account.user, account.secret)
    return f"mysql+pymysql://{login}@{address}:{SQL_PORT}/{account.database}?{options}"


def own_database(site: Site, account: SqlAccount, node: Node, section: str = "database") -> Mapping[str, str]:
    """The environment that makes oslo.config connect a command to the node's own database member.

    A VIP move or a change of the writer would otherwise cut the connection. An active-passive database has
    only its VIP. There is no statement timeout: altering a large table takes minutes, and the server would
    finish a statement that the client has abandoned and never records.
    """
    if ":" in section:   # systemd allows no colon in a variable's name
        return {}
    address = oslo.one_address(site.cluster, "database") or node.management
    return {f"OS_{section.upper()}__CONNECTION": database_url(site, account, address)}


def quiet(requests: str, *others: str) -> str:
    """``default_log_levels``: the relevant part of oslo.log's default, with the named loggers silenced.
    Health checks would fill the journal, and HAProxy and ``request_log.py`` log clients' requests."""
    return ("amqp=WARN,amqplib=WARN,oslo.messaging=INFO,sqlalchemy=WARN,stevedore=WARN,urllib3=WARN,"
            f"keystonemiddleware=WARN,keystoneauth=WARN,{'=WARN,'.join((requests, *others))}=WARN")


def messaging(site: Site, account: BrokerAccount) -> Mapping[str, Section]:
    """The sections for the broker and for notifications."""
    if "messaging" not in site.cluster.layers:
        return {}
    notifications = dict(oslo.notifications(site.cluster))
    if oslo.rpc_virtual_host(site.cluster, account) != backends.VIRTUAL_HOST:
        notifications["transport_url"] = oslo.transport_url(site, account, backends.VIRTUAL_HOST)
    return {**oslo.messaging(site, account), "oslo_messaging_notifications": notifications}


def cache(site: Site) -> Section:
    """``[cache]``: the active memcached, through the VIP."""
    if "cache" not in site.cluster.layers:
        return {"enabled": False}
    timers = site.timers
    return {
        "enabled": True,
        "backend": "oslo_cache.memcache_pool",
        "memcache_servers": _cache_server(site),
        "memcache_dead_retry": round(timers.seconds("oslo.cache.dead_retry")),
        "memcache_socket_timeout": round(timers.seconds("oslo.cache.socket_timeout")),
        "memcache_pool_unused_timeout": POOL_UNUSED_S,
        "memcache_pool_connection_get_timeout":
            round(timers.seconds("oslo.cache.pool_connection_get_timeout")),
    }


def authtoken(site: Site, user: str, secret: str) -> Section:
    """``[keystone_authtoken]``: how a service validates tokens."""
    timers = site.timers
    cached: Section = {} if "cache" not in site.cluster.layers else {
        "memcached_servers": _cache_server(site),
        "memcache_pool_dead_retry": round(timers.seconds("oslo.cache.dead_retry")),
        "memcache_pool_socket_timeout": round(timers.seconds("oslo.cache.socket_timeout")),
        "memcache_pool_conn_get_timeout": round(timers.seconds("oslo.cache.pool_connection_get_timeout")),
    }
    return {
        "www_authenticate_uri": f"{site.cluster.tls.scheme}://{public_host(site)}:{IDENTITY_PORT}/v3",
        "auth_url": identity_url(site),
        "auth_type": "password",
        **oslo.password_options(site, user, secret),
        "user_domain_name": DOMAIN,
        "project_name": SERVICE_PROJECT,
        "project_domain_name": DOMAIN,
        "region_name": spec_of(site.cluster).region,
        "interface": "internal",
        "service_token_roles_required": True,
        "http_connect_timeout": round(timers.seconds("oslo.auth.http_timeout")),
        **cached,
        **_token_cache_protection(site),
    }


def token_cache_secrets(cluster: Cluster) -> tuple[SecretNeed, ...]:
    """The key of the cached tokens, in a cluster that has TLS or the firewall."""
    desired = "cache" in cluster.layers and (cluster.tls.apis or "firewall" in cluster.layers)
    return (SecretNeed(TOKEN_CACHE_SECRET, SecretKind.PASSWORD),) if desired else ()


def _token_cache_protection(site: Site) -> Section:
    """While TLS is being turned on, this waits for the stage that restarts the APIs anyway."""
    if not token_cache_secrets(site.cluster) or site.cluster.tls.apis is Stage.ACCEPT:
        return {}
    return {"memcache_security_strategy": "ENCRYPT", "memcache_secret_key": site.secret(TOKEN_CACHE_SECRET)}


def _cache_server(site: Site) -> str:
    return f"{backends.cache_address(site.cluster)}:{CACHE_PORT}"
