"""Heat's keys in the secret store, beside the one that its configuration has.

They exist during a rotation and after a restore. Rows may be encrypted with any of them, so only the end of a
rotation drops them.
"""

from __future__ import annotations

import hashlib

from fournines.cluster.fernet import former_of
from fournines.cluster.needs import SecretKind
from fournines.cluster.secrets import Held, SecretStore
from fournines.errors import Refused
from fournines.layers.openstack.services.heat import KEY_SECRET

NEXT, FORMER = f"{KEY_SECRET}.next", former_of(KEY_SECRET)


def others(held: Held) -> dict[str, str]:
    """By name."""
    return {name: value for name, (_, value) in held.items() if name.startswith(f"{KEY_SECRET}.")}


def for_restore(present: Held, saved: Held) -> Held:
    """What a store needs for the rows of a backup that has the store ``saved``. Empty if it has all.

    Heat knows only one key, so the backup's takes the place of the present one. That one is kept, because a
    restore may still be refused for data that it finds. ``NEXT`` and ``FORMER`` must be removed."""
    if KEY_SECRET not in saved or KEY_SECRET not in present:
        return {}
    keys = {present[KEY_SECRET][1], *others(present).values(), *others(saved).values()}
    needed = {KEY_SECRET: saved[KEY_SECRET]}
    for key in keys - {saved[KEY_SECRET][1]}:
        digest = hashlib.sha256(key.encode()).hexdigest()[:8]
        needed[f"{KEY_SECRET}.kept-{digest}"] = (SecretKind.PASSWORD, key)
    return {} if needed.items() <= present.items() and FORMER not in present else needed


def refuse_half_rotated(store: SecretStore) -> None:
    """An apply would start Heat with a key that its rows may not have yet."""
    if store.get(FORMER) is not None:
        raise Refused("the rotation of Heat's key is unfinished",
                      hint="run the same rotation again, or fournines rotate data-keys --only heat")
