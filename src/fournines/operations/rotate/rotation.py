"""Rotate passwords, shared keys, the Erlang cookie, Corosync's key, the Fernet keys or the certificates.

Each stage changes the secret store in one write and then applies it. Every state of the store is a complete
blueprint, so an ordinary apply is safe at any point, and a second run continues from the store.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import partial
from itertools import chain

from fournines.cluster import rotation
from fournines.cluster.fernet import former_of
from fournines.cluster.needs import TLS_AUTHORITY, SecretKind, SecretNeed
from fournines.cluster.rotation import Accounts, FixedAccounts
from fournines.cluster.secrets import generate
from fournines.cluster.tls import authority
from fournines.engine.compile import compile
from fournines.errors import Refused
from fournines.layers import LAYERS
from fournines.layers.backup import copies
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site
from fournines.layers.host import expiry
from fournines.layers.linuxbridge import artifacts as linuxbridge
from fournines.layers.mariadb import DRILL, sst_password
from fournines.layers.mariadb.artifacts import SST_SECRET
from fournines.layers.nova_compute import migration
from fournines.layers.openstack.services import aodh, heat, horizon
from fournines.layers.openstack.services.ceilometer import agents as ceilometer_agents
from fournines.layers.openstack.services.keystone import FERNET_SECRET, openid
from fournines.layers.openstack.services.keystone.records import DRILL_SECRET, rotated_users
from fournines.layers.openstack.settings import TOKEN_CACHE_SECRET
from fournines.layers.pacemaker import arbitrator
from fournines.layers.pacemaker.fencing import KEY_SECRET
from fournines.layers.pacemaker_remote.artifacts import KEY_SECRET as REMOTE_KEY_SECRET
from fournines.layers.rabbitmq import cookie
from fournines.layers.rabbitmq.accounts import DRILL_ACCOUNT
from fournines.layers.rabbitmq.artifacts import COOKIE_SECRET
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from fournines.operations.rotate import certificates
from fournines.operations.rotate.fernet_state import (
    promote_staged_key,
    require_applied,
    too_early_s,
)
from fournines.operations.series import in_turn
from fournines.operations.settled import is_generated, pending_changes, require_settled

FIXED_ACCOUNTS: Mapping[str, tuple[str, ...]] = {
    FixedAccounts.DRILLS: (DRILL_SECRET, DRILL.secret, DRILL_ACCOUNT.secret),
    FixedAccounts.GALERA: (SST_SECRET,),
    FixedAccounts.HEAT: (heat.IDENTITY_SECRET, heat.STACK_DOMAIN.secret),
    FixedAccounts.TELEMETRY: (aodh.IDENTITY_SECRET, ceilometer_agents.SERVICE.identity_secret)}
"""The passwords of the users that keep their names, most of them because records refer to them."""
_MEANWHILE: Mapping[str, str] = {
    FixedAccounts.DRILLS: "a drill that is running fails",
    FixedAccounts.GALERA: "MariaDB restarts on one node at a time",
    FixedAccounts.HEAT: "until Heat has restarted, it refuses requests, and stacks that are in progress fail",
    FixedAccounts.TELEMETRY: "until Aodh and Ceilometer have restarted, alarms wait and samples are lost"}
SHARED_KEYS = {backends.METADATA_SECRET: "instances get no metadata", migration.SECRET: "migrations fail",
               linuxbridge.METADATA_SECRET: "the metadata agent's requests are refused",
               copies.SECRET: "backups are not copied", TOKEN_CACHE_SECRET: "more tokens go to Keystone",
               horizon.KEY_SECRET: "the dashboard's sessions end",
               openid.COOKIE_SECRET: "logins through OpenID Connect fail",
               REMOTE_KEY_SECRET: "Pacemaker fences a compute to which it must connect again"}
"""The keys that no stored data depend on, each with what happens while nodes have different ones."""
_FORMER_COOKIE = former_of(COOKIE_SECRET)   # only during a rotation


def rotate_passwords(only: Collection[Accounts] = ()) -> Operation:
    """Move every service to new accounts, or only to those of the kinds in ``only``."""
    async def stages(context: Context) -> Sequence[Stage]:
        return await _password_stages(_passwords_of_kinds(context.site, only), context)

    return Operation("rotate passwords", stages, is_rotation=True)


def rotate_passwords_of(names: Collection[str]) -> Operation:
    """Move only the accounts with these passwords, so that the other services need no restart."""
    return Operation("rotate passwords", partial(_password_stages, names))


def rotate_accounts(only: Collection[str] = ()) -> Operation:
    """Change the passwords of ``FIXED_ACCOUNTS``, or only of those in ``only``. The users keep their IDs."""
    name = " --only ".join(("rotate accounts", *sorted(set(only))))
    return Operation(name, partial(_account_stages, only),
                     "Change these passwords? The old ones stop working before their services restart",
                     is_rotation=True)


def rotate_shared_keys(only: Collection[str] = SHARED_KEYS) -> Operation:
    """Replace those of ``SHARED_KEYS`` that the cluster has and that are in ``only``."""
    return Operation("rotate shared-keys", partial(_shared_key_stages, only), "Replace these keys?",
                     is_rotation=True)


def rotate_cookie() -> Operation:
    """Replace the brokers' Erlang cookie."""
    return Operation("rotate cookie", _cookie_stages, is_rotation=True)


