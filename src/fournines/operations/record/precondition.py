"""What a run must have before it changes a cluster: the lock, and a secret store that is up to date."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from contextlib import AbstractAsyncContextManager
from typing import TYPE_CHECKING

from fournines.cluster import rotation
from fournines.cluster.needs import SecretKind
from fournines.engine.lock import this_run
from fournines.errors import Refused
from fournines.operations.connection import Location
from fournines.operations.record import applied
from fournines.transport.lock import cluster_lock

if TYPE_CHECKING:

    from fournines.cluster.secrets import Contents, SecretStore
    from fournines.operations.context import Notify, Opened
    from fournines.transport.node import Node

_IF_SHARED = ". If this store is that of real hosts, build the lab again instead"


def locked(opened: Opened, nodes: Mapping[str, Node], what: str) -> AbstractAsyncContextManager[None]:
    """Hold the lock on the controllers. Other runs see ``what`` in their error message."""
    return cluster_lock(applied.controllers(opened, nodes).values(), this_run(what))


async def refuse_outdated_store(opened: Opened, store: SecretStore, nodes: Mapping[str, Node],
                                location: Location, on_notice: Notify) -> None:
    """Raises ``Refused``. A store of another deployment is left to the plan, which checks every node."""
    copies = await applied.read(applied.controllers(opened, nodes), store.identity)
    pull = shlex.join(("fournines", "pull", str(opened.file), *location.arguments))
    if (record := copies.newest(store.contents)) is None:
        if copies.newest():
            on_notice(f"the controllers were deployed with another secret store. To fetch it: {pull}")
    elif problem := objection(store.contents, record.secrets,
                              owns_store=location.owns_store and not opened.cluster.is_standby):
        shared = "" if location.owns_store else _IF_SHARED
        raise Refused(f"the secret store {opened.secrets_file} {problem}\n"
                      f"the cluster's store was recorded by {record.by} at {record.at}",
                      hint=f"nothing was changed. Run {pull}, which keeps a copy of yours{shared}")


def objection(ours: Contents, theirs: Contents, *, owns_store: bool) -> str:
    """Why a store must not be applied to a cluster that has ``theirs``, or an empty string."""
    serials = f"(serial {ours.serial}, and the cluster has {theirs.serial})"
    if theirs.follows(ours) and ours.serial < theirs.serial:
        return f"is outdated {serials}"
    changed = {name: ours.held.get(name) for name, entry in theirs.held.items()
               if ours.held.get(name) != entry}
    if changed and not ours.follows(theirs):
        return f"has diverged from the cluster's {serials}"
    # Passwords change only in stages, and each stage is recorded. A lab follows its real hosts in one step.
    _, state = theirs.held.get(rotation.SECRET, (None, None))
    prepared = rotation.Rotation.from_json(state).other
    if owns_store and any(entry and entry[0] is SecretKind.PASSWORD and entry[1] != prepared.get(name)
                          for name, entry in changed.items()):
        return f"has passwords of a rotation that this cluster has not had, as after a restore {serials}"
    return ""
