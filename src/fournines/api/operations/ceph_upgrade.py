"""The stages of ``upgrade`` that move a built-in Ceph to the release of this version of Fournines."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import TypeVar

from fournines.api.operations.operation import Context, Local, Stage, Steps
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.snapshot import Snapshot
from fournines.distros import ceph as release
from fournines.errors import Refused
from fournines.layers.ceph import backup, health, keys, trees, upgrade
from fournines.layers.ceph.topology import Topology

Value = TypeVar("Value")

_OWN_NOOUT = "ceph noout"   # whether the upgrade sets the flag, and not the operator
_HEALTHY_S = 300.0


@dataclass(frozen=True, slots=True)
class _Running:
    """What the nodes report."""

    trees: Mapping[str, trees.Trees]
    cluster: health.ClusterState
    osds: Mapping[str, tuple[str, ...]]
    """By storage node, the numbers of those whose disk works."""

    def weak_osds(self, node: str) -> list[str]:
        return [number for number in self.osds[node] if f"osd.{number}" in self.cluster.weak_keys]

    @property
    def is_upgraded(self) -> bool:
        in_use = {tree for each in self.trees.values() for tree in each.in_use.values()}
        return (in_use, self.cluster.osd_release, self.cluster.service_cipher) == (
            {release.lock().tree}, release.NAME, keys.STRONG) and not any(map(self.weak_osds, self.osds))


def has_begun(context: Context) -> bool:
    """Whether an earlier run stopped in these stages."""
    return _OWN_NOOUT in context.remembered


async def stages(context: Context) -> list[Stage]:
    """None if there is nothing to move. Raises ``Refused`` unless every server and a quorum answer."""
    ceph = backup.built_in(context.site)
    if ceph is None:
        return []
    if has_begun(context):   # the upgrade may have cost the quorum, which only its own steps bring back
        return _Upgrade(ceph).stages(context)
    running = await _survey(context, ceph)
    if reason := _stays(running.trees):
        context.notice(f"Ceph keeps its release: {reason}")
    return [] if reason or running.is_upgraded else _Upgrade(ceph).stages(context)


async def _survey(context: Context, ceph: Topology) -> _Running:
    asked = {trees.TREES: ceph.servers, health.OSDS: ceph.storage, health.CLUSTER: ceph.monitors}
    snapshot = await context.observe(context.blueprint.probes,
                                     [(node, probe) for probe, nodes in asked.items() for node in nodes])
    answering = next(iter(snapshot.known(health.CLUSTER)), ceph.monitors[0])
    return _Running({node: _known(snapshot, node, trees.TREES, trees.Trees) for node in ceph.servers},
                    _known(snapshot, answering, health.CLUSTER, health.ClusterState),
                    {node: _known(snapshot, node, health.OSDS, health.LocalOsds).working
                     for node in ceph.storage})


def _known(snapshot: Snapshot, node: str, probe: str, kind: type[Value]) -> Value:
    if not isinstance(value := snapshot.value(node, probe), kind):
        raise Refused(f"{node}: cannot tell what Ceph runs: {value}",
                      hint="see fournines verify")
    return value


def _stays(found: Mapping[str, trees.Trees]) -> str:
    """Why this version's lock is not for these nodes, or an empty string."""
    own = release.version_of(release.lock().tree)
    if other := [node for node, each in found.items() if each.machine != release.MACHINE]:
        return f"the packages are for {release.MACHINE}, unlike {name_list(other)}"
    if newer := [node for node, each in found.items()
                 if any(release.version_of(tree) > own for tree in each.links.values())]:
        return f"a later version of Fournines has installed a newer one on {name_list(newer)}"
    return ""


@dataclass
class _Upgrade:
    """It asks the nodes again on the way, because an earlier stage may have updated their scripts."""

    ceph: Topology
    running: _Running = field(init=False)

    def stages(self, context: Context) -> list[Stage]:
        ceph, version = self.ceph, release.lock().version
        context.result["ceph"] = version
        return [
            Steps(f"install Ceph {version} beside the running release",
                  upgrade.install(ceph, context.site.cluster.specs.host.mirror)),
            Local("begin with Ceph's daemons, which cannot return to a former major release", self._begin),
            Steps("move Ceph's monitors", upgrade.daemons(ceph, "mon")),
            Steps("move Ceph's managers", upgrade.daemons(ceph, "mgr")),
            Steps("keep Ceph from rebalancing", partial(self._noout, is_set=True)),
            Steps("move Ceph's OSDs", upgrade.osds(ceph)),
            Steps(f"require Ceph {release.MAJOR}", upgrade.require_release(ceph)),
            Steps("replace weak keys of monitors and managers", upgrade.monitor_and_manager_keys(ceph)),
            Local("find the OSDs with weak keys", self._find_weak_osds),
            *(Steps(f"replace weak keys of the OSDs of {node}", partial(self._osd_keys, node))
              for node in ceph.storage),
            Steps("let Ceph rebalance again", partial(self._noout, is_set=False)),
            Steps("finish Ceph's upgrade", upgrade.finish(ceph), _HEALTHY_S),
            Local("record that Ceph is upgraded", self._end)]

    async def _begin(self, context: Context) -> None:
        if not has_begun(context):
            context.remembered[_OWN_NOOUT] = "noout" not in (await _survey(context, self.ceph)).cluster.flags

    async def _end(self, context: Context) -> None:
        del context.remembered[_OWN_NOOUT]

    def _noout(self, context: Context, *, is_set: bool) -> Work:
        return upgrade.noout(self.ceph, is_set=is_set) if context.remembered.get(_OWN_NOOUT) else Work()

    async def _find_weak_osds(self, context: Context) -> None:
        self.running = await _survey(context, self.ceph)

    def _osd_keys(self, node: str, context: Context) -> Work:
        return upgrade.osd_keys(self.ceph, node, self.running.osds[node], self.running.weak_osds(node))