def revoke_tokens() -> Operation:
    """Rotate the Fernet keys three times, after which none of today's is left."""
    return Operation("rotate fernet", _revocation_stages)


def rotate_corosync_key() -> Operation:
    """Replace Corosync's key on the running members, and then the arbitrator's certificates."""
    return Operation("rotate corosync", _corosync_stages)


def rotate_authkey() -> Operation:
    """Replace only Corosync's key."""
    return Operation("rotate corosync", _authkey_stages)


def rotate_arbitrator() -> Operation:
    """Replace the certificates of an arbitrator that is a node, those of its members, and their CA."""
    return Operation("rotate the arbitrator's certificates", _arbitrator_stages)


def rotate_fernet_keys(*, install: bool = False) -> Operation:
    """Promote the staged key in the secret store. Without ``install``, the next apply installs the keys."""
    return Operation("rotate fernet", partial(_fernet_stages, install),
                     "Rotate the keys, and install them?" if install else "")


def renew_certificates(*, install: bool = False) -> Operation:
    """Issue the certificates again in the secret store. Without ``install``, the next apply installs them.

    With it, a cluster whose certificates have expired is repaired."""
    return Operation("rotate certificates", partial(_certificate_stages, install),
                     "Issue the certificates, and install them?" if install else "")


def service_accounts(site: Site) -> dict[Accounts, dict[str, str]]:
    """The accounts that can be rotated: by kind, the plain user name for each password's name."""
    brokers = site.exchange.broker_accounts if "messaging" in site.cluster.layers else ()
    return {
        Accounts.DATABASE: {each.secret: each.user for each in site.exchange.sql_accounts if each != DRILL},
        Accounts.BROKER: {each.secret: each.user for each in brokers},
        Accounts.KEYSTONE: rotated_users(site) if "api" in site.cluster.layers else {},
    }


def update_scheduled_backups(context: Context) -> list[Stage]:
    """The last stage of an operation that changes the secret store, if the nodes keep a copy of it."""
    is_scheduled = "backup" in context.opened.cluster.layers
    return [Apply("give scheduled backups the new secret store")] if is_scheduled else []


def _passwords_of_kinds(site: Site, kinds: Collection[Accounts]) -> set[str] | None:
    """None stands for no choice."""
    every, names = service_accounts(site), set[str]()
    for kind in kinds:
        if not every[kind]:
            raise _no_account(site, kind)
        names.update(every[kind])
    return names or None


def _no_account(site: Site, kind: Accounts) -> Refused:
    return Refused(f"no service of the cluster {site.cluster.name} has a {kind} account",
                   hint="see api: services: in the cluster file")


