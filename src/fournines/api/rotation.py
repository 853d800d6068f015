"""Rotation of the keys that sign tokens: never a second one before the first is on all nodes, for they would
meet tokens signed with a key that they have never seen.

The lab and the real machines of a cluster file share its secrets, so each of them has to get every rotation:
which keys they have is noted beside the secrets, by what one cannot be made from.
"""

from __future__ import annotations

import hashlib
import json
from typing import TYPE_CHECKING

from fournines.api.connection import Via, is_lab
from fournines.api.context import Opened
from fournines.durable import write_durably
from fournines.engine.lock import only_one
from fournines.errors import Refused
from fournines.layers.api.services.keystone import FERNET_SECRET

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore

_NOTE = "fernet_keys.json"


def rotate_fernet(opened: Opened) -> int:
    """Make new keys in the store; an apply brings them to the nodes. Raises ``Refused``."""
    with only_one(opened.state, f"rotation for {opened.cluster.name}"):
        store = opened.store()
        now = _known_by(opened, store)
        if not now:
            raise Refused(f"the cluster {opened.cluster.name} has no Fernet keys",
                          hint="they belong to keystone: list it under api: services:")
        if not _noted(opened):
            note_keys(opened, store, Via.AUTO)
        for via, keys in _noted(opened).items():
            # A lab that is down gets all keys when it is made.
            if keys != now and (via is Via.SSH or opened.has_lab):
                raise Refused("the last rotation has not been applied to every node yet",
                              hint=f"fournines apply {opened.file} --via {via}, then rotate again")
        store.rotate_fernet_keys(FERNET_SECRET)
    print(f"rotated; bring the keys to the nodes with: fournines apply {opened.file}")
    return 0


def note_keys(opened: Opened, store: SecretStore, via: Via) -> None:
    """All nodes of the lab, or all real ones, have the keys of the store."""
    if now := _known_by(opened, store):
        where = Via.LAB if is_lab(opened, via) else Via.SSH
        write_durably(opened.state / _NOTE, json.dumps({**_noted(opened), where: now}).encode())


def _noted(opened: Opened) -> dict[Via, str]:
    note = opened.state / _NOTE
    return {Via(via): keys for via, keys in json.loads(note.read_bytes()).items()} if note.exists() else {}


def _known_by(opened: Opened, store: SecretStore) -> str:
    """What tells the keys from others; empty where the cluster has none."""
    keys = opened.secrets(store).get(FERNET_SECRET, "")
    return keys and hashlib.sha256(keys.encode()).hexdigest()
