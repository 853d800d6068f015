"""Give a restore the data keys of its backup, which a rotation may have dropped from the secret store."""

from __future__ import annotations

from pathlib import Path

from fournines.cluster.fernet import FernetKeys, former_of
from fournines.cluster.needs import SecretKind
from fournines.cluster.secrets import decrypt_store
from fournines.layers.openstack.data_keys import DATA_KEYS
from fournines.operations.backup.archive import Archive
from fournines.operations.operation import Context, Local, Stage
from fournines.operations.rotate import spare_heat_keys


def stages(context: Context, archive: Archive) -> list[Stage]:
    """Keystone and Barbican get the missing keys as their oldest, which only decrypt. Heat gets its key back.
    """
    member = archive.header.secret_store
    saved = decrypt_store(archive.files[member], archive.identity, Path(member))
    changed = dict(spare_heat_keys.for_restore(context.store.contents.held, saved))
    # An unfinished rotation does not know the added keys, so it must start again.
    unfinished = [spare_heat_keys.NEXT, spare_heat_keys.FORMER] if changed else []
    for name in (each.secret for each in DATA_KEYS.values()):
        if name not in saved or name not in context.site.secrets:
            continue
        present = FernetKeys.from_json(context.site.secret(name))
        both = present.with_secondary(FernetKeys.from_json(saved[name][1]).keys)
        if both != present:
            changed[name] = (SecretKind.FERNET_KEYS, both.as_json())
            unfinished.append(former_of(name))
    if not changed:
        return []
    context.notice("the backup's data are encrypted with keys that have been rotated since. They come back "
                   "into use; afterwards, run fournines rotate data-keys")

    async def store(context: Context) -> None:
        context.store.put(changed, remove=unfinished)

    return [Local("add the backup's data keys to the secret store", store)]