async def _password_stages(chosen: Collection[str] | None, context: Context) -> Sequence[Stage]:
    """Without ``chosen`` passwords, those of an unfinished rotation, or else all."""
    site = context.site
    state, every = site.rotation, service_accounts(site)
    asked = set(chain(*every.values()))
    if chosen is not None:
        asked.intersection_update(chosen)
    await context.skip_lost_computes("They get the new passwords with the next apply. Until then Nova cannot "
                                     "reach them, and their instances stay as they are")
    if state.stage is None:
        if not asked:
            raise _no_account(site, Accounts.DATABASE)
        await require_settled(context, await pending_changes(context))
    elif chosen is not None and not asked <= state.other.keys():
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
    return [*stages, *update_scheduled_backups(context)]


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


def fixed_accounts(site: Site) -> dict[str, list[str]]:
    """Those of ``FIXED_ACCOUNTS`` that the cluster has. On Zed, Ceilometer's user alternates."""
    has = site.secrets.keys() - service_accounts(site)[Accounts.KEYSTONE].keys()
    return {kind: found for kind, names in FIXED_ACCOUNTS.items()
            if (found := [name for name in names if name in has])}


async def _account_stages(only: Collection[str], context: Context) -> Sequence[Stage]:
    present = fixed_accounts(context.site)
    kinds = sorted(set(only or present or FIXED_ACCOUNTS))
    if missing := [kind for kind in kinds if kind not in present]:
        raise Refused(f"the cluster {context.opened.cluster.name} has no account of {missing[0]}",
                      hint="see api: services: in the cluster file")
    await context.skip_lost_computes("They get the new passwords with the next apply")
    for kind in kinds:
        context.notice(_MEANWHILE[kind])
    names = [name for kind in kinds for name in present[kind]]
    *stages, install = await _in_place(context, names, f"new passwords for {', '.join(kinds)}")
    if SST_SECRET in names:
        stages.append(Steps("give the running Galera members the new password",
                            lambda now: sst_password.switch(now.site)))
    return [*stages, install]


async def _shared_key_stages(only: Collection[str], context: Context) -> Sequence[Stage]:
    names = [name for name in SHARED_KEYS if name in only and name in context.site.secrets]
    if not names:
        raise Refused(f"the cluster {context.opened.cluster.name} has no such keys",
                      hint="they belong to the layers api, compute, network and backup")
    await context.skip_lost_computes("They get the new keys with the next apply")
    context.notice(f"until every node has the new keys, {'; '.join(SHARED_KEYS[name] for name in names)}")
    return await _in_place(context, names, "new keys")


async def _in_place(context: Context, names: Sequence[str], what: str) -> Sequence[Stage]:
    install = Apply(f"install the {what}{_restarts(context, names)}")
    if await is_generated(context, names):
        return [install]
    return [Local(f"generate {what}", partial(_replace, names)), install]


async def _cookie_stages(context: Context) -> Sequence[Stage]:
    """The brokers must have the cookie before an apply writes it, so the store keeps the former one."""
    def former(context: Context) -> str:
        return context.store.get(_FORMER_COOKIE) or context.site.secret(COOKIE_SECRET)

    async def begin(context: Context) -> None:
        new = generate(SecretNeed(COOKIE_SECRET, SecretKind.ERLANG_COOKIE))
        context.store.put({_FORMER_COOKIE: (SecretKind.ERLANG_COOKIE, former(context)),
                           COOKIE_SECRET: (SecretKind.ERLANG_COOKIE, new)})

    async def forget(context: Context) -> None:
        context.store.put({}, remove=[_FORMER_COOKIE])

    cluster = context.opened.cluster
    if COOKIE_SECRET not in context.site.secrets:
        raise Refused(f"the cluster {cluster.name} does not run RabbitMQ",
                      hint="only clusters with the layer messaging have its cookie")
    await context.skip_lost_computes("They do not use this cookie")
    stages: list[Stage] = []
    if former(context) == context.site.secret(COOKIE_SECRET):
        await require_settled(context, await pending_changes(context))
        stages.append(Local("generate a new cookie", begin))
    return [*stages,
            Steps("give it to the running brokers", lambda now: cookie.switch(now.site, former(now))),
            Apply("restart the brokers one at a time, which ends connections that began with the old one"),
            Local("forget the old cookie", forget), *update_scheduled_backups(context)]


async def _corosync_stages(context: Context) -> Sequence[Stage]:
    """In turn, so that the members have the arbitrator's vote while they switch their key."""
    if arbitrator.OWN_SECRET in context.site.secrets:
        return await in_turn(context, (rotate_authkey(), rotate_arbitrator()))
    return await _authkey_stages(context)


