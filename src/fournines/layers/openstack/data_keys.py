"""The keys with which Keystone and Barbican encrypt rows, and the steps that move rows to the primary key."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.operation import Work
from fournines.blueprint.preconditions import first_entry, no_entry, precondition
from fournines.blueprint.predicate import Fact, Predicate, Test
from fournines.blueprint.requests import Run, RunInUnit
from fournines.blueprint.scripts import source
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.fernet import FernetKeys
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import ApiService
from fournines.layers.openstack.services import barbican, keystone
from fournines.layers.openstack.services.keystone import stray_keys

_STRAY = "api.stray credential key"
_ENCRYPT_S, _COUNT_S = 3600.0, 120.0


@dataclass(frozen=True, slots=True)
class DataKeys:
    """One service's keys."""

    service: ApiService
    secret: str
    rows: str
    """What they encrypt, for the operator."""
    command: tuple[str, ...]
    """Upstream's command that encrypts every row with the primary key."""
    query: str
    """Selects the ID and the Fernet token of every row."""


KEYSTONE = DataKeys(keystone.SERVICE, keystone.CREDENTIAL_SECRET, "Keystone's credentials",
                    ("keystone-manage", "credential_migrate"), "SELECT id, encrypted_blob FROM credential")
# A project's KEK has no plugin_meta until it is first used.
BARBICAN = DataKeys(barbican.SERVICE, barbican.MASTER_KEY, "Barbican's project KEKs",
                    ("barbican-manage", "simple_crypto", "rewrap_pkek"),
                    "SELECT id, plugin_meta FROM kek_data WHERE plugin_meta IS NOT NULL "
                    "AND plugin_name = 'barbican.plugin.crypto.simple_crypto.SimpleCryptoPlugin'")
DATA_KEYS = {each.service.name: each for each in (KEYSTONE, BARBICAN)}


@dataclass(frozen=True, slots=True)
class OtherRows:
    """The rows that the primary key does not decrypt."""

    count: int
    named: str
    """The IDs of the first few."""


def probe(site: Site, keys: DataKeys) -> Probe:
    """Decrypts every row with the secret store's primary key. ``rewrap_pkek`` succeeds even if it fails for
    some rows, and both commands use the node's keys, so their exit codes prove nothing."""
    node = site.cluster.controllers[0]
    environment = {**settings.own_database(site, keys.service.sql_account, node),
                   "FERNET_KEY": FernetKeys.from_json(site.secret(keys.secret)).primary}
    program = source("openstack", "encrypted_rows.py")
    request = Run((*site.release.python, "-", keys.query), stdin=program, env=environment, timeout_s=_COUNT_S)
    return Probe(_probe_name(keys), {node.name: request}, _parse, costly=True)


def all_on_primary(keys: DataKeys) -> Predicate:
    """No row needs another key than the primary. It is known on the first controller."""
    return Fact(_probe_name(keys), "count", Test.EQ, 0, reason="named")


def encrypt_again(site: Site, keys: DataKeys) -> Work:
    """Every controller must have the secret store's keys."""
    node, service, done = site.cluster.controllers[0], keys.service, all_on_primary(keys)
    request = RunInUnit(f"fournines-encrypt-{service.name}.service", site.release.command(*keys.command),
                        settings.own_database(site, service.sql_account, node), service.user, _ENCRYPT_S)
    step = Step(f"api: encrypt {keys.rows} with the primary key", On.FIRST, {node.name: (request,)},
                why="a key may be dropped only when nothing is encrypted with it",
                unless=done, until=Gate(done, _COUNT_S))
    work = Work((step,), (probe(site, keys),))
    return _refuse_stray_keys(site).then(work) if keys is KEYSTONE else work


def _refuse_stray_keys(site: Site) -> Work:
    """An earlier Keystone may have left files with higher numbers than ours."""
    found = first_entry(_STRAY, site.controllers, keystone.CREDENTIAL_KEYS,
                        matching=stray_keys.find_tests(site, keystone.CREDENTIAL_KEYS))
    check = precondition(
        "api: check for further credential keys", site.controllers, no_entry(_STRAY),
        why="Keystone would go on encrypting with the key of the highest number",
        refusal="Fournines did not write that file. If another file there has the same key, or no credential "
                "needs it, move it away. Then run the command again")
    return Work((check,), (found,))


def _probe_name(keys: DataKeys) -> str:
    return f"api.{keys.service.name} rows with other keys"


@replies.json_text("not a count of rows")
def _parse(said: Any) -> OtherRows:
    return OtherRows(int(said["count"]), ", ".join(said["ids"]))
