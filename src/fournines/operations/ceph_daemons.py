"""The stages that an upgrade and a rotation share: they restart Ceph's daemons, and give them new keys."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import ClassVar, TypeVar

from fournines.blueprint.operation import Work
from fournines.blueprint.snapshot import Snapshot
from fournines.errors import Refused
from fournines.layers.ceph import health, trees, upgrade
from fournines.layers.ceph.topology import Topology
from fournines.operations.operation import Context, Local, Stage, Steps

Value = TypeVar("Value")

HEALTHY_S = 300.0


@dataclass(frozen=True, slots=True)
class Running:
    """What the nodes report."""

    trees: Mapping[str, trees.Trees]
    cluster: health.ClusterState
    osds: Mapping[str, tuple[str, ...]]
    """By storage node, the numbers of those whose disk works."""


async def survey(context: Context, ceph: Topology) -> Running:
    """Raises ``Refused`` unless every server and a quorum answer."""
    asked = {trees.TREES: ceph.servers, health.OSDS: ceph.storage, health.CLUSTER: ceph.monitors}
    snapshot = await context.observe(context.blueprint.probes,
                                     [(node, probe) for probe, nodes in asked.items() for node in nodes])
    answering = next(iter(snapshot.known(health.CLUSTER)), ceph.monitors[0])
    return Running({node: _known(snapshot, node, trees.TREES, trees.Trees) for node in ceph.servers},
                   _known(snapshot, answering, health.CLUSTER, health.ClusterState),
                   {node: _known(snapshot, node, health.OSDS, health.LocalOsds).working
                    for node in ceph.storage})


def _known(snapshot: Snapshot, node: str, probe: str, kind: type[Value]) -> Value:
    if not isinstance(value := snapshot.value(node, probe), kind):
        raise Refused(f"{node}: cannot tell what Ceph runs: {value}", hint="see fournines verify")
    return value


@dataclass
class Restarts:
    """It asks the nodes on the way, because an earlier stage may have updated their scripts."""

    KEY: ClassVar[str] = "ceph noout"
    """From ``begin`` to ``end``, it tells whether the operation sets that flag, and not the operator."""

    ceph: Topology
    remembered: dict[str, object]
    _osds: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    _former: Sequence[str] = ()

    async def begin(self, context: Context) -> None:
        """For the stage before the first restart."""
        if self.KEY not in self.remembered:
            self.remembered[self.KEY] = "noout" not in (await survey(context, self.ceph)).cluster.flags

    async def end(self, context: Context) -> None:
        """For the last stage."""
        del self.remembered[self.KEY]

    def hold_data(self) -> Steps:
        """It precedes the restarts of OSDs."""
        return Steps("keep Ceph from rebalancing", partial(self._noout, is_set=True))

    def release_data(self) -> Steps:
        """It undoes ``hold_data``."""
        return Steps("let Ceph rebalance again", partial(self._noout, is_set=False))

    def _noout(self, context: Context, *, is_set: bool) -> Work:
        return upgrade.noout(self.ceph, is_set=is_set) if self.remembered.get(self.KEY) else Work()

    def replace_keys(self, what: str, choose: Callable[[Sequence[str]], Sequence[str]]) -> list[Stage]:
        """``choose`` gets the labels of the daemons' keys, and returns those to replace."""
        async def find(context: Context) -> None:
            running = await survey(context, self.ceph)
            self._osds, self._former = running.osds, choose(running.cluster.daemon_keys)

        def of_osds(node: str, context: Context) -> Work:
            return upgrade.osd_keys(self.ceph, node, self._osds[node], self._former)

        return [Local(f"find the {what} of Ceph's daemons", find),
                Steps(f"replace the {what} of monitors and managers",
                      lambda context: upgrade.monitor_and_manager_keys(self.ceph, self._former)),
                *(Steps(f"replace the {what} of the OSDs of {node}", partial(of_osds, node))
                  for node in self.ceph.storage)]
