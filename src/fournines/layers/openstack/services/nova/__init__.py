"""Nova's control plane: API, metadata API, conductor, scheduler and the console proxies, with one cell.

nova-compute belongs to the compute layer.
"""

from __future__ import annotations

import shlex
from dataclasses import replace

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import launcher, script
from fournines.blueprint.steps import restart_of, start_of
from fournines.cluster import sizes
from fournines.cluster.config.names import DEFAULT_FILTERS
from fournines.cluster.specs.compute_hardware import pci_aliases, scheduler_filters
from fournines.cluster.topology import COMPUTE, Cluster, Node
from fournines.distros import Patch
from fournines.formats import ini
from fournines.layers.common import backends, oslo, tls
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings, units, uwsgi
from fournines.layers.openstack.service import (
    ApiRecords,
    ApiService,
    Database,
    Endpoint,
    Frontend,
    Purge,
    Registry,
)
from fournines.layers.openstack.services import keystone
from fournines.layers.openstack.services.nova import compute_user, flavors
from fournines.layers.openstack.services.nova import work as nova_work
from fournines.layers.openstack.tenant_work import resources

UNIT, METADATA_UNIT = "nova-api.service", "nova-api-metadata.service"
CONDUCTOR_UNIT, SCHEDULER_UNIT = nova_work.CONDUCTOR_UNIT, "nova-scheduler.service"
CONSOLE_UNIT, SPICE_UNIT = backends.CONSOLE_UNIT, "nova-spicehtml5proxy.service"
CONFIG = "/etc/nova/nova.conf"
UWSGI, METADATA_UWSGI = "/etc/nova/fournines-uwsgi.ini", "/etc/nova/fournines-metadata-uwsgi.ini"
_CONSOLES = tls.Identity("/etc/nova/consoles", also_trusts=(tls.QEMU_AUTHORITY,))
"""Its CAs, which the proxy reads for each console. The cluster's is for a QEMU that has its former key."""
PORT = backends.NOVA_PORT
IDENTITY_SECRET = oslo.identity_secret("nova")
API_WSGI = uwsgi.Application("nova", "nova-api", "", PORT, amqp_heartbeats=False)
METADATA_WSGI = uwsgi.Application("nova", "nova-metadata", "", backends.METADATA_PORT, amqp_heartbeats=False)
SIMULATED_IMAGE = "51111111-1111-4111-8111-111111111111"
_DISCOVER_HOSTS_S = 15
_HOSTNAMES = "/usr/lib/fournines/nova_hostnames.py"
_PROXIES = {"novnc": (CONSOLE_UNIT, "noVNC"), "spice": (SPICE_UNIT, "SPICE")}

# Nova fills these templates from nova.conf, so cell mappings hold no password and follow a changed one.
_SERVER = "{scheme}://{username}:{password}@{hostname}:{port}"
_CREATE_CELL = ("nova-manage", "cell_v2", "create_cell", "--name", "cell1", "--transport-url",
                _SERVER + "/{path}", "--database_connection", _SERVER + "/nova?{query}")
# create_cell does not recognize an existing cell by its templates, and would add a second one.
_CREATE_CELL_ONCE = ('cells=$(nova-manage cell_v2 list_cells) && '
                     f'case $cells in *" cell1 "*) ;; *) {shlex.join(_CREATE_CELL)} ;; esac')


