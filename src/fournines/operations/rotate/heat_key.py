"""Rotate Heat's ``auth_encryption_key``, which encrypts trusts, resources' secrets and hidden parameters.

The secret store tells how far a rotation is. With ``NEXT``, nothing uses the new key yet. With ``FORMER``,
the new key is Heat's, rows may have either, and ``apply`` is refused. With neither, an apply does the rest.
"""

from __future__ import annotations

from collections.abc import Sequence

from fournines.blueprint.operation import Work
from fournines.cluster.needs import SecretKind, SecretNeed
from fournines.cluster.secrets import generate
from fournines.errors import Refused
from fournines.layers.openstack.services.heat import KEY_SECRET, encryption
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from fournines.operations.rotate.rotation import update_scheduled_backups
from fournines.operations.rotate.spare_heat_keys import FORMER, NEXT, others
from fournines.operations.settled import is_generated


def rotate_heat_key() -> Operation:
    """Stop Heat, encrypt its rows with a new key, and start it with that."""
    return Operation("rotate data-keys --only heat", _stages)


async def _stages(context: Context) -> Sequence[Stage]:
    await context.skip_lost_computes("They do not use this key")
    store, start = context.store, Apply("start Heat with the new key")
    stages: list[Stage] = []
    if store.get(FORMER) is None:
        if store.get(NEXT) is None:
            if await is_generated(context, (KEY_SECRET,)):
                return [start]
            stages.append(Local("generate a new key", _generate))
        # A backup that a node takes after the transaction must have the new key.
        stages += [*update_scheduled_backups(context),
                   Local("check the rows, and promote the new key", _promote)]
    context.notice("Heat stops on all controllers. Stacks that are in progress fail, and signals are lost")
    return [*stages, Steps("stop Heat, and encrypt its rows with the new key", _work),
            Local("forget the former key", _forget), start]


def _work(context: Context) -> Work:
    return encryption.encrypt_again(context.site, others(context.store.contents.held).values())


async def _generate(context: Context) -> None:
    context.store.put({NEXT: (SecretKind.PASSWORD, generate(SecretNeed(NEXT, SecretKind.PASSWORD)))})


async def _promote(context: Context) -> None:
    """A failure of the script must show while Heat still runs."""
    site, held = context.site, context.store.contents.held
    snapshot = await context.observe([encryption.probe(site, others(held).values())])
    found = snapshot.value(site.controllers[0], encryption.VALUES)
    if not isinstance(found, encryption.Values):
        raise Refused(f"Heat's rows cannot be read: {context.mask(str(found))}",
                      hint="Heat keeps running with its key. Fix the cause, and run the same command again")
    if found.unreadable:
        context.notice(f"no key decrypts {found.unreadable} of Heat's values, which stay as they are. The "
                       f"first are in these rows: {found.named}")
    context.store.put({KEY_SECRET: held[NEXT], FORMER: held[KEY_SECRET]}, remove=[NEXT])


async def _forget(context: Context) -> None:
    snapshot = await context.observe(_work(context).probes)
    proof = encryption.is_done(context.site).evaluate(snapshot, context.site.controllers[0])
    if proof.truth is not True:
        raise Refused(f"Heat's rows may still need a former key: {context.mask(proof.because)}",
                      hint="no key was dropped. Run the same command to continue")
    context.store.put({}, remove=others(context.store.contents.held))
