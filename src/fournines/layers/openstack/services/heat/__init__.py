"""Heat, the orchestration service: its API, its CloudFormation API and its engines.

Sources: Heat's installation and administrator guides (2025.1); Debian's heat 24.0 packaging.
"""

from __future__ import annotations

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.cluster import sizes
from fournines.cluster.topology import Node
from fournines.formats import ini
from fournines.layers.common import oslo
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings, units, uwsgi
from fournines.layers.openstack.service import (
    ApiService,
    Database,
    Domain,
    Endpoint,
    Frontend,
    Purge,
    Registry,
)
from fournines.layers.openstack.services.heat.work import WORK
from fournines.layers.openstack.tenant_work import resources

UNIT, CFN_UNIT, ENGINE_UNIT = "heat-api.service", "heat-api-cfn.service", "heat-engine.service"
CONFIG = "/etc/heat/heat.conf"
UWSGI, CFN_UWSGI = "/etc/heat/fournines-uwsgi.ini", "/etc/heat/fournines-cfn-uwsgi.ini"
CFN_PASTE, CFN_FILTERS = "/etc/heat/fournines-cfn-paste.ini", "/usr/lib/fournines/heat"
PORT, CFN_PORT = 8004, 8000
IDENTITY_SECRET = oslo.identity_secret("heat")
KEY_SECRET = "api.heat.encryption-key"  # noqa: S105 - its name in the secret store
STACK_DOMAIN = Domain("heat", "heat_domain_admin", "api.heat.domain-admin", roles=("heat_stack_user",))
# Every request waits for an engine. If those are silent, health checks must still find a free thread.
API_WSGI = uwsgi.Application("heat", "heat-api", "", PORT, threads=16)
CFN_ENDPOINT = Endpoint("cloudformation", "OpenStack Orchestration, CloudFormation API", "/v1")
CFN_WSGI = uwsgi.Application("heat", "heat-api-cfn", "", CFN_PORT, threads=16,
                             options={"pythonpath": CFN_FILTERS,
                                      "env": f"OS_PASTE_DEPLOY__API_PASTE_CONFIG={CFN_PASTE}"})
