"""Rotate the services' passwords, or Corosync's key.

Each stage changes the secret store in one write and then applies it. Every state of the store is a complete
blueprint, so an ordinary apply is safe at any point, and a second run continues from the store.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Mapping, Sequence
from functools import partial

from fournines.api.operations.operation import Apply, Context, Local, Operation, Stage
from fournines.api.operations.settled import pending_changes, require_settled
from fournines.api.rotation import has_real_hosts
from fournines.cluster import rotation
from fournines.cluster.needs import SecretKind, SecretNeed
from fournines.cluster.rotation import Accounts
from fournines.cluster.secrets import generate
from fournines.engine.compile import compile
from fournines.errors import Refused
from fournines.layers import LAYERS
from fournines.layers.api.services import chosen
from fournines.layers.database import DRILL
from fournines.layers.layer import Site
from fournines.layers.membership.fencing import KEY_SECRET


def rotate_passwords(only: Collection[Accounts] = (), *, on_lab: bool = False) -> Operation:
    """Move every service to new accounts, or only to those of the kinds in ``only``."""
    kinds = [kind for kind in Accounts if kind in only or not only]
    return Operation("rotate passwords", partial(_password_stages, kinds, bool(only), on_lab))


def rotate_corosync_key() -> Operation:
    """Replace Corosync's key on the running members."""
    return Operation("rotate corosync", _corosync_stages)


def service_accounts(site: Site) -> dict[Accounts, dict[str, str]]:
    """The accounts that can be rotated: by kind, the plain user name for each password's name."""
    services = chosen(site.cluster) if "api" in site.cluster.layers else ()
    brokers = site.exchange.broker_accounts if "messaging" in site.cluster.layers else ()
    return {
        Accounts.DATABASE: {each.secret: each.user for each in site.exchange.sql_accounts if each != DRILL},
        Accounts.BROKER: {each.secret: each.user for each in brokers},
        Accounts.KEYSTONE: {each.identity_secret: each.user for each in services
                            if each.identity_secret and not each.keeps_user},
    }


async def _password_stages(kinds: Sequence[Accounts], is_choice: bool, on_lab: bool,
                           context: Context) -> Sequence[Stage]:
    opened = context.opened
    if on_lab and has_real_hosts(opened):
        raise Refused("this lab shares its secret store with real hosts, which would miss the rotation",
                      hint="add --via ssh to rotate on them, or try it with a copy of the cluster file in "
                           "another directory")
    site = context.site
    state, every = site.rotation, service_accounts(site)
    asked = {secret for kind in kinds for secret in every[kind]}
    await context.skip_lost_computes("They get the new passwords with the next apply. Until then Nova cannot "
                                     "reach them, and their instances stay as they are")
    if state.stage is None:
        if empty := [kind for kind in kinds if not every[kind] and (is_choice or not asked)]:
            raise Refused(f"no service of the cluster {opened.cluster.name} has a {empty[0]} account",
                          hint="see api: services: in the cluster file")
        await require_settled(context, await pending_changes(context))
    elif is_choice and not asked <= state.other.keys():
        raise Refused("an unfinished rotation covers other accounts",
                      hint="finish it first: run fournines rotate passwords without --only")
    else:
        asked = set(state.other)
    _describe(context, every, asked)
    stages: list[Stage] = []
    if state.stage is None:
        stages.append(Local("generate the new passwords", partial(_begin, asked)))
    if state.stage in (None, rotation.Stage.CREATE):
        stages += [Apply("create the new accounts beside the old ones", every_node=True),
                   Local("record that the new accounts exist", _advance)]
    if state.stage is not rotation.Stage.RETIRE:
        stages += [Apply(f"switch to the new accounts{_restarts(context, asked)}", every_node=True),
                   Local("record that no service uses the old accounts", _advance)]
    stages += [Apply("remove the old accounts"), Local("forget the old passwords", _advance)]
    if "backup" in opened.cluster.layers:
        stages.append(Apply("give scheduled backups the new secret store"))
    return stages


def _describe(context: Context, every: Mapping[Accounts, Mapping[str, str]], asked: Collection[str]) -> None:
    """Tell the operator the old and new user names."""
    state, result = context.site.rotation, {}
    switched = state.stage in (rotation.Stage.SWITCH, rotation.Stage.RETIRE)
    old, new = (state.other_user, state.user) if switched else (state.user, state.other_user)
    for kind, users in every.items():
        if moves := {old(user, name): new(user, name) for name, user in users.items() if name in asked}:
            result[kind.value] = moves
            context.notice(f"{kind} users: {', '.join(f'{a} -> {b}' for a, b in moves.items())}")
    context.result["users"] = result
    if context.site.exchange.service_resources:
        context.notice("services that Pacemaker runs refuse requests while they restart")


def _restarts(context: Context, names: Collection[str]) -> str:
    """The end of a stage's title: the units whose files have one of these passwords."""
    site = context.site
    other = compile(site.cluster, site.timers, {**site.secrets, **dict.fromkeys(names, "other")}, LAYERS)
    units = dict.fromkeys(other.step(step).unit.removesuffix(".service")
                          for step, stamps in context.blueprint.stamps.items()
                          if stamps != other.stamps[step])
    return f", restarting {', '.join(units)} on one node at a time" if units else ""


async def _begin(names: Collection[str], context: Context) -> None:
    passwords = {name: generate(SecretNeed(name, SecretKind.PASSWORD)) for name in sorted(names)}
    _store(context, context.site.rotation.begun(passwords), {})


async def _advance(context: Context) -> None:
    """A service that was removed from the cluster file meanwhile still has its password in the store."""
    state = context.site.rotation
    _store(context, *state.advanced({name: context.store.get(name) or "" for name in state.other}))


def _store(context: Context, state: rotation.Rotation, passwords: Mapping[str, str]) -> None:
    context.store.put({rotation.SECRET: (SecretKind.ROTATION, state.as_json()),
                       **{name: (SecretKind.PASSWORD, value) for name, value in passwords.items()}})


async def _corosync_stages(context: Context) -> Sequence[Stage]:
    cluster = context.opened.cluster
    if "membership" not in cluster.layers:
        raise Refused(f"the cluster {cluster.name} does not run Corosync",
                      hint="only clusters with the layer membership have its key")
    install = Apply("write the key on every member, and reload Corosync")
    digest = hashlib.sha256(context.site.secret(KEY_SECRET).encode()).hexdigest()
    await context.skip_lost_computes("They do not use this key")
    pending = await pending_changes(context)
    if context.remember("old key", digest) != digest and pending.exit_code:
        return [install]
    await require_settled(context, pending)
    context.remembered["old key"] = digest
    return [Local("generate a new key", _new_corosync_key), install]


async def _new_corosync_key(context: Context) -> None:
    need = SecretNeed(KEY_SECRET, SecretKind.COROSYNC_KEY)
    context.store.put({need.name: (need.kind, generate(need))})
