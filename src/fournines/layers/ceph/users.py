"""The cephx users: their secrets, capabilities and keyrings."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from fournines.blueprint.contribution import RbdClient, SecretKind, SecretNeed
from fournines.cluster.specs import BACKUP_USER
from fournines.layers.ceph.spec import ExternalCeph
from fournines.on_node.ceph.site_record import USER as STANDBY_USER


@dataclass(frozen=True, slots=True)
class User:
    """A cephx entity."""

    entity: str
    """Such as ``client.glance``."""
    caps: Mapping[str, str]
    """Its capabilities, by daemon type."""

    @property
    def name(self) -> str:
        """A client's name without ``client.``."""
        return self.entity.removeprefix("client.")

    @property
    def secret(self) -> SecretNeed:
        """Its key in the secret store."""
        return SecretNeed(f"ceph.{self.entity}", SecretKind.CEPH_KEY)

    def keyring(self, secrets: Mapping[str, str], *, with_caps: bool = False) -> str:
        """Its section of a keyring file."""
        caps = [f'\tcaps {kind} = "{cap}"\n' for kind, cap in self.caps.items()] if with_caps else []
        return f"[{self.entity}]\n\tkey = {secrets[self.secret.name]}\n" + "".join(caps)

    def digest(self, secrets: Mapping[str, str]) -> str:
        """What ``ceph_query.py`` reports if the cluster has this key and these capabilities."""
        known = json.dumps([secrets[self.secret.name], dict(self.caps)], sort_keys=True)
        return f"{self.entity} {hashlib.sha256(known.encode()).hexdigest()[:8]}"


ADMIN = User("client.admin", dict.fromkeys(("mds", "mgr", "mon", "osd"), "allow *"))
BOOTSTRAP_OSD = User("client.bootstrap-osd", {"mon": "allow profile bootstrap-osd"})
READER = User("client.fournines", {"mgr": "allow r", "mon": "allow r"})
"""Lets storage nodes run ``ok-to-stop`` without the admin key."""
# Monitors infer this from a user's OSD capabilities, but not for a request that was forwarded again after an
# election. Without it, an image upload or a snapshot then fails with "permission error".
_SNAPSHOTS = "allow command 'osd pool op unmanaged-snap'"


def rbd_users(clients: Iterable[RbdClient]) -> dict[str, User]:
    """One user for each name, with the pools of all requests for it."""
    profiles: dict[str, dict[str, str]] = {}
    for client in clients:
        by_pool = profiles.setdefault(client.user, {})
        by_pool |= dict.fromkeys(client.pools, "rbd")
        for pool in client.read_only_pools:
            by_pool.setdefault(pool, "rbd-read-only")
    users = {}
    for name, by_pool in profiles.items():
        written = sorted(pool for pool, profile in by_pool.items() if profile == "rbd")
        caps = {"mon": "profile rbd" + "".join(f", {_SNAPSHOTS} with poolname={pool}" for pool in written),
                "osd": ", ".join(f"profile {profile} pool={pool}"
                                 for pool, profile in sorted(by_pool.items())),
                "mgr": ", ".join(f"profile rbd pool={pool}" for pool in written)}
        if name == STANDBY_USER:   # upstream's capabilities for rbd-mirror, which also fit its peer
            caps = {"mon": f"profile rbd-mirror, {_SNAPSHOTS}", "osd": "profile rbd", "mgr": "profile rbd"}
        users[name] = User(f"client.{name}", {kind: cap for kind, cap in caps.items() if cap})
    return users


def former(clients: Iterable[RbdClient]) -> tuple[User, ...]:
    """The RBD users of a cluster that an earlier version deployed. They work, so ``verify`` accepts them."""
    return tuple(User(user.entity, {**user.caps, "mon": "profile rbd"})
                 for user in rbd_users(clients).values())


def without_backup_user(clients: Iterable[RbdClient],
                        in_file: Collection[RbdClient]) -> tuple[RbdClient, ...]:
    """The requests of earlier versions, in which the user cinder also wrote the backups. Those of the
    cluster file have not changed."""
    return tuple(replace(client, user="cinder") if client.user == BACKUP_USER and client not in in_file
                 else client for client in clients)


def imported(clients: Iterable[RbdClient]) -> tuple[User, ...]:
    """The users that are added once the monitors have a quorum."""
    return (BOOTSTRAP_OSD, READER, *rbd_users(clients).values())


def pools(clients: Iterable[RbdClient]) -> tuple[str, ...]:
    """Every pool that a client uses."""
    return tuple(sorted({pool for client in clients for pool in (*client.pools, *client.read_only_pools)}))


def external_config(external: ExternalCeph) -> SecretNeed:
    """An external cluster's ceph.conf. It counts as a secret because it may hold keys."""
    return SecretNeed("ceph.external.conf", SecretKind.GIVEN, file=external.config, must_contain="[global]")


def external_keyring(external: ExternalCeph, client: RbdClient) -> SecretNeed:
    """The keyring of a user of an external cluster."""
    path = PurePosixPath(external.keyrings) / PurePosixPath(client.keyring).name
    return SecretNeed(f"ceph.external.client.{client.user}", SecretKind.GIVEN, file=str(path),
                      must_contain=f"[client.{client.user}]")