async def _authkey_stages(context: Context) -> Sequence[Stage]:
    cluster = context.opened.cluster
    if "membership" not in cluster.layers:
        raise Refused(f"the cluster {cluster.name} does not run Corosync",
                      hint="only clusters with the layer membership have its key")
    await context.skip_lost_computes("They do not use this key")
    install = Apply("write the key on every member, and reload Corosync")
    if await is_generated(context, (KEY_SECRET,)):
        return [install]
    return [Local("generate a new key", partial(_replace, (KEY_SECRET,))), install]


async def _arbitrator_stages(context: Context) -> Sequence[Stage]:
    """The apply's steps prove that nobody needs the vote, and its final check that the vote is back."""
    await context.skip_lost_computes("They do not use these certificates")
    context.notice("until both sides have their new certificates, the arbitrator does not vote, and no "
                   "member may fail")
    names = (arbitrator.OWN_SECRET,)
    install = Apply("import them on the arbitrator and the members, and wait for the vote")
    if await is_generated(context, names):
        return [install]
    return [Local("generate new certificates", partial(_replace, names)), install]


async def _replace(names: Collection[str], context: Context) -> None:
    """Generate new values for these secrets of the cluster, in one write."""
    needs = [need for need in context.site.exchange.secrets if need.name in names]
    context.store.put({need.name: (need.kind, generate(need)) for need in needs})


async def _fernet_stages(install: bool, context: Context) -> Sequence[Stage]:
    opened = context.opened
    if FERNET_SECRET not in context.site.secrets:
        raise Refused(f"the cluster {opened.cluster.name} has no Fernet keys",
                      hint="they belong to keystone: list it under api: services:")
    last = [Apply("install the keys")] if install else []
    if install:
        await context.skip_lost_computes("They do not use these keys")
        if await is_generated(context, (FERNET_SECRET,)):
            return last
    require_applied(opened, context.store)
    if left_s := too_early_s(opened, context.store):
        context.notice(f"this rotation drops a key that tokens may need for another {left_s / 3600:.1f} h "
                       "(Keystone's expiration plus allow_expired_window). Apply it sooner only to revoke "
                       "them")

    async def promote(context: Context) -> None:
        promote_staged_key(opened, context.store, context.location)
        if not install:
            context.notice(f"rotated; to install the keys on the nodes: fournines apply {opened.file}")

    return [Local("promote the staged key in the secret store, and stage a new one", promote), *last]


async def _revocation_stages(context: Context) -> Sequence[Stage]:
    async def promote(context: Context) -> None:
        promote_staged_key(context.opened, context.store, context.location)

    context.notice("all tokens are revoked, so users log in again, and long operations such as backups fail")
    again = (Local("promote the staged key again", promote), Apply("install the keys"))
    return [*await _fernet_stages(True, context), *again, *again]


async def _certificate_stages(install: bool, context: Context) -> Sequence[Stage]:
    opened, cluster = context.opened, context.opened.cluster
    certificates.require_tls(context)
    if (ca := context.store.get(TLS_AUTHORITY)) and authority.has_expired(ca):
        raise Refused("the CA has expired", hint=f"run {expiry.REPLACE}")
    for name, own in cluster.tls.own.items():
        context.notice(f"the {name} certificate is your own; to renew it, replace {own.certificate} and "
                       f"{own.key}")
    needs = [need for need in tls.needs(cluster) if need.kind is SecretKind.TLS_CERTIFICATE]
    last = [Apply("install the certificates")] if install else []
    if install:
        await context.skip_lost_computes("They get their certificates with the next apply")
        if expired := await certificates.expired(context):
            return certificates.repair(context, expired)
        if await is_generated(context, [need.name for need in needs]):
            return last

    async def issue(context: Context) -> None:
        opened.secrets(context.store)   # creates the CA, if nothing has been applied yet
        context.result["certificates"] = context.store.renew_certificates(needs)
        if not install:
            context.notice(f"to install them on the nodes: fournines apply {opened.file}")

    return [Local(f"issue {len(needs)} certificates in the secret store", issue), *last]
