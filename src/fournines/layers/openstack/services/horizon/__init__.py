"""Horizon, the dashboard. It runs under uWSGI, which also serves its static files.

Sessions are in the database. In memcached, upstream's default, a failover of the cache would end all of them.

Sources: Horizon's settings reference and deployment guide (2025.1); Debian's horizon 25.3 packaging.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.cluster.topology import Cluster, Node
from fournines.distros import advisories
from fournines.formats import settings_file
from fournines.layers.common import backends, oslo, tls
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings, units, uwsgi
from fournines.layers.openstack.service import ApiService, Database
from fournines.layers.openstack.services.keystone import openid

UNIT = "horizon.service"
CONFIG, UWSGI = "/etc/openstack-dashboard/local_settings.py", "/etc/openstack-dashboard/fournines-uwsgi.ini"
PORT = 8780
KEY_SECRET = "api.horizon.secret-key"  # noqa: S105 - its name in the secret store
LOGIN_PAGE = "/auth/login/"
_MANAGE = "horizon.manage"   # Django's manage.py, in ``Release.paths``
_OWN_FILES, _RC_NAME = "/usr/lib/fournines/horizon", "fournines-openrc.sh.template"
RC_TEMPLATE = f"{_OWN_FILES}/{_RC_NAME}"
UPLOAD_HANDLER = f"{_OWN_FILES}/horizon_uploads.py"
_OWN_MEMBER = "own_member"
_UPLOADS = "/var/tmp"  # noqa: S108 - the unit has its own

# A page starts several requests at once, and an image upload keeps its thread for minutes.
HORIZON_WSGI = uwsgi.Application("horizon", "horizon", "", PORT, threads=8)


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its settings, uWSGI settings and unit. Debian's local_settings.d, read later, stays the operator's."""
    # Debian's maintainer script rewrites a plain assignment to ALLOWED_HOSTS at each upgrade.
    text = settings_file.emit(_settings(site, node), annotated=("ALLOWED_HOSTS",))
    # A tmpfs bounds all uploads together.
    limit_mib = settings.spec_of(site.cluster).dashboard_upload_mib
    clear = " ".join(site.release.command(_MANAGE, "clearsessions"))   # Django keeps expired sessions
    limited = replace(HORIZON_WSGI, options={
        "static-map": f"/static={site.release.paths['horizon.static']}", "offload-threads": 1,
        "unique-cron": f"17 -1 -1 -1 -1 {clear}", "limit-post": limit_mib << 20, "pythonpath": _OWN_FILES})
    return (
        NodeFile(CONFIG, text.encode(), 0o640, "root", "horizon", secret=True),
        NodeFile(UWSGI, uwsgi.emit(site, node, limited)),
        script("openstack", UPLOAD_HANDLER, 0o644),
        *_heat_settings(site.cluster),
        *((script("openstack", RC_TEMPLATE, 0o644),) if _needs_rc_template(site.cluster) else ()),
        units.unit_file(site, UNIT, "horizon", "OpenStack Dashboard",
                        uwsgi.command(UWSGI, site.distribution.layout), port=PORT,
                        further={"TemporaryFileSystem": f"{_UPLOADS}:size={limit_mib}M,mode=1777"}),
    )


def _needs_rc_template(cluster: Cluster) -> bool:
    """Debian's packages and later wheels have the fix."""
    wheels = cluster.platform.release.environment
    return wheels is not None and any(
        each.id == "OSSN-0097" and each.affects(wheels.wheel("horizon").version) is not False
        for each in advisories.known())


def _heat_settings(cluster: Cluster) -> tuple[NodeFile, ...]:
    """The stack form asks for a password, which OpenID Connect users do not have and trusts do not need.
    The file must sort after heat-dashboard's own."""
    spec = settings.spec_of(cluster)
    if "heat" not in spec.services or not spec.openid_connect:
        return ()
    text = settings_file.emit({"OPENSTACK_HEAT_STACK": {"enable_user_pass": False}})
    return (NodeFile("/etc/openstack-dashboard/local_settings.d/_1700_fournines.py", text.encode()),)


