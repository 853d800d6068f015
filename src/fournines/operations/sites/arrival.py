"""The stages of a promotion that move the other site's records to this one's disks, computes and gateways."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field, replace
from typing import cast

from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import Cluster
from fournines.errors import FourninesError
from fournines.layers.ceph import backup as ceph
from fournines.layers.ceph import standby
from fournines.layers.common import backends
from fournines.layers.common.departure import Departure
from fournines.layers.mariadb import backup as database
from fournines.layers.nova_compute.restore import nova_database
from fournines.layers.nova_compute.restore.reconcile import Record
from fournines.layers.openstack.lifecycle import departure as api
from fournines.layers.openstack.services.nova.evacuation import evacuate_site
from fournines.layers.ovn import chassis
from fournines.layers.ovn import departure as ovn
from fournines.on_node.openstack.evacuate import MOVABLE_STATES
from fournines.operations.backup.instances import Instances, output, report
from fournines.operations.operation import Context, Local, Stage, Steps
from fournines.operations.sites import losses
from fournines.operations.sites.roles import sites_of

_SQL_S = 3600.0
_LOST = "lost"


@dataclass(slots=True)
class Arrival(Instances):
    """What one run has found."""

    _sql: str = ""
    _left: list[Record] = field(default_factory=list)
    """The servers that are recorded on the other site's computes."""

    def before_nova(self) -> list[Stage]:
        return [Local("compare the records with the disks that have arrived", self._compare_with_disks),
                Steps("correct the records", self._correct_records)]

    def after_nova(self) -> list[Stage]:
        return [Steps("give the routers to this site's gateways", _move_routers),
                Local("list the other site's servers", self._list_left),
                Steps("start the servers on this site's computes", self._evacuate),
                Local("list the servers that are left", self._list_left),
                Steps("delete the records of the other site's nodes", self._forget)]

    def at_the_end(self) -> list[Stage]:
        return []

    def summary(self) -> Stage:
        """The last stage, which fails if a server that ran has not started."""
        return Local("list what was lost", self._summarize)

    async def _compare_with_disks(self, context: Context) -> None:
        cluster, own = context.site.cluster, ceph.built_in(context.site)
        assert own is not None
        listed = await output(context, own.monitors[0], "list the disks",
                              standby.command(standby.ROLES, "list").argv)
        copy = losses.Copy(json.loads(listed),
                           nova_database.parse_records(await self.query(context, nova_database.RECORDS)),
                           set((await self.query(context, losses.WITH_OWN_DISK)).split()),
                           losses.rows(await self.query(context, losses.IMAGES)))
        if "cinder" in cluster.specs.api.services:
            copy = replace(copy, volumes=losses.rows(await self.query(context, losses.VOLUMES)),
                           snapshots=losses.rows(await self.query(context, losses.SNAPSHOTS)))
        found = losses.compare(cluster, copy)
        context.remember(_LOST, asdict(found))
        self._sql = losses.correcting(copy, found, own.fsid, [node.name for node in _other(context).computes])

    def _correct_records(self, context: Context) -> Work:
        run = Run(database.CLIENT, stdin=self._sql, timeout_s=_SQL_S)
        return Work((Step("api: record this site's Ceph, and what is lost", On.EACH, {self._database: (run,)},
                          "the services must not act on disks that do not exist"),))

    async def _list_left(self, context: Context) -> None:
        computes = {node.name for node in _other(context).computes}
        records = nova_database.parse_records(await self.query(context, nova_database.RECORDS))
        self._left = [each for each in records if each.host in computes]

    def _evacuate(self, context: Context) -> Work:
        """Those that ran come first, in case the room runs out."""
        movable = sorted((each for each in self._left if each.vm_state in MOVABLE_STATES),
                         key=lambda each: each.vm_state != "active")
        return evacuate_site(context.site, [(each.host, each.uuid) for each in movable])

    def _forget(self, context: Context) -> Work:
        """Nova keeps a compute that still has servers."""
        kept = {each.host for each in self._left}
        departure = _departure(context)
        names = tuple(each for each in departure.names if each not in kept)
        return api.forget(context.site, replace(departure, names=names))

    async def _summarize(self, context: Context) -> None:
        await self._list_left(context)
        lost = cast("dict[str, dict[str, str]]", context.remembered.get(_LOST, {}))
        for kind, state in (("images", "deactivated"), ("volumes", "in error"), ("snapshots", "in error"),
                            ("servers", "in ERROR")):
            names = context.result[f"lost_{kind}"] = lost.get(kind, {})
            report(context, f"{kind} whose data have not arrived, and that are now {state}",
                   [f"{uuid} {title!r}" for uuid, title in names.items()])
        unknown = context.result["unknown_disks"] = list(lost.get("unknown_disks", ()))
        report(context, "disks whose records are newer than the copy, or were deleted", unknown)
        left = [each for each in self._left if each.uuid not in lost.get("servers", {})]
        context.result["left_servers"] = {each.uuid: each.title for each in left}
        report(context, "servers that no compute here has taken",
               [f"{each.uuid} {each.title!r}: {each.vm_state}" for each in left])
        if down := [each.uuid for each in left if each.vm_state == "active"]:
            raise FourninesError(f"this site is the primary, but these servers are down: {name_list(down)}",
                                 hint="make room, then run openstack server evacuate for each")


def _other(context: Context) -> Cluster:
    sites = sites_of(context)
    return sites.clusters[sites.other]


def _departure(context: Context) -> Departure:
    """The other site's nodes are records of this cloud now, as if they had been removed from it."""
    cluster, other = context.site.cluster, _other(context)
    return Departure(replace(cluster, nodes=(*cluster.nodes, *other.nodes)),
                     tuple(node.name for node in other.nodes), tuple(node.name for node in cluster.nodes),
                     returns=False)


def _move_routers(context: Context) -> Work:
    """After Neutron's start, because it reacts only to a chassis that it sees go."""
    members = _departure(context).split(backends.raft_members(context.site.cluster))
    former = tuple(node.name for node in chassis.nodes(_other(context)))
    return ovn.forget_neighbours(members).then(ovn.delete_chassis(members, former))
