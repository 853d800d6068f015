"""Rotate the keys of a built-in Ceph: those of its clients, of its daemons, and of the instances.

A client's former key stays in the secret store until its rotation ends, so any run knows where to continue.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from typing import cast

from fournines.blueprint.node_names import name_list
from fournines.cluster.fernet import former_of
from fournines.cluster.rotation import CephKeys
from fournines.cluster.secrets import generate
from fournines.errors import Refused
from fournines.layers.ceph import backup, client_keys, keys, users
from fournines.layers.ceph.topology import Topology
from fournines.layers.ceph.users import ADMIN, BOOTSTRAP_OSD, User
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute import ceph_keys
from fournines.operations.ceph_daemons import HEALTHY_S, Restarts, survey
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from fournines.operations.rotate.ceph_instances import Detour
from fournines.operations.rotate.rotation import update_scheduled_backups
from fournines.operations.series import in_turn
from fournines.operations.settled import pending_changes, require_settled
from fournines.operations.upgrading.ceph_upgrade import why_it_stays

_NAME = "rotate ceph-keys"


def rotate_ceph_keys(only: Collection[str] = ()) -> Operation:
    """Replace all keys, or only those of ``clients``, ``daemons`` or ``instances``."""
    return Operation(" --only ".join((_NAME, *sorted(set(only)))), partial(_stages, only),
                     "Replace these keys?", is_rotation=True)


def parts(site: Site, held: Collection[str], lost: str = "") -> list[tuple[set[str], Operation]]:
    """The rotations for these secrets, in order, each with those that it covers. Node ``lost`` may be off.

    The daemons follow the administrator at once, because the key of either reveals all others."""
    ceph = backup.built_in(site)
    if ceph is None:
        return []
    in_qemu = ceph_keys.users(site.cluster) if "compute" in site.cluster.layers else ()
    clients: list[User] = []
    instances: list[User] = []
    for user in (ADMIN, *users.imported(site.exchange.rbd_clients)):
        if user.secret.name in held:
            (instances if user.name in in_qemu else clients).append(user)
    of_servers = [user for user in clients if user in (ADMIN, BOOTSTRAP_OSD)]
    every = {CephKeys.CLIENTS: (clients, partial(_client_stages, ceph, clients)),
             CephKeys.DAEMONS: (of_servers, partial(_daemon_stages, ceph)),
             CephKeys.INSTANCES: (instances, partial(_instance_stages, ceph, instances, lost))}
    return [({user.secret.name for user in covered}, Operation(f"{_NAME} --only {kind}", stages))
            for kind, (covered, stages) in every.items() if covered]


async def _stages(only: Collection[str], context: Context) -> Sequence[Stage]:
    operations = [operation for _, operation in parts(context.site, context.site.secrets)
                  if not only or operation.name.split()[-1] in only]
    if not operations:
        raise Refused(f"the cluster {context.opened.cluster.name} has no such keys",
                      hint="they belong to a built-in Ceph. Change those of an external one there, replace "
                           "the keyring files, and run fournines apply")
    await context.skip_lost_computes("They get the new keys with the next apply")
    return await in_turn(context, operations)


def _former(user: User) -> str:
    return former_of(user.secret.name)


def _has_begun(context: Context, chosen: Sequence[User]) -> bool:
    return any(context.store.get(_former(user)) for user in chosen)


async def _generate(chosen: Sequence[User], context: Context) -> None:
    values = {}
    for user in chosen:
        need = user.secret
        values[_former(user)] = (need.kind, context.site.secret(need.name))
        values[need.name] = (need.kind, generate(need))
    context.store.put(values)


async def _forget(chosen: Sequence[User], context: Context) -> None:
    context.store.put({}, remove=[_former(user) for user in chosen])


def _install(context: Context, chosen: Sequence[User]) -> Stage:
    context.notice(f"while the keys of {', '.join(user.entity for user in chosen)} are installed, their new "
                   "connections to Ceph fail for some seconds")
    return Apply("install the new keys", every_node=True)


def _end(context: Context, chosen: Sequence[User]) -> list[Stage]:
    return [Local("forget the former keys", partial(_forget, chosen)), *update_scheduled_backups(context)]


async def _client_stages(ceph: Topology, chosen: Sequence[User], context: Context) -> Sequence[Stage]:
    stages: list[Stage] = []
    if not _has_begun(context, chosen):
        await require_settled(context, await pending_changes(context))
        stages.append(Local("generate new keys", partial(_generate, chosen)))
    if own := [each.user for each in ceph.spec.clients if each.user in {user.name for user in chosen}]:
        context.notice(f"afterwards, restart your own clients that log in to Ceph as {name_list(own)}")
    if ADMIN in chosen:
        stages.append(Steps("replace the administrator's key", lambda now: client_keys.switch_administrator(
            now.site, ceph, now.store.get(_former(ADMIN)) or "")))
    return [*stages, _install(context, chosen), *_end(context, chosen)]


async def _instance_stages(ceph: Topology, chosen: Sequence[User], lost: str,
                           context: Context) -> Sequence[Stage]:
    if unknown := [node for node in context.skipped if node != lost and node not in context.repairs.computes]:
        raise Refused(f"instances on {name_list(unknown)} may be running, and would lose their disks",
                      hint="bring those computes back, or remove them from the cluster")
    detour = Detour(ceph, chosen, context.remembered)
    stages: list[Stage] = []
    if not _has_begun(context, chosen):
        await require_settled(context, await pending_changes(context))
        stages += [*await detour.leave(context), Local("generate new keys", partial(_generate, chosen))]
    return [*stages, _install(context, chosen), *detour.come_back(), *_end(context, chosen)]


async def _daemon_stages(ceph: Topology, context: Context) -> Sequence[Stage]:
    remembered, restarts = context.remembered, Restarts(ceph, context.remembered)

    def of_first_run(labels: Sequence[str]) -> Sequence[str]:
        return cast("list[str]", remembered.setdefault("former keys", list(labels)))

    if Restarts.KEY not in remembered:
        await require_settled(context, await pending_changes(context))
        running = await survey(context, ceph)
        if reason := why_it_stays(running.trees):
            context.notice(f"Ceph's daemons keep their keys, because they keep their release: {reason}")
            return []
        if running.cluster.service_cipher != keys.STRONG:
            raise Refused("any client of this Ceph can forge tickets, so new keys would protect nothing",
                          hint="run fournines upgrade first")
    return [Local("begin with Ceph's daemons", restarts.begin),
            Steps("replace the keys that create daemons", client_keys.renew_built_in(ceph)),
            restarts.hold_data(), *restarts.replace_keys("keys", of_first_run),
            replace(restarts.release_data(), healthy_within_s=HEALTHY_S)]
