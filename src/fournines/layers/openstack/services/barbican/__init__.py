"""Barbican, the key manager. Secrets are in the database, encrypted under a master key from the secret store.

Orders are processed in the request, so there is no worker and no broker.
"""

from __future__ import annotations

from fournines.blueprint.contribution import SecretKind, SecretNeed
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.requests import Run
from fournines.cluster.fernet import FernetKeys
from fournines.cluster.topology import Node
from fournines.formats import ini
from fournines.formats.document import notice
from fournines.layers.common import oslo
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings, units, uwsgi
from fournines.layers.openstack.service import ApiService, Database, Endpoint, Purge

UNIT = "barbican-api.service"
CONFIG, UWSGI = "/etc/barbican/barbican.conf", "/etc/barbican/fournines-uwsgi.ini"
POLICIES = "/etc/barbican/policy.d"
PORT = 9311
MASTER_KEY = "api.barbican.master-keys"
BARBICAN_WSGI = uwsgi.Application("barbican", "barbican-api", "", PORT)
_SECRETS = "/v1/secrets?limit=1"
READER_ROLE = "volume-key-reader"
"""It reads every secret. Nova fetches a volume's key with the token of the user who migrates or evacuates the
instance, so the users that do so have it."""
_POLICY = f"\"secret_acl_read\": \"'read':%(target.secret.read)s or role:{READER_ROLE}\"\n"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and unit."""
    return (
        NodeFile(CONFIG, ini.emit(_config(site)).encode(), 0o640, "root", "barbican", secret=True),
        NodeFile(UWSGI, uwsgi.emit(site, node, BARBICAN_WSGI)),
        NodeFile(f"{POLICIES}/fournines.yaml", (notice() + _POLICY).encode()),
        units.unit_file(site, UNIT, "barbican", "OpenStack Key Manager API",
                        uwsgi.command(UWSGI, site.distribution.layout), port=PORT),
    )


def _config(site: Site) -> ini.Document:
    quotas = settings.record_quotas(site.cluster, "quota_secrets", "quota_orders", "quota_containers",
                                    "quota_consumers")
    return ini.oslo({
        # Without host_href, a secret's URL has the host that the client used.
        "DEFAULT": {"use_stderr": True, "host_href": "", "default_log_levels":
                    settings.quiet("barbican.api.middleware.context") + ",barbican.api.controllers=WARN"},
        **SERVICE.database_sections(site),
        "keystone_authtoken": SERVICE.authtoken(site),
        "oslo_middleware": {"enable_proxy_headers_parsing": True},
        # Barbican's old policies, still its default, refuse the role member.
        "oslo_policy": {"enforce_new_defaults": True, "enforce_scope": True},
        **({"quotas": quotas} if quotas else {}),
        # The first key encrypts, and all decrypt.
        "simple_crypto_plugin": {"kek": FernetKeys.from_json(site.secret(MASTER_KEY)).keys[::-1]},
    })


SERVICE = ApiService(
    name="barbican", on_demand=True, unit=UNIT, agent="", port=PORT, config=CONFIG, files=files,
    wsgi=BARBICAN_WSGI, uses_broker=False, directories=(NodeDirectory(POLICIES),),
    databases=(Database("barbican",
                        (Run(("barbican-manage", "db", "upgrade"), user="barbican", timeout_s=600.0),),
                        "model/migration/alembic_migrations/versions"),),
    endpoint=Endpoint("key-manager", "OpenStack Key Manager"),
    identity_secret=oslo.identity_secret("barbican"),
    secrets=(SecretNeed(MASTER_KEY, SecretKind.FERNET_KEYS),), synthetic_path=_SECRETS, listing=_SECRETS,
    jobs=("secret",),
    purge=Purge('manage db clean --min-days="$days"', position=2),
    osa_groups=("key_manager",))
