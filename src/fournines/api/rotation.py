"""Rotation of Fernet keys and of certificates.

A second Fernet rotation is refused until the first is on all nodes. Otherwise a node could get tokens signed
with a key that it has never seen. A cluster file's lab and its real hosts share the secrets, so both need
every rotation. A digest of the keys that each has is stored beside the secrets.
"""

from __future__ import annotations

import hashlib
import json
import sys
import time
from typing import TYPE_CHECKING

from fournines.api.connection import Via, is_lab
from fournines.api.context import Opened
from fournines.cluster.fernet import LEAST_ACTIVE_KEYS, FernetKeys
from fournines.durable import write_durably
from fournines.engine.lock import only_one
from fournines.errors import Refused
from fournines.layers import tls
from fournines.layers.api.services.keystone import FERNET_SECRET

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore

_NOTE = "fernet_keys.json"
_TOKEN_OPTIONS_S = {"expiration": 3600, "allow_expired_window": 48 * 3600}   # Keystone's defaults


def rotate_fernet(opened: Opened) -> int:
    """Rotate the keys in the secret store. The next apply installs them. Raises ``Refused``."""
    with only_one(opened.state, f"rotation for {opened.cluster.name}"):
        store = opened.store()
        now = _keys_digest(opened, store)
        if not now:
            raise Refused(f"the cluster {opened.cluster.name} has no Fernet keys",
                          hint="they belong to keystone: list it under api: services:")
        if not _noted(opened):
            note_keys(opened, store, Via.AUTO)
        for via, keys in _noted(opened).items():
            # A lab that is down gets the current keys when it is built again.
            if keys != now and (via is Via.SSH or opened.has_lab):
                raise Refused("the last rotation has not been applied to every node yet",
                              hint=f"fournines apply {opened.file} --via {via}, then rotate again")
        drops_a_key = len(FernetKeys.from_json(store.get(FERNET_SECRET) or "").keys) >= LEAST_ACTIVE_KEYS
        store.rotate_fernet_keys(FERNET_SECRET)
    if drops_a_key:
        _warn_if_early(opened)
    print(f"rotated; to install the keys on the nodes: fournines apply {opened.file}")
    return 0


def _warn_if_early(opened: Opened) -> None:
    """The dropped key signed tokens until the last rotation was applied, which is when the note changed."""
    given = {each.name: each.value.items[0] for each in opened.cluster.config
             if (each.service, each.section.lower()) == ("keystone", "token") and each.value.items}
    needed_s = sum(int(given[name]) if given.get(name, "").isdecimal() else default
                   for name, default in _TOKEN_OPTIONS_S.items())
    left_s = (opened.state / _NOTE).stat().st_mtime + needed_s - time.time()
    if left_s > 0:
        print(f"warning: this rotation drops a key that tokens may need for another {left_s / 3600:.1f} h "
              "(Keystone's expiration plus allow_expired_window). Apply it sooner only to revoke them",
              file=sys.stderr)


def rotate_certificates(opened: Opened) -> int:
    """Issue the certificates again in the secret store. The next apply installs them. Raises ``Refused``."""
    cluster = opened.cluster
    if not cluster.tls.apis:
        raise Refused(f"the cluster {cluster.name} has no certificates",
                      hint=f"add tls: {{}} to {opened.file}, then apply it")
    with only_one(opened.state, f"rotation for {cluster.name}"):
        store = opened.store()
        opened.secrets(store)
        count = store.renew_certificates(tls.needs(cluster))
    for name, own in cluster.tls.own.items():
        print(f"the {name} certificate is your own; to renew it, replace {own.certificate} and {own.key}")
    print(f"issued {count} certificates; to install them on the nodes: fournines apply {opened.file}")
    return 0


def note_keys(opened: Opened, store: SecretStore, via: Via) -> None:
    """Record that the lab, or the real hosts, now have the store's keys."""
    if now := _keys_digest(opened, store):
        where = Via.LAB if is_lab(opened, via) else Via.SSH
        if _noted(opened).get(where) != now:
            write_durably(opened.state / _NOTE, json.dumps({**_noted(opened), where: now}).encode())


def has_real_hosts(opened: Opened) -> bool:
    """Whether the cluster's Keystone has been applied over SSH."""
    return Via.SSH in _noted(opened)


def _noted(opened: Opened) -> dict[Via, str]:
    note = opened.state / _NOTE
    return {Via(via): keys for via, keys in json.loads(note.read_bytes()).items()} if note.exists() else {}


def _keys_digest(opened: Opened, store: SecretStore) -> str:
    """A digest of the keys, or an empty string if the cluster has none."""
    keys = opened.secrets(store).get(FERNET_SECRET, "")
    return keys and hashlib.sha256(keys.encode()).hexdigest()
