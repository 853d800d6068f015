"""The stages that carry running instances through a change of their Ceph keys.

Ceph has one key for each user, and QEMU hangs once it must log in again with a former one. So the instances
migrate to interim users, the keys change, and they migrate back. No record of Nova or Cinder changes.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TypeAlias, cast

from fournines.blueprint import replies
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import COMPUTE
from fournines.errors import Refused
from fournines.layers.ceph import client_keys
from fournines.layers.ceph.topology import Topology
from fournines.layers.ceph.users import User
from fournines.layers.common import backends
from fournines.layers.nova_compute import ceph_keys
from fournines.layers.nova_compute.restore import domains
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.layers.openstack.services.nova import instances
from fournines.operations.operation import Context, Local, Stage, Steps

Choice: TypeAlias = Callable[[Context, Domain], bool]

_DOMAINS, _LATE = "compute.domains", "late instances"
_ROUNDS = 3   # a migration may fail, and tenants start instances meanwhile
_NAMED = 10


def interim(user: User) -> User:
    """It has the same capabilities."""
    return replace(user, entity=f"{user.entity}-interim")


def _process(domain: Domain) -> str:
    return f"{domain.uuid} {domain.host} {domain.run}"


def _parse(reply: JsonValue) -> tuple[Domain, ...]:
    with replies.or_unreadable("not a list of domains"):
        return domains.parse("", replies.stdout(reply))


@dataclass
class Detour:
    """For the users in ``own``. Each stage asks the computes, so any run continues an interrupted one."""

    ceph: Topology
    own: Sequence[User]
    remembered: dict[str, object]
    _found: Sequence[Domain] = field(default_factory=list)

    @property
    def interim(self) -> list[User]:
        """The users that exist only during the rotation."""
        return [interim(user) for user in self.own]

    async def leave(self, context: Context) -> list[Stage]:
        """The stages before the keys change."""
        await self._survey(context)
        check = Work((Step("compute: check the instances", On.FIRST,
                           dict.fromkeys(context.site.controllers, ()), "those on Ceph migrate twice"),))
        for node, ids in self._by_compute(context, self._runs_with_own).items():
            check += instances.can_move(context.site, node, ids)
        return [Steps("check that the instances can migrate live", check),
                Local("generate keys for interim users", self._generate),
                Steps("create the interim users", self._create),
                *self._rounds("to the interim users", self._runs_with_own, _ROUNDS),
                Local("check that no instance has the former keys",
                      partial(self._require_none, self._runs_with_own, "still have the former keys"))]

    def come_back(self) -> list[Stage]:
        """The stages after the keys have changed. An instance that started just before has a former key, so
        it goes first."""
        back = {interim(user).name: user.name for user in self.own}
        return [Local("find the instances that have started meanwhile", self._find_late),
                Steps("give migrations the usual users again", partial(self._redirect, back)),
                *self._rounds("that have started meanwhile", self._is_late, 1),
                *self._rounds("back to their users", self._is_left, _ROUNDS - 1),
                Local("check that every instance has the new keys",
                      partial(self._require_none, self._is_left, "do not have the new keys")),
                Steps("remove the interim users", self._remove),
                Local("discard the interim keys", self._discard)]

    def _computes(self, context: Context) -> list[str]:
        names = (node.name for node in context.opened.cluster.with_role(COMPUTE))
        return [name for name in names if name not in context.skipped]

    async def _survey(self, context: Context) -> None:
        computes, request = self._computes(context), Run(domains.COMMAND, stdin=domains.source())
        snapshot = await context.observe([Probe(_DOMAINS, dict.fromkeys(computes, request), _parse)])
        found: list[Domain] = []
        for node in computes:
            if not isinstance(value := snapshot.value(node, _DOMAINS), tuple):
                raise Refused(f"cannot tell which instances {node} runs: {value}",
                              hint="see fournines verify")
            found += [replace(domain, host=node) for domain in value]
        self._found = found

    def _uses(self, context: Context, domain: Domain, users: Sequence[User]) -> bool:
        return any(backends.libvirt_secret(context.opened.cluster, user.name) in domain.ceph_secrets
                   for user in users)

    def _runs_with_own(self, context: Context, domain: Domain) -> bool:
        return domain.runs and self._uses(context, domain, self.own)

    def _is_late(self, context: Context, domain: Domain) -> bool:
        return _process(domain) in cast("list[str]", self.remembered[_LATE])

    def _is_left(self, context: Context, domain: Domain) -> bool:
        """A suspended instance would resume with the user that it had. Nova defines a stopped one anew."""
        has_interim = domain.state != "stopped" and self._uses(context, domain, self.interim)
        return has_interim or self._is_late(context, domain)

    async def _find_late(self, context: Context) -> None:
        if _LATE not in self.remembered:
            await self._survey(context)
            self.remembered[_LATE] = [_process(domain) for domain in self._found
                                      if self._runs_with_own(context, domain)]

    def _by_compute(self, context: Context, is_due: Choice) -> dict[str, list[str]]:
        due: dict[str, list[str]] = {}
        for domain in self._found:
            if domain.runs and is_due(context, domain):
                due.setdefault(domain.host, []).append(domain.uuid)
        return due

    def _rounds(self, which: str, is_due: Choice, count: int) -> list[Stage]:
        """One compute at a time, so that they need no more room than a drain."""
        def migrations(context: Context) -> Work:
            work = Work()
            for node, ids in self._by_compute(context, is_due).items():
                work = work.then(instances.migrate(context.site, node, ids, "QEMU then logs in to Ceph anew"))
            return work

        stages: list[Stage] = [Local("list the instances", self._survey),
                               Steps(f"live-migrate the instances {which}", migrations)]
        for _ in range(count - 1):
            stages += [Local("list the instances again", self._survey),
                       Steps("live-migrate those that are left", migrations)]
        return stages

    async def _require_none(self, is_due: Choice, problem: str, context: Context) -> None:
        await self._survey(context)
        left = [f"{domain.uuid} ({domain.state} on {domain.host})" for domain in self._found
                if is_due(context, domain)]
        if left:
            raise Refused(f"{len(left)} instances {problem}: {', '.join(left[:_NAMED])}",
                          hint="openstack server event list ID shows why a migration failed. Stop those that "
                               "cannot migrate, and resume those that are suspended. Then run this again")

    async def _generate(self, context: Context) -> None:
        context.store.ensure(user.secret for user in self.interim)

    async def _discard(self, context: Context) -> None:
        context.store.put({}, remove=[user.secret.name for user in self.interim])

    def _create(self, context: Context) -> Work:
        secrets = context.store.ensure(user.secret for user in self.interim)
        keyrings = {user.name: user.keyring(secrets) for user in self.interim}
        away = {user.name: interim(user).name for user in self.own}
        return (client_keys.create(self.ceph, self.interim, secrets)
                .then(ceph_keys.add_users(context.opened.cluster, self._computes(context), keyrings))
                .then(self._redirect(away, context)))

    def _redirect(self, changes: Mapping[str, str], context: Context) -> Work:
        return ceph_keys.redirect(context.opened.cluster, self._computes(context), changes)

    def _remove(self, context: Context) -> Work:
        names = [user.name for user in self.interim]
        return (ceph_keys.remove_users(context.opened.cluster, self._computes(context), names)
                .then(client_keys.remove(self.ceph, self.interim)))
