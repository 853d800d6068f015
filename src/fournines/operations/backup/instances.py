"""The stages of a restore that make Nova's records agree with the computes.

The records are corrected before any Nova service starts. Ports and allocations follow once the APIs answer,
and then the reboots of the instances whose disks are stalled.
"""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field

from fournines.blueprint.datasets import pipeline
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Failed, ReadFile, RemoveFile, Run
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import COMPUTE, Cluster
from fournines.errors import FourninesError, RequestFailed, Unreachable
from fournines.layers.common import backends
from fournines.layers.mariadb import backup as database
from fournines.layers.nova_compute.restore import domains, nova_database, reconcile
from fournines.layers.nova_compute.restore.domains import Domain
from fournines.layers.nova_compute.restore.reconcile import Correction
from fournines.layers.openstack import host_records
from fournines.layers.openstack.services.cinder import volume_backends
from fournines.operations.backup.streams import ready_node
from fournines.operations.operation import Context, Local, Stage, Steps

_OUTPUT = "/run/fournines-restore.out"   # a command's reply has only its last MiB
_COMMAND_S, _MOST_BYTES = 600.0, 256 << 20
_REBOOTED = ("active", "error")
VOLUMES = "SELECT COALESCE(_name_id, id) FROM cinder.volumes;"


@dataclass(slots=True)
class Instances:
    """What one run has found."""

    only_held: bool = False
    """The cloud is in use again, so only the instances that an earlier run has locked may change."""
    unchecked: tuple[str, ...] = ()
    """The computes whose domains could not be read."""
    lost_sessions: bool = False
    """Ceph's monitors are rebuilt. They refuse the tickets of running instances, whose disks then stall."""
    _database: str = ""
    _domains: list[Domain] = field(default_factory=list)
    _corrections: Sequence[Correction] = ()
    _moved: dict[str, str] = field(default_factory=dict)
    _with_lost_sessions: Sequence[str] = ()
    _stalled: dict[str, str] = field(default_factory=dict)
    """The ``vm_state`` of each instance that is still to be restarted."""

    def before_nova(self) -> list[Stage]:
        """They need the loaded databases."""
        return [Local("compare Nova's records with the domains on the computes", self._compare),
                Steps("correct Nova's records", self._correct)]

    def after_nova(self) -> list[Stage]:
        """They need the running APIs."""
        reboots = (Local("find the instances whose disks are stalled", self._find_stalled),
                   Steps("hard reboot every running instance that has a disk in Ceph", self._reboot),
                   Local("check that those instances have restarted", self._check_reboots),
                   Steps("record the reboots as finished", self._forget_stalled))
        return [Local("find the moved instances, and the volumes that Cinder does not know", self._survey),
                Steps("move the ports and allocations of the moved instances", self._rebind),
                *(reboots if self.lost_sessions else ())]

    def at_the_end(self) -> list[Stage]:
        """An instance that cannot start must not keep the restore from being recorded as finished."""
        return [Local("report the instances that did not restart", self._fail)] if self.lost_sessions else []

    async def _compare(self, context: Context) -> None:
        computes = [node.name for node in context.site.cluster.with_role(COMPUTE)]
        found = await asyncio.gather(*(_domains_of(context, name) for name in computes))
        self.unchecked = tuple(name for name, each in zip(computes, found, strict=True) if each is None)
        self._domains = [domain for each in found for domain in each or ()]
        records = nova_database.parse_records(await self.query(context, nova_database.RECORDS))
        simulated = set(backends.simulated_computes(context.site.cluster))   # they take what Nova records
        records = tuple(record for record in records if record.host not in simulated)
        changeable = [each for each in records if not self.only_held or (each.held and not each.task_state)]
        self._corrections = reconcile.corrections(changeable, self._domains, self.unchecked)
        if self.lost_sessions:
            self._with_lost_sessions = reconcile.with_lost_sessions(changeable, self._corrections,
                                                                    self._domains)
        unknown = reconcile.unknown_domains(records, self._domains)
        attached = reconcile.unrecorded_attachments(records, self._domains)
        report(context, "Nova's records that change", [str(each) for each in self._corrections])
        report(context, "instances that Nova does not know; remove each with virsh on its compute",
                [f"{each.uuid} {each.title!r}: {each.state} on {each.host}" for each in unknown])
        report(context, "volumes in use that Nova does not know as attached; attach them to no other server",
                [f"{volume}: used by {instance}" for volume, instance in attached.items()])
        context.result.update(
            corrected_instances=[{"id": each.new.uuid, "name": each.new.title, "host": each.new.host,
                                  "state": each.new.vm_state, "former_host": each.old.host,
                                  "former_state": each.old.vm_state, "locked_because": each.hold}
                                 for each in self._corrections],
            unknown_instances=[{"id": each.uuid, "name": each.title, "host": each.host, "state": each.state}
                               for each in unknown],
            unknown_attachments=attached, unchecked_computes=list(self.unchecked))

    def _correct(self, context: Context) -> Work:
        sql = nova_database.correct(self._corrections, self._domains, self.unchecked)
        sql += nova_database.mark_stalled(self._with_lost_sessions)
        return Work((Step("compute: record the hosts and states of the domains", On.EACH,
                          {self._database: (Run(database.CLIENT, stdin=sql, timeout_s=_COMMAND_S),)},
                          why="nova-compute would start a second copy of an instance that has moved"),))

    async def _survey(self, context: Context) -> None:
        rows = await self.query(context, nova_database.MOVED)
        self._moved = {uuid: host for uuid, host in map(str.split, rows.splitlines())}
        if "cinder" in context.site.cluster.specs.api.services:
            await self._find_unknown_volumes(context)
        if self.unchecked:
            context.notice(f"{name_list(self.unchecked)} could not be compared, so the instances that may "
                           "run there stay locked. Run this restore again when each is back, replaced or "
                           "removed")

    async def _find_unknown_volumes(self, context: Context) -> None:
        cluster = context.site.cluster
        user = backends.ceph_user(cluster, "cinder")
        images = {}
        for pool in _volume_pools(cluster):
            images[pool] = await output(context, self._database, f"list the volumes in the Ceph pool {pool}",
                                         ("rbd", "--id", user, "ls", pool))
        # After the images, so that a volume that is created meanwhile is known.
        known = {f"volume-{uuid}" for uuid in (await self.query(context, VOLUMES)).split()}
        unknown = [(pool, name) for pool in images for name in _unknown_volumes(images[pool].split(), known)]
        context.result["unknown_volumes"] = [name for _, name in unknown]
        report(context, "volumes that Cinder does not know; cinder manage takes one over",
                [f"{name} in the pool {pool}" for pool, name in unknown])

    def _rebind(self, context: Context) -> Work:
        if not self._moved:
            return Work()
        rebind = host_records.rebind(context.site, self._database, self._moved)
        finish = Step("compute: record the moves as finished", On.EACH,
                      {self._database: (Run(database.CLIENT, stdin=nova_database.FINISH_MOVES),)},
                      why="a later run of the restore leaves these instances alone")
        return rebind.then(Work((finish,)))

    async def _find_stalled(self, context: Context) -> None:
        rows = await self.query(context, nova_database.STALLED)
        self._stalled = {uuid: state for uuid, state in map(str.split, rows.splitlines())}

    def _reboot(self, context: Context) -> Work:
        """A reboot would unpause an instance, and Nova refuses it during a rescue or a resize."""
        running = [uuid for uuid, state in self._stalled.items() if state in _REBOOTED]
        return host_records.hard_reboot(context.site, self._database, running)

    async def _check_reboots(self, context: Context) -> None:
        before = self._stalled
        await self._find_stalled(context)
        context.result.update(rebooted_instances=[uuid for uuid in before if uuid not in self._stalled],
                              stalled_instances=list(self._stalled))
        report(context, "instances that were not restarted; each needs openstack server reboot --hard",
                [f"{uuid}: {state}" for uuid, state in self._stalled.items()])

    def _forget_stalled(self, context: Context) -> Work:
        return Work((Step("compute: record the reboots as finished", On.EACH,
                          {self._database: (Run(database.CLIENT, stdin=nova_database.FORGET_STALLED),)},
                          why="a later run of the restore leaves these instances alone"),))

    async def _fail(self, context: Context) -> None:
        if failed := [uuid for uuid, state in self._stalled.items() if state in _REBOOTED]:
            raise FourninesError(f"the cloud is restored, but Nova could not reboot {name_list(failed)}",
                                 hint="see openstack server event list, then reboot each with --hard")

    async def query(self, context: Context, sql: str) -> str:
        """The rows of a statement, one on each line."""
        if not self._database:
            [dataset] = (each for each in context.site.exchange.datasets if each.name == database.DATASET)
            self._database = await ready_node(context, dataset, dataset.nodes)
        return await output(context, self._database, "read the databases", database.CLIENT, sql)


