"""Keeps ``apply`` from replacing the credential keys of an earlier Keystone.

They encrypt the EC2 and TOTP credentials in its database, which the database layer takes over.
"""

from __future__ import annotations

from functools import partial

from fournines.blueprint import replies
from fournines.blueprint.files import digest
from fournines.blueprint.preconditions import no_entry, precondition
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Step
from fournines.cluster.fernet import FernetKeys, former_of
from fournines.layers.common.layer import Site
from fournines.layers.openstack.services import keystone

FOREIGN = "api.foreign credential key"
# Keystone accepts a key with a final newline. The key itself never leaves the node.
_DIGESTS = ('set -e; for file; do [ -s "$file" ] || continue; key=$(cat "$file"); '
            'echo "$(printf %s "$key" | sha256sum | cut -c-64) $file"; done')


def probe(site: Site) -> Probe:
    """The path of a file that would be replaced and holds a key that is not in the secret store."""
    ours = [item for item in keystone.keys(site) if item.path.startswith(f"{keystone.CREDENTIAL_KEYS}/")]
    request = Run(("sh", "-c", _DIGESTS, "sh", *sorted(item.path for item in ours)))
    known = {digest(item.content) for item in ours}
    if former := site.secrets.get(former_of(keystone.CREDENTIAL_SECRET)):   # a rotation is replacing them
        known.update(digest(key.encode()) for key in FernetKeys.from_json(former).keys)
    return Probe(FOREIGN, dict.fromkeys(site.controllers, request), partial(_first_foreign, frozenset(known)))


def check(site: Site) -> Step:
    """Fails before the layer writes any file."""
    return precondition(
        "api: check for another Keystone's credential keys", site.controllers, no_entry(FOREIGN),
        why="credentials that are encrypted with them could no longer be read",
        refusal=f"to keep those credentials, store the keys as {keystone.CREDENTIAL_SECRET} with fournines "
                f"import-secrets. To give them up, move {keystone.CREDENTIAL_KEYS} away. Then apply again")


def _first_foreign(known: frozenset[str], reply: JsonValue) -> str:
    found = (line.partition(" ") for line in replies.stdout(reply).splitlines())
    return next((path for sha256, _, path in found if sha256 not in known), "nothing")
