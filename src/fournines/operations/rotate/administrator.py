"""Change the password of Keystone's administrator, in the secret store and in the cloud."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from pathlib import Path

from fournines.cluster.needs import SecretKind, SecretNeed
from fournines.cluster.secrets import generate
from fournines.errors import Refused
from fournines.layers.openstack.services.keystone.account import set_administrators_password
from fournines.layers.openstack.services.keystone.records import ADMIN_SECRET
from fournines.operations.operation import Context, Local, Operation, Stage, Steps
from fournines.operations.rotate.rotation import update_scheduled_backups
from fournines.operations.secret_import import keystone_password
from fournines.operations.settled import pending_changes, require_settled


def rotate_admin_password(password_file: Path | None = None) -> Operation:
    """Set the password in the file, or a generated one. The present password need not be known.

    Raises ``SecretsError`` if the file has no usable password."""
    password = keystone_password(password_file) if password_file else ""
    return Operation("rotate admin", partial(_stages, password),
                     "Change the administrator's password? Its tokens and its old password stop working",
                     is_rotation=True)


async def _stages(password: str, context: Context) -> Sequence[Stage]:
    opened = context.opened
    if "api" not in opened.cluster.layers:
        raise Refused(f"the cluster {opened.cluster.name} has no Keystone, so it has no administrator",
                      hint="only clusters with the layer api have one")
    await context.skip_lost_computes("They do not use this password")
    if not context.remembered:   # an unfinished run may have changed the store, which backups hold
        await require_settled(context, await pending_changes(context))
        context.remember("was settled", True)

    async def store(context: Context) -> None:
        need = SecretNeed(ADMIN_SECRET, SecretKind.PASSWORD)
        context.store.put({need.name: (need.kind, password or generate(need))})

    context.notice(f"afterwards, give clients the new password: fournines credentials {opened.file}")
    return [Local(f"store {'the given' if password else 'a new'} password", store),
            Steps("set it in Keystone", lambda context: set_administrators_password(context.site)),
            *update_scheduled_backups(context)]