def _as_nova(*argv: str) -> Run:
    return Run(argv, user="nova", timeout_s=900.0)


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and units."""
    layout, config = site.distribution.layout, f"--config-file={CONFIG}"
    rpc_server = oslo.rpc_server(site, node, "nova")
    conductor = site.release.program("nova-conductor")
    claiming = (launcher("openstack", conductor),) if Patch.NOVA_CONDUCTOR in site.release.patches else ()
    is_patched = Patch.NOVA_HOSTNAMES in site.release.patches
    api = replace(API_WSGI, options={"import": _HOSTNAMES} if is_patched else {})
    return (
        *claiming, *((script("openstack", _HOSTNAMES, 0o644),) if is_patched else ()),
        NodeFile(CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "nova", secret=True),
        *((_CONSOLES.ca_file(site),) if backends.uses_tls(site.cluster) else ()),
        NodeFile(UWSGI, uwsgi.emit(site, node, api)),
        NodeFile(METADATA_UWSGI, uwsgi.emit(site, node, METADATA_WSGI)),
        units.unit_file(site, UNIT, "nova", "OpenStack Compute API", uwsgi.command(UWSGI, layout), port=PORT),
        units.companion_file(site, METADATA_UNIT, "nova", "OpenStack Compute metadata API",
                             uwsgi.command(METADATA_UWSGI, layout)),
        units.companion_file(site, CONDUCTOR_UNIT, "nova", "OpenStack Compute conductor",
                             (claiming[0].path if claiming else conductor, config), rpc_server),
        units.companion_file(site, SCHEDULER_UNIT, "nova", "OpenStack Compute scheduler",
                             (site.release.program("nova-scheduler"), config), rpc_server),
        *(units.companion_file(site, unit, "nova", f"OpenStack Compute {title} proxy",
                               (site.release.program(unit.removesuffix(".service")), config))
          for console, (unit, title) in _PROXIES.items() if console in backends.consoles(site.cluster)),
    )


def _with_chosen_consoles(service: ApiService, cluster: Cluster) -> ApiService:
    unused = {unit for console, (unit, _) in _PROXIES.items() if console not in backends.consoles(cluster)}
    return replace(service, companions=tuple(unit for unit in service.companions if unit not in unused),
                   frontends=tuple(each for each in service.frontends if each.unit not in unused))


def _config(site: Site, node: Node) -> ini.Document:
    messaging, clients = settings.messaging(site, SERVICE.broker_account), oslo.nova_clients(site)
    workers = sizes.WORKERS.of(site.cluster)
    aliases = pci_aliases(site.cluster)
    return ini.oslo({
        "DEFAULT": {
            "use_stderr": True,
            "default_log_levels": settings.quiet("nova.api.openstack.requestlog"),
            "host": node.name,
            "my_ip": node.management,
            "state_path": "/var/lib/nova",
            # Otherwise a resize fails when only the instance's own host has room.
            "allow_resize_to_same_host": True,
            **({"service_down_time": sizes.NOVA_DOWN_S.of(site.cluster)} if sizes.is_large(site.cluster)
               else {}),
            **messaging["DEFAULT"],
        },
        # Nova would otherwise answer 200 without the servers of a cell whose database fails.
        "api": {"list_records_by_skipping_down_cells": False},
        "cache": settings.cache(site),
        "conductor": {"workers": workers},
        **SERVICE.database_sections(site),
        "keystone_authtoken": SERVICE.authtoken(site),
        **clients,
        "neutron": {**clients["neutron"], "service_metadata_proxy": True,
                    "metadata_proxy_shared_secret": site.secret(backends.METADATA_SECRET)},
        "oslo_concurrency": {"lock_path": "/var/lib/nova/locks"},
        # Nova would shun a compute after one failed build, also for a user's bad image, until one succeeds.
        "filter_scheduler": {"build_failure_weight_multiplier": 0, **_filters(site.cluster)},
        **({"pci": {"alias": aliases}} if aliases else {}),
        "oslo_middleware": {"enable_proxy_headers_parsing": True},
        # The schedulers elect one of themselves to map new computes to the cell.
        "scheduler": {"workers": workers, "discover_hosts_in_cells_interval": _DISCOVER_HOSTS_S,
                      # With Nova's 3, a few broken computes fail a build that others could take.
                      "max_attempts": 10},
        **({"spice": {"html5proxy_host": node.management, "html5proxy_port": backends.SPICE_PORT}}
           if "spice" in backends.consoles(site.cluster) else {}),
        "upgrade_levels": {"compute": "auto"},
        "vnc": {"novncproxy_host": node.management, "novncproxy_port": backends.CONSOLE_PORT,
                **_vencrypt(site)},
        **oslo.without_default(messaging),
    })


def _filters(cluster: Cluster) -> oslo.Section:
    """Simulated computes get the instances of one image, and no others."""
    filters, options = list(scheduler_filters(cluster)), {}
    if simulated := backends.simulated_computes(cluster):
        filters.append("IsolatedHostsFilter")
        options = {"isolated_hosts": ",".join(simulated), "isolated_images": SIMULATED_IMAGE}
    return {"enabled_filters": ",".join((*DEFAULT_FILTERS, *filters)), **options} if filters else {}


def _vencrypt(site: Site) -> oslo.Section:
    """TLS from the console proxy to QEMU. An instance that was started before TLS offers only ``none``,
    which the compute layer allows for as long as one runs."""
    identity = settings.client_identity("nova")
    schemes = "vencrypt,none" if backends.accepts_plain_text(site.cluster) else "vencrypt"
    return {"auth_schemes": schemes, "vencrypt_ca_certs": _CONSOLES.ca,
            "vencrypt_client_cert": identity.certificate,
            "vencrypt_client_key": identity.key} if backends.uses_tls(site.cluster) else {}


def _zones(site: Site) -> tuple[ApiRecords, ...]:
    """A host aggregate for each. Nova accepts only hosts that it knows."""
    hosts: dict[str, list[str]] = {}
    for node in site.cluster.with_role(COMPUTE):
        if zone := backends.availability_zone(site.cluster, node):
            hosts.setdefault(zone, []).append(node.name)
    return (ApiRecords("availability zones", hosts, "users can spread instances over failure domains",
                       (start_of("compute", "nova-compute.service"),), trailing=True),) if hosts else ()


def _aggregates(site: Site) -> tuple[ApiRecords, ...]:
    hosts = {group: site.cluster.computes_in(group) for group in site.cluster.aggregates}
    return (ApiRecords("host aggregates", hosts, "flavors can select a group of computes",
                       (start_of("compute", "nova-compute.service"),), trailing=True),) if hosts else ()


def _records(site: Site) -> tuple[ApiRecords, ...]:
    """An API that restarts would not answer, so the steps wait for that."""
    restarts = (restart_of("api", keystone.UNIT), restart_of("api", UNIT))
    after_restart = (replace(records, needs=(*records.needs, *restarts))
                     for records in (*_aggregates(site), *flavors.records(site.cluster)))
    return (*_zones(site), *after_restart)


_SYNC, _CELL_REVISIONS = _as_nova("nova-manage", "db", "sync"), "db/main/migrations/versions"
_MICROVERSION = {"OpenStack-API-Version": "compute 2.53"}

# It is last, because its first run may use up the time. It commits in batches, and the next run continues.
# The status 1 means that rows were archived, and 3 that there were none to purge.
_PURGE = Purge("""\
manage db archive_deleted_rows --all-cells --until-complete --task-log --sleep=1 --before="$before" ||
        [ $? = 1 ] || return
    manage db purge --all-cells --before="$before" || [ $? = 3 ]""", position=9)

SERVICE = ApiService(
    name="nova", unit=UNIT, agent="", port=PORT, config=CONFIG, files=files,
    hosts=Registry("api.former hosts in nova", "/v2.1/os-services", "services", ("host",)), wsgi=API_WSGI,
    needs_layers=("compute", "messaging"), needs_services=("glance", "neutron", "placement"),
    companions=(CONDUCTOR_UNIT, SCHEDULER_UNIT, METADATA_UNIT, CONSOLE_UNIT, SPICE_UNIT),
    adapt=_with_chosen_consoles, records=_records, agent_user=compute_user.USER,
    frontends=(Frontend("nova-metadata", METADATA_UNIT, backends.METADATA_PORT, "/", wsgi=METADATA_WSGI),
               Frontend("nova-console", CONSOLE_UNIT, backends.CONSOLE_PORT, public=True,
                        page=backends.CONSOLE_PAGE),
               Frontend("nova-spice", SPICE_UNIT, backends.SPICE_PORT, backends.SPICE_PAGE, public=True,
                        client_path="SPICE console page")),
    databases=(
        Database("nova_api", (_as_nova("nova-manage", "api_db", "sync"),), "db/api/migrations/versions",
                 section="api_database"),
        Database("nova_cell0", (_as_nova("nova-manage", "cell_v2", "map_cell0", "--database_connection",
                                         _SERVER + "/nova_cell0?{query}"),
                                _as_nova("sh", "-c", _CREATE_CELL_ONCE), _SYNC),
                 _CELL_REVISIONS, owner="nova"),
        Database("nova", (_SYNC,), _CELL_REVISIONS)),
    migrate_data=Run(("nova-manage", "db", "online_data_migrations"), user="nova", timeout_s=3600.0),
    endpoint=Endpoint("compute", "OpenStack Compute", "/v2.1"), identity_secret=IDENTITY_SECRET,
    administrator=True, secrets=(SecretNeed(backends.METADATA_SECRET, SecretKind.PASSWORD),),
    client_certificate=True, check_path="/", synthetic_path="/v2.1/flavors?limit=1",
    listing="/v2.1/servers?limit=1",
    registries=(Registry("api.nova_services", "/v2.1/os-services", "services", ("binary", "host", "state"),
                         programs=("nova-conductor", "nova-scheduler"), headers=_MICROVERSION),),
    pins_rpc=(UNIT, CONDUCTOR_UNIT, SCHEDULER_UNIT),
    resources=(resources.SERVER,), jobs=("server",), work=nova_work.WORK,
    purge=_PURGE,
    osa_groups=("compute_infra", "os_infra"))
