"""Rotate Keystone's credential keys and Barbican's master keys, which encrypt rows in their databases.

Each round is upstream's: encrypt every row with the primary key, promote the staged key, and install the
keys. A round drops at most the oldest key, and promotes one that every node has, so an ordinary apply is safe
at any point. Rounds repeat until none of the former keys is left. Until then the secret store lists those,
and a second run continues from it. Heat has a single key; see ``heat_key.py``.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from functools import partial

from fournines.blueprint.operation import Work
from fournines.cluster.fernet import FernetKeys, former_of
from fournines.cluster.needs import SecretKind
from fournines.cluster.rotation import KeyOwner
from fournines.cluster.secrets import fernet_key
from fournines.errors import Refused
from fournines.layers.common.layer import Site
from fournines.layers.openstack import data_keys
from fournines.layers.openstack.data_keys import BARBICAN, DATA_KEYS, DataKeys
from fournines.layers.openstack.services import heat
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from fournines.operations.rotate.heat_key import rotate_heat_key
from fournines.operations.rotate.rotation import update_scheduled_backups
from fournines.operations.series import in_turn
from fournines.operations.settled import pending_changes, require_settled


def rotate_data_keys(only: Collection[str] = ()) -> Operation:
    """Replace the keys of Keystone, Barbican and Heat if the cluster has them, or of those in ``only``."""
    name = " --only ".join(("rotate data-keys", *sorted(set(only))))
    return Operation(name, partial(_stages, only),
                     "Replace these keys, and encrypt the stored data again?", is_rotation=True)


def rotate_key_repositories(only: Collection[str] = tuple(DATA_KEYS)) -> Operation:
    """Replace the keys of those services in ``DATA_KEYS`` that the cluster has and that are in ``only``."""
    return Operation("rotate data-keys", partial(_repository_stages, only))


async def _stages(only: Collection[str], context: Context) -> Sequence[Stage]:
    chosen = _chosen(context.site, only)
    context.result["services"] = chosen
    operations = []
    if KeyOwner.HEAT in chosen:   # first, because the others cannot apply while it is unfinished
        operations.append(rotate_heat_key())
    if DATA_KEYS.keys() & chosen:
        operations.append(rotate_key_repositories(chosen))
    if len(operations) == 1:
        return await operations[0].stages(context)
    return await in_turn(context, operations)


async def _repository_stages(only: Collection[str], context: Context) -> Sequence[Stage]:
    site = context.site
    chosen = [keys for name, keys in DATA_KEYS.items() if name in only and keys.secret in site.secrets]
    await context.skip_lost_computes("They do not use these keys")
    restarts = ", restarting Barbican on one node at a time" if BARBICAN in chosen else ""
    install = Apply(f"install the keys{restarts}", every_node=True)
    rows = " and ".join(each.rows for each in chosen)
    encrypt = Steps(f"encrypt {rows} with the primary key", partial(_encrypt_again, chosen))
    stages: list[Stage] = []
    if any(former_of(each.secret) in site.secrets for each in chosen):
        stages.append(install)   # the store may be a round ahead of the nodes
    else:
        await require_settled(context, await pending_changes(context))
    rounds = max(_rounds_left(site, each) for each in chosen)
    for number in range(1, rounds + 1):
        title = f"promote the staged key, and stage a new one ({number} of {rounds})"
        stages += [encrypt, Local(title, partial(_promote, chosen)), install]
    return [*stages, encrypt, Local("forget the former keys", partial(_forget, chosen)),
            *update_scheduled_backups(context)]


def _chosen(site: Site, only: Collection[str]) -> list[str]:
    secrets = {name: keys.secret for name, keys in DATA_KEYS.items()} | {KeyOwner.HEAT.value: heat.KEY_SECRET}
    present = [name for name, secret in secrets.items() if secret in site.secrets]
    asked = only or present or secrets
    if missing := [name for name in asked if name not in present]:
        raise Refused(f"the cluster {site.cluster.name} has no data keys of {missing[0]}",
                      hint="see api: services: in the cluster file")
    return [name for name in present if name in asked]


def _present(site: Site, keys: DataKeys) -> FernetKeys:
    return FernetKeys.from_json(site.secret(keys.secret))


def _former(site: Site, keys: DataKeys) -> FernetKeys:
    """The keys that the rotation replaces. Before its first round, those are the present ones."""
    return FernetKeys.from_json(site.secrets.get(former_of(keys.secret)) or site.secret(keys.secret))


def _rounds_left(site: Site, keys: DataKeys) -> int:
    return _present(site, keys).rotations_to_drop(_former(site, keys).keys)


def _encrypt_again(chosen: Sequence[DataKeys], context: Context) -> Work:
    work = Work()
    for keys in chosen:
        work += data_keys.encrypt_again(context.site, keys)
    return work


async def _promote(chosen: Sequence[DataKeys], context: Context) -> None:
    site, changed = context.site, {}
    for keys in chosen:
        if not _rounds_left(site, keys):
            continue
        await _require_all_on_primary(context, keys)
        present = _present(site, keys)
        rotated = present.rotated(fernet_key(), present.capacity)
        changed[keys.secret] = (SecretKind.FERNET_KEYS, rotated.as_json())
        changed[former_of(keys.secret)] = (SecretKind.FERNET_KEYS, _former(site, keys).as_json())
    context.store.put(changed)


async def _require_all_on_primary(context: Context, keys: DataKeys) -> None:
    """The proof without which no key is dropped. The stage before may have skipped an unreachable node."""
    snapshot = await context.observe([data_keys.probe(context.site, keys)])
    proof = data_keys.all_on_primary(keys).evaluate(snapshot, context.site.controllers[0])
    if proof.truth is not True:
        raise Refused(f"{keys.rows} may still need a former key: {context.mask(proof.because)}",
                      hint="no key that they need was dropped. Run the same command to continue")


async def _forget(chosen: Sequence[DataKeys], context: Context) -> None:
    context.store.put({}, remove=[former_of(each.secret) for each in chosen])