async def _domains_of(context: Context, compute: str) -> tuple[Domain, ...] | None:
    try:
        return domains.parse(compute, await output(context, compute, "list its domains", domains.COMMAND,
                                                    domains.source()))
    except (Unreachable, RequestFailed) as problem:
        context.notice(context.mask(problem.message))
        return None


async def output(context: Context, node: str, purpose: str, argv: Sequence[str], stdin: str = "") -> str:
    """What a command prints, however long. ``purpose`` completes "cannot ..."."""
    run = Run(pipeline('umask 077; out=$1; shift; "$@" >"$out"', _OUTPUT, *argv), stdin, timeout_s=_COMMAND_S)
    replies = await context.nodes[node].ask([run, ReadFile(_OUTPUT, _MOST_BYTES), RemoveFile(_OUTPUT)])
    if isinstance(read := replies[1], dict) and not isinstance(replies[0], Failed):
        return base64.b64decode(str(read["content"])).decode(errors="replace")
    reason = next((each.reason for each in replies if isinstance(each, Failed)), "its output is gone")
    raise RequestFailed(node, f"cannot {purpose}: {context.mask(reason)}",
                        hint="fix the cause, then run the same command again")


def _volume_pools(cluster: Cluster) -> list[str]:
    """Those of Cinder's back ends."""
    pools = {backend.pool for backend in volume_backends.of_cluster(cluster).values() if backend.pool}
    return sorted(backends.ceph_pool(cluster, pool) for pool in pools)


def _unknown_volumes(images: Sequence[str], known: Collection[str]) -> Iterator[str]:
    """Cinder renames a deleted volume that still has clones."""
    return (name for name in images if name not in known and not name.endswith(".deleted"))


def report(context: Context, title: str, lines: Sequence[str]) -> None:
    """A notice with a list, unless that is empty."""
    if lines:
        context.notice("\n  ".join((f"{title}:", *lines)))
