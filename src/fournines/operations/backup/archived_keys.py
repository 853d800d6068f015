"""Give a restore the data keys of its backup, which a rotation may have dropped from the secret store."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from pathlib import Path

from fournines.cluster.fernet import FernetKeys, former_of
from fournines.cluster.needs import SecretKind
from fournines.cluster.secrets import decrypt_store
from fournines.layers.openstack.data_keys import DATA_KEYS
from fournines.operations.backup.archive import Archive
from fournines.operations.operation import Context, Local, Stage


def stages(context: Context, archive: Archive) -> list[Stage]:
    """Add the missing keys as the oldest, so that they decrypt the restored rows and encrypt nothing."""
    member = archive.header.secret_store
    saved = decrypt_store(archive.files[member], archive.identity, Path(member))
    merged = {}
    for name in (each.secret for each in DATA_KEYS.values()):
        if name not in saved or name not in context.site.secrets:
            continue
        present = FernetKeys.from_json(context.site.secret(name))
        both = present.with_secondary(FernetKeys.from_json(saved[name][1]).keys)
        if both != present:
            merged[name] = both
    if not merged:
        return []
    context.notice("the backup's data are encrypted with keys that have been rotated since. They come back "
                   "into use; afterwards, run fournines rotate data-keys")
    return [Local("add the backup's data keys to the secret store", partial(_store, merged))]


async def _store(merged: Mapping[str, FernetKeys], context: Context) -> None:
    """An unfinished rotation does not know the added keys, so it must start again."""
    context.store.put({name: (SecretKind.FERNET_KEYS, keys.as_json()) for name, keys in merged.items()},
                      remove=[former_of(name) for name in merged])