def _settings(site: Site, node: Node) -> dict[str, object]:
    cluster, spec = site.cluster, settings.spec_of(site.cluster)
    is_https = cluster.tls.scheme == "https"
    return {
        "ALLOWED_HOSTS": _hosts(cluster, node),
        "SECRET_KEY": site.secret(KEY_SECRET),
        "DATABASES": _databases(site, node),
        "SESSION_ENGINE": "django.contrib.sessions.backends.db",
        "SESSION_COOKIE_SECURE": is_https,
        "CSRF_COOKIE_SECURE": is_https,
        # Only with TLS does HAProxy replace what a client sends in this header.
        "SECURE_PROXY_SSL_HEADER": ("HTTP_X_FORWARDED_PROTO", "https") if cluster.tls.apis else None,
        "SECURE_PROXY_ADDR_HEADER": "HTTP_X_FORWARDED_FOR",   # for the log of logins
        # The default page after a login is Nova's overview, which is forbidden without Nova.
        **({} if "nova" in spec.services else {"LOGIN_REDIRECT_URL": "/project/api_access/"}),
        "OPENSTACK_KEYSTONE_URL": settings.identity_url(site),
        "OPENSTACK_ENDPOINT_TYPE": "internalURL",
        "DEFAULT_SERVICE_REGIONS": {"*": spec.region},
        **_logins(site),
        **({"ADD_TEMPLATE_DIRS": [_OWN_FILES], "OPENRC_CUSTOM_TEMPLATE": _RC_NAME}
           if _needs_rc_template(cluster) else {}),
        **({"OPENSTACK_CINDER_FEATURES": {"enable_backup": True}} if spec.volume_backups else {}),
        "FILE_UPLOAD_HANDLERS": ["django.core.files.uploadhandler.MemoryFileUploadHandler",
                                 "horizon_uploads.AfterLogin"],
        "FILE_UPLOAD_TEMP_DIR": _UPLOADS,
        "TIME_ZONE": "UTC",
        "LOGGING": {
            "version": 1, "disable_existing_loggers": False,
            "formatters": {"journal": {"format": "%(levelname)s %(name)s %(message)s"}},
            "handlers": {"journal": {"class": "logging.StreamHandler", "formatter": "journal"}},
            "root": {"handlers": ["journal"], "level": "WARNING"},
            "loggers": {"openstack_auth": {"level": "INFO"}}},   # logins and logouts
    }


def _logins(site: Site) -> dict[str, object]:
    spec = settings.spec_of(site.cluster)
    found: dict[str, object] = {"OPENSTACK_KEYSTONE_MULTIDOMAIN_SUPPORT": True} if spec.ldap_domains else {}
    if provider := spec.openid_connect:
        found |= {"WEBSSO_ENABLED": True, "WEBSSO_KEYSTONE_URL": openid.url(site),
                  "WEBSSO_USE_HTTP_REFERER": False,   # the token is then used at the internal endpoint
                  "WEBSSO_CHOICES": [["credentials", "Password"], [provider.name, provider.name]],
                  "WEBSSO_IDP_MAPPING": {provider.name: [provider.name, openid.PROTOCOL]}}
    return found


def _hosts(cluster: Cluster, node: Node) -> list[str]:
    """Browsers use a VIP, or a tunnel from their own host. Probes use the node's address, and HAProxy's
    health check the listener's name."""
    vips = (vip for vip in (cluster.public_vip, cluster.service_vip) if vip)
    return [*dict.fromkeys(name for vip in vips for name in (vip.host, str(vip.address))),
            "localhost", "127.0.0.1", str(node.management), SERVICE.name]


def _databases(site: Site, node: Node) -> dict[str, object]:
    """The same connections as ``settings.database`` and ``settings.own_database``, in Django's terms."""
    account, timers = SERVICE.sql_account, site.timers
    single = oslo.one_address(site.cluster, "database")
    encryption = ({"ssl": {"ca": tls.CA}} if backends.uses_tls(site.cluster) else {})
    options = {"charset": "utf8mb4", "connect_timeout": round(timers.seconds("oslo.db.connect_timeout")),
               **encryption}
    read_s = round(timers.seconds("oslo.db.read_timeout"))
    current = site.login(account.user, account.secret)
    login = {"ENGINE": "django.db.backends.mysql", "NAME": account.database, "USER": current.user,
             "PASSWORD": current.password, "PORT": settings.SQL_PORT}
    return {
        "default": {**login, "HOST": str(settings.database_address(site)), "OPTIONS": {
            **options, "read_timeout": read_s, "write_timeout": read_s,
            **({} if single else {"init_command": "SET SESSION wsrep_sync_wait=0"})}},
        _OWN_MEMBER: {**login, "HOST": str(single or node.management), "OPTIONS": options},
    }


def _with_plugins(service: ApiService, cluster: Cluster) -> ApiService:
    parts = cluster.platform.release.packages
    plugins = (parts.get(f"horizon.{name}", ()) for name in settings.spec_of(cluster).services)
    return replace(service, packages=(*service.packages, *(name for names in plugins for name in names)))


_MIGRATE = Run((_MANAGE, "migrate", "sessions", "--no-input", f"--database={_OWN_MEMBER}"), user="horizon",
               timeout_s=600.0)

# The cookie of the synthetic check names no session, but Django has to query the database to find that out.
SERVICE = ApiService(
    name="horizon", on_demand=True,
    adapt=_with_plugins, unit=UNIT, agent="", port=PORT, website=True, config=CONFIG, files=files,
    wsgi=HORIZON_WSGI, uses_broker=False, secrets=(SecretNeed(KEY_SECRET, SecretKind.PASSWORD),),
    databases=(Database("horizon", (_MIGRATE,), "contrib/sessions/migrations", package="django"),),
    check_path=LOGIN_PAGE, synthetic_path=LOGIN_PAGE, headers={"Cookie": "sessionid=syntheticcheck"},
    listing="/api/keystone/svc-catalog/", has_upgrade_check=False, can_return=True,
    osa_groups=("dashboard", "os_infra"))
