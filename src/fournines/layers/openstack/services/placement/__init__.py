"""Placement: the inventory and usage of resource providers. It runs under uWSGI and uses no broker."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.cluster.topology import Node
from fournines.formats import ini
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings, units, uwsgi
from fournines.layers.openstack.service import ApiService, Database, Endpoint, Registry

UNIT = "placement-api.service"
CONFIG, UWSGI = "/etc/placement/placement.conf", "/etc/placement/fournines-uwsgi.ini"
PORT = 8778
IDENTITY_SECRET = "api.placement.identity"  # noqa: S105 - its name in the secret store
PLACEMENT_WSGI = uwsgi.Application("placement", "placement-api", "", PORT)
# The only request that reads the database and that a plain project member may send.
_USAGES = "/usages?project_id={project}"
_SYNC = Run(("placement-manage", "db", "sync"), user="placement", timeout_s=600.0)


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and unit."""
    return (
        NodeFile(CONFIG, ini.emit(_config(site)).encode(), 0o640, "root", "placement", secret=True),
        NodeFile(UWSGI, uwsgi.emit(site, node, PLACEMENT_WSGI)),
        units.unit_file(site, UNIT, "placement", "OpenStack Placement API",
                        uwsgi.command(UWSGI, site.distribution.layout), port=PORT),
    )


def _config(site: Site) -> ini.Document:
    return ini.oslo({
        "DEFAULT": {"use_stderr": True, "default_log_levels": settings.quiet("placement.requestlog")},
        "api": {"auth_strategy": "keystone"},
        "keystone_authtoken": SERVICE.authtoken(site),
        "oslo_middleware": {"enable_proxy_headers_parsing": True},
        **SERVICE.database_sections(site),
    })


SERVICE = ApiService(
    name="placement", unit=UNIT, agent="", port=PORT,
    hosts=Registry("api.former hosts in placement", "/resource_providers", "resource_providers", ("name",)),
    config=CONFIG, files=files, wsgi=PLACEMENT_WSGI, uses_broker=False,
    databases=(Database("placement", (_SYNC,), "db/sqlalchemy/alembic/versions",
                        section="placement_database"),),
    migrate_data=Run(("placement-manage", "db", "online_data_migrations"), user="placement",
                     timeout_s=3600.0),
    endpoint=Endpoint("placement", "OpenStack Placement"), identity_secret=IDENTITY_SECRET,
    check_path="/", synthetic_path=_USAGES, listing=_USAGES,
    headers={"OpenStack-API-Version": "placement 1.9"}, can_return=True,
    osa_groups=("placement_infra", "compute_infra", "os_infra"))
