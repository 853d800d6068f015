"""Glance, the image service. It runs under eventlet while its release has that server, because Debian reports
it as broken under uWSGI.

Images are files in a directory that the ``images`` layer replicates. Without that layer, each node has only
the images that were uploaded to it.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.cluster import sizes
from fournines.cluster.topology import Cluster, Node
from fournines.distros import Patch
from fournines.formats import ini
from fournines.layers.common import oslo
from fournines.layers.common.layer import Site
from fournines.layers.common.oslo import Section
from fournines.layers.openstack import scratch, settings, units, uwsgi
from fournines.layers.openstack.service import ApiService, Database, Endpoint, Purge
from fournines.layers.openstack.services.glance import image_schema
from fournines.layers.openstack.tenant_work import resources
from fournines.layers.openstack.tenant_work.description import DaemonWork, Listing, sql_list

UNIT = "glance-api.service"
CONFIG, UWSGI = "/etc/glance/glance-api.conf", "/etc/glance/fournines-uwsgi.ini"
SCRIPT = "/usr/lib/fournines/glance_api.py"
POLICIES, TASKS_RULE = "/etc/glance/policy.d", "tasks_api_access"
PORT = 9292
IMAGES, STAGING, TASKS = "/var/lib/glance/images", "/var/lib/glance/staging", "/var/lib/glance/tasks"
IDENTITY_SECRET = "api.glance.identity"  # noqa: S105 - its name in the secret store
_CHUNK_BYTES = 1024 * 1024   # each chunk is a round trip to a thread; the default is 64 KiB
# Each upload or download holds a thread. Clients upload in chunks, and uWSGI would refuse those above 1 MiB.
GLANCE_WSGI = uwsgi.Application("glance", "glance-api", "", PORT, threads=16,
                                options={"chunked-input-limit": 256 << 20})


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration and its server."""
    config = NodeFile(CONFIG, ini.emit(ini.oslo(sections(site, node))).encode(), 0o640, "root", "glance",
                      secret=True)
    return (config, *server_files(site, node, _store(site)))


def policy_files(cluster: Cluster) -> tuple[NodeFile, ...]:
    """The deprecated tasks API imports from any URL (OSSN-0105). Imports of images do not need it.
    oslo.policy reads the file when it changes, so it belongs to no unit."""
    if "glance" not in settings.spec_of(cluster).services:
        return ()
    return (NodeFile(f"{POLICIES}/fournines.yaml", oslo.policy_text({TASKS_RULE: "!"})),)


def _uses_uwsgi(cluster: Cluster) -> bool:
    return GLANCE_WSGI.name in cluster.platform.release.wsgi


def with_server(service: ApiService, cluster: Cluster) -> ApiService:
    """The service with uWSGI's limit on concurrent requests, if it runs under that."""
    return replace(service, wsgi=GLANCE_WSGI) if _uses_uwsgi(cluster) else service


def server_files(site: Site, node: Node, mount: str = "",
                 further: Section | None = None) -> tuple[NodeFile, ...]:
    """Its unit, and what that reads besides ``CONFIG``. ``further`` is as for ``units.unit_file``."""
    schema = image_schema.files(site.cluster)
    before_start = scratch.before_start(site.cluster, "glance")
    if _uses_uwsgi(site.cluster):
        pause = {"chunked-input-timeout": round(site.timers.seconds("haproxy.api.client"))}
        application = replace(GLANCE_WSGI, options={**GLANCE_WSGI.options, **pause})
        return (*schema, NodeFile(UWSGI, uwsgi.emit(site, node, application)),
                units.unit_file(site, UNIT, "glance", "OpenStack Image API",
                                uwsgi.command(UWSGI, site.distribution.layout), port=PORT, mount=mount,
                                further=further, before_start=before_start))
    # Synthetic checks detect a hung store. Active-passive has none, and relies on the blocked workers failing
    # Pacemaker's monitor.
    threads = () if settings.is_active_passive(site.cluster) else ("--files-in-threads",)
    patched = Patch.GLANCE in site.release.patches
    program = (SCRIPT, *threads) if patched else (site.release.program("glance-api"),)
    command = (*program, f"--config-file={CONFIG}")
    return (*schema, *((script("zed", SCRIPT),) if patched else ()),
            units.unit_file(site, UNIT, "glance", "OpenStack Image API", command, port=PORT, mount=mount,
                            further=further, before_start=before_start))


