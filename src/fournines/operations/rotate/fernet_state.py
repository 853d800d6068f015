"""Which Fernet keys the nodes have, and when the keys may be rotated.

A second Fernet rotation is refused until the first is on all nodes. Otherwise a node could get tokens signed
with a key that it has never seen. A cluster file's lab and its real hosts share the secrets, so both need
every rotation. A digest of the keys that each has is stored beside the secrets.
"""

from __future__ import annotations

import hashlib
import json
import time
from typing import TYPE_CHECKING

from fournines.cluster.fernet import LEAST_ACTIVE_KEYS, FernetKeys
from fournines.durable import write_durably
from fournines.errors import Refused
from fournines.layers.openstack.services.keystone import FERNET_SECRET
from fournines.operations.connection import Location, Via
from fournines.operations.context import Opened
from fournines.operations.location.choice import has_nodes

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore

_NOTE = "fernet_keys.json"
_TOKEN_OPTIONS_S = {"expiration": 3600, "allow_expired_window": 48 * 3600}   # Keystone's defaults


def require_applied(opened: Opened, store: SecretStore) -> None:
    """Raise ``Refused`` unless every node has the store's Fernet keys."""
    now = _keys_digest(opened, store)
    for via, keys in _noted(opened).items():
        # A lab that is down gets the current keys when it is built again.
        if keys != now and has_nodes(opened.cluster.name, via):
            raise Refused("the last rotation has not been applied to every node yet",
                          hint=f"fournines apply {opened.file} --via {via}, then rotate again")


def too_early_s(opened: Opened, store: SecretStore) -> float:
    """For how long tokens may need the key that a rotation would drop now. It signed tokens until the last
    rotation was applied, which is when the note changed."""
    if len(FernetKeys.from_json(store.get(FERNET_SECRET) or "").keys) < LEAST_ACTIVE_KEYS:
        return 0.0
    given = {each.name: each.value.items[0] for each in opened.cluster.config
             if (each.service, each.section.lower()) == ("keystone", "token") and each.value.items}
    needed_s = sum(int(given[name]) if given.get(name, "").isdecimal() else default
                   for name, default in _TOKEN_OPTIONS_S.items())
    age_s = time.time() - (opened.state / _NOTE).stat().st_mtime if _noted(opened) else 0.0
    return max(needed_s - age_s, 0.0)


def promote_staged_key(opened: Opened, store: SecretStore, location: Location) -> None:
    """Rotate the keys in the store. Without a note, the nodes are taken to have those from before."""
    if not _noted(opened):
        note_keys(opened, store, location)
    store.rotate_fernet_keys(FERNET_SECRET)


def note_keys(opened: Opened, store: SecretStore, location: Location) -> None:
    """Record that the nodes there now have the store's keys."""
    now, noted = _keys_digest(opened, store), _noted(opened)
    if now and noted.get(location.via) != now:
        write_durably(opened.state / _NOTE, json.dumps({**noted, location.via: now}).encode())


def refuse_shared_store(opened: Opened) -> None:
    """Raise ``Refused`` if Keystone has been applied to real hosts, which then own the store."""
    if Via.SSH in _noted(opened):
        raise Refused("this lab shares its secret store with real hosts, which would miss the rotation",
                      hint="add --via ssh to rotate on them, or try it with a copy of the cluster file in "
                           "another directory")


def _noted(opened: Opened) -> dict[Via, str]:
    note = opened.state / _NOTE
    return {Via(via): keys for via, keys in json.loads(note.read_bytes()).items()} if note.exists() else {}


def _keys_digest(opened: Opened, store: SecretStore) -> str:
    """A digest of the keys, or an empty string if the cluster has none."""
    keys = opened.secrets(store).get(FERNET_SECRET, "")
    return keys and hashlib.sha256(keys.encode()).hexdigest()