_HEARTBEAT_S = 15
_STACKS = "/v1/{project}/stacks?limit=1"
_ENGINE_STOP: oslo.Section = {"TimeoutStopSec": 120}   # its workers finish the resources that they have


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and units."""
    layout = site.distribution.layout
    return (
        NodeFile(CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "heat", secret=True),
        NodeFile(UWSGI, uwsgi.emit(site, node, API_WSGI)),
        NodeFile(CFN_UWSGI, uwsgi.emit(site, node, CFN_WSGI)),
        NodeFile(CFN_PASTE, ini.emit(_cfn_pipeline(site)).encode()),
        script("openstack", f"{CFN_FILTERS}/heat_ec2token.py", 0o644),
        units.unit_file(site, UNIT, "heat", "OpenStack Orchestration API", uwsgi.command(UWSGI, layout),
                        port=PORT),
        units.companion_file(site, CFN_UNIT, "heat", "OpenStack Orchestration CloudFormation API",
                             uwsgi.command(CFN_UWSGI, layout)),
        units.companion_file(site, ENGINE_UNIT, "heat", "OpenStack Orchestration engine",
                             (site.release.program("heat-engine"), f"--config-file={CONFIG}"), _ENGINE_STOP),
    )


def _config(site: Site, node: Node) -> ini.Document:
    messaging, spec = settings.messaging(site, SERVICE.broker_account), settings.spec_of(site.cluster)
    # A trust is the scope of the trustee's tokens, so it must not log in to a project.
    trustee = {name: value for name, value in oslo.login(site, "heat").items() if "project" not in name}
    return ini.oslo({
        "DEFAULT": {
            "use_stderr": True,
            "default_log_levels": settings.quiet("heat.common.wsgi"),
            "host": node.name,
            "num_engine_workers": sizes.WORKERS.of(site.cluster),
            "periodic_interval": _HEARTBEAT_S,
            "auth_encryption_key": site.secret(KEY_SECRET),
            "region_name_for_services": spec.region,
            "stack_user_domain_name": STACK_DOMAIN.name,
            "stack_domain_admin": STACK_DOMAIN.administrator,
            "stack_domain_admin_password": site.secret(STACK_DOMAIN.secret),
            "server_keystone_endpoint_type": "public",
            "reauthentication_auth_method": "trusts",   # the caller's token may expire at any time
            # Aodh then needs a trust of its own from Heat's, for an alarm that signals a stack.
            **({"allow_trusts_redelegation": True} if "aodh" in spec.services else {}),
            **messaging["DEFAULT"],
            "rpc_response_timeout": round(site.timers.seconds("oslo.messaging.heat_response_timeout")),
        },
        "clients": {"endpoint_type": "internalURL"},
        "clients_heat": {"endpoint_type": "publicURL"},   # the URLs that instances get
        "clients_swift": {"endpoint_type": "publicURL"},
        "clients_keystone": {"auth_uri": settings.identity_url(site)},
        **SERVICE.database_sections(site),
        "keystone_authtoken": SERVICE.authtoken(site),
        "oslo_middleware": {"enable_proxy_headers_parsing": True},
        "trustee": trustee,
        **oslo.without_default(messaging),
    })


def _cfn_pipeline(site: Site) -> ini.Document:
    """The packaged pipeline of the CloudFormation API, with our filter for EC2 signatures."""
    packaged = f"config:{site.release.paths['heat.paste']}"
    filters = ("cors", "request_id", "http_proxy_to_wsgi", "cfnversionnegotiation", "ec2authtoken",
               "authtoken", "context", "osprofiler")
    return ini.paste({
        "composite:heat-api-cfn": {"paste.composite_factory": "heat.api:root_app_factory", "/": "api-cfn",
                                   "/healthcheck": "healthcheck"},
        "pipeline:api-cfn": {"pipeline": " ".join((*filters, "apicfnv1app"))},
        **{f"app:{name}": {"use": f"{packaged}#{name}"} for name in ("apicfnv1app", "healthcheck")},
        **{f"filter:{name}": {"use": f"{packaged}#{name}"} for name in filters},
        "filter:authtoken": {"use": f"{packaged}#authtoken", "service_type": CFN_ENDPOINT.type},
        "filter:ec2authtoken": {"paste.filter_factory": "heat_ec2token:filter_factory"},
    })


SERVICE = ApiService(
    name="heat", on_demand=True,
    unit=UNIT, agent="", port=PORT, config=CONFIG, files=files, wsgi=API_WSGI, needs_layers=("messaging",),
    companions=(ENGINE_UNIT, CFN_UNIT),
    endpoint=Endpoint("orchestration", "OpenStack Orchestration", "/v1/%(project_id)s"),
    frontends=(Frontend("heat-cfn", CFN_UNIT, CFN_PORT, "/healthcheck", public=True, wsgi=CFN_WSGI,
                        endpoint=CFN_ENDPOINT),),
    databases=(Database("heat", (Run(("heat-manage", "db_sync"), user="heat", timeout_s=600.0),),
                        "db/migrations/versions"),),
    identity_secret=IDENTITY_SECRET, keeps_user=True, domain=STACK_DOMAIN,
    secrets=(SecretNeed(KEY_SECRET, SecretKind.PASSWORD),), synthetic_path=_STACKS, listing=_STACKS,
    registries=(Registry("api.heat_services", "/v1/{project}/services", "services",
                         ("binary", "host", "status"), programs=("heat-engine",)),),
    resources=(resources.STACK,), jobs=("stack",), work=WORK,
    purge=Purge('manage purge_deleted "$days"'),
    osa_groups=("orchestration", "os_infra"))