def _store(site: Site) -> str:
    return IMAGES if "images" in site.cluster.layers else ""


def sections(site: Site, node: Node) -> dict[str, Section]:
    """Its configuration."""
    messaging = settings.messaging(site, SERVICE.broker_account)
    limit_gib = settings.spec_of(site.cluster).max_image_gib
    # web-download fetches any URL from the controller, and ignores image_size_cap.
    hosts = settings.spec_of(site.cluster).web_download_hosts
    import_methods = ("glance-direct", "copy-image", *(("web-download",) if hosts else ()))
    quota_gib, copies = settings.quotas(site.cluster).image_gib, scratch.directory(site.cluster, "glance")
    stores = {"local": IMAGES, "os_glance_staging_store": f"{copies}/staging",
              "os_glance_tasks_store": f"{copies}/tasks"}
    return {
        "DEFAULT": {
            "use_stderr": True,     # into the journal
            **({} if _uses_uwsgi(site.cluster) else _own_server(site, node)),
            **settings.public_endpoint(site, PORT),
            # An import must continue on the server that staged its data.
            "worker_self_reference_url": SERVICE.peer_url(site, node),
            "enabled_backends": "local:file",
            "enabled_import_methods": f"[{','.join(import_methods)}]",
            **({"image_size_cap": limit_gib << 30} if limit_gib else {}),
            # Keystone's unified limits would add more than a dozen requests to each upload.
            **({"user_storage_quota": f"{quota_gib}GB"} if quota_gib else {}),
            **messaging.get("DEFAULT", {}),
        },
        **SERVICE.database_sections(site),
        "glance_store": {"default_backend": "local"},
        **({"import_filtering_opts": {"allowed_hosts": f"[{','.join(hosts)}]"}} if hosts else {}),
        "keystone_authtoken": SERVICE.authtoken(site),
        **{store: {"filesystem_store_datadir": directory, "filesystem_store_chunk_size": _CHUNK_BYTES}
           for store, directory in stores.items()},
        "oslo_concurrency": {"lock_path": "/run/lock/glance"},
        "oslo_middleware": {"enable_proxy_headers_parsing": True},
        "oslo_policy": {"policy_dirs": POLICIES},
        "paste_deploy": {"flavor": "keystone"},
        **oslo.key_manager(site),   # it deletes the key of an image that was made from an encrypted volume
        **oslo.without_default(messaging),
    }


def _own_server(site: Site, node: Node) -> Section:
    return {
        "default_log_levels": settings.quiet("eventlet.wsgi.server"),
        "bind_host": settings.listening(site, node),
        "bind_port": PORT,
        "http_keepalive": False,   # one request per connection, which draining relies on
        "workers": sizes.WORKERS.of(site.cluster),
    }


# Glance does not record which server has an upload, so a slow one cannot be told from a lost one.
_WORK = DaemonWork(listings=(
    Listing(resources.IMAGE.name, "glance.images",
            f"t.deleted = 0 AND t.status IN {sql_list(resources.IMAGE.transitional)}",
            project="t.owner", host="IF(t.status = 'importing', '*', '')", unit="glance-api.service",
            slow="TRUE", advice="its owner can delete it, and upload it again"),))

SERVICE = ApiService(
    name="glance", unit=UNIT, agent="glance-api", port=PORT, uses_layers=("images",),
    endpoint=Endpoint("image", "OpenStack Image"), synthetic_path="/v2/images?limit=1", config=CONFIG,
    databases=(Database("glance", (Run(("glance-manage", "db", "sync"), user="glance", timeout_s=600.0),),
                        "db/sqlalchemy/alembic_migrations/versions"),),
    expand=tuple(Run(("glance-manage", "db", phase), user="glance", timeout_s=600.0)
                 for phase in ("expand", "migrate")),
    files=files, store=_store, listing="/v2/images?limit=1",
    directories=tuple(NodeDirectory(directory, 0o750, "glance", "glance") for directory in (STAGING, TASKS)),
    identity_secret=IDENTITY_SECRET, can_return=True, adapt=with_server,
    resources=(resources.IMAGE,), jobs=("image",), work=_WORK,
    # Glance keeps the IDs of deleted images, so that none can be reused (OSSN-0075).
    purge=Purge('manage db purge --age_in_days="$days" --max_rows=-1'),
    osa_groups=("image", "os_infra"))
