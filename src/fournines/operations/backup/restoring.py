"""The operation ``restore``: apply up to the point where data would be created, load them, apply the rest."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from fournines.blueprint.datasets import ONE_LOAD, Dataset
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Test
from fournines.blueprint.requests import Failed, Run
from fournines.blueprint.steps import On, Step
from fournines.engine import graph
from fournines.engine.compile import Blueprint
from fournines.errors import Refused, RequestFailed
from fournines.layers import LAYERS
from fournines.layers.common.layer import Site, lifecycles
from fournines.layers.common.lifecycle import Reset, Restore
from fournines.operations.backup import archived_keys, ceph_monitors, progress, refusals
from fournines.operations.backup.archive import Archive
from fournines.operations.backup.instances import Instances
from fournines.operations.backup.progress import Phase, Progress
from fournines.operations.backup.streams import ready_node, size_text, streams
from fournines.operations.connection import Via
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from fournines.operations.upgrading.release_upgrade import data_migrations


def restore(archive: Archive, *, empty_ceph: bool = False, via: Via = Via.AUTO,
            ssh_config: Path | None = None) -> Operation:
    """Rebuild the control plane on blank controllers. ``unpacking.unpack`` gives the cluster to run it on.

    With ``empty_ceph``, a built-in Ceph whose OSDs are lost is created anew.
    ``via`` and ``ssh_config`` have no effect: the data take the way that ``operate`` is given.
    """
    async def stages(context: Context) -> Sequence[Stage]:
        return await Restoring(archive, empty_ceph).stages(context)

    return Operation(f"restore the backup of {archive.header.created}", stages,
                     question="Restore it? Changes after the backup was taken are not in it")


def held_back(site: Site) -> set[str]:
    """The steps that would create data, or change a schema, before the backup is loaded."""
    return {*(name for each in site.exchange.datasets for name in each.before),
            *(name for each in _entries(site).values() if each.held_back
              for name in each.held_back(site.cluster))}


def up_to(steps: Collection[str], blueprint: Blueprint) -> Blueprint:
    """The blueprint without these steps and all that need them, and without the final check."""
    needs = blueprint.needs
    kept = (step for step in blueprint.steps
            if {step.name, *graph.ancestors(needs, step.name)}.isdisjoint(steps))
    return replace(blueprint, invariants=(), steps=tuple(kept))


def _entries(site: Site) -> dict[str, Restore]:
    return {layer: life.restore for layer, life in lifecycles(site.cluster, LAYERS).items()
            if isinstance(life.restore, Restore)}


def _reset(context: Context) -> Work:
    return context.in_phases(Reset, lambda life: life.restore.before if isinstance(life.restore, Restore)
                             else life.restore)


def _last(site: Site) -> set[str]:
    return {name for each in _entries(site).values() for name in each.last}


def _starting(site: Site, is_checked: bool, blueprint: Blueprint) -> Blueprint:
    """The apply that follows the load."""
    repeated, last = {name for each in _entries(site).values() for name in each.repeated}, _last(site)
    return replace(blueprint, invariants=blueprint.invariants if is_checked else (),
                   steps=tuple(replace(step, unless=None) if step.name in repeated else step
                               for step in blueprint.steps if step.name not in last))


def _afterwards(context: Context) -> list[Stage]:
    last = _last(context.site)
    return [Steps(step.name, Work((replace(step, needs=()),)))
            for step in context.blueprint.steps if step.name in last]


@dataclass(slots=True)
class Restoring:
    """One preview or run."""

    archive: Archive
    empty_ceph: bool = False
    records: Instances | None = None
    """What compares the loaded records with the cloud, if that is not the one that was backed up."""
    progress: Progress = field(default_factory=Progress)
    instances: Instances = field(default_factory=Instances)

    @property
    def is_other_cloud(self) -> bool:
        """Then its Ceph is left as it is, and the caller checks its health and says what is missing."""
        return self.records is not None

    async def stages(self, context: Context) -> list[Stage]:
        """Raises ``Refused`` if the archive does not fit the cluster."""
        header = self.archive.header
        refusals.refuse_other_release(header, context.site)
        datasets = refusals.datasets_to_load(header, context.site)
        self.progress = await refusals.progress_or_blank(context, self.archive,
                                                         keeps_ceph=self.is_other_cloud)
        context.result.update(self.archive.summary())
        has_instances = self.is_other_cloud or (
            "compute" in context.site.cluster.layers and "nova" in header.services)
        rebuilds_ceph = context.site.cluster.has_own_ceph and not self.empty_ceph
        self.instances = self.records or Instances(
            self.progress.phase is Phase.FINISHED, self.progress.unchecked,
            lost_sessions=has_instances and rebuilds_ceph)
        if self.progress.phase is Phase.FINISHED:
            context.notice("this backup has already been restored on these nodes")
            return self._late_computes(context) if self.progress.unchecked else []
        for what in () if self.is_other_cloud else header.left_out:
            context.notice(f"not in the backup: {what}")
        loading = [*await self._loading(context, datasets),
                   *(self.instances.before_nova() if has_instances else ())
                   ] if self.progress.phase is Phase.LOADING else []
        upgrade = "" if header.release == context.site.release.name else (
            f"migrate the schemas from {header.release} to {context.site.release.name}, and ")
        after = context.of_layers({layer: each.after for layer, each in _entries(context.site).items()
                                   if each.after})
        return [*loading, Local("record that all data are loaded", partial(self._enter, Phase.LOADED)),
                Apply(f"{upgrade}start the services",
                      adapt=partial(_starting, context.site, not self.is_other_cloud)),
                *([Steps("load what needs the running services", after)] if after.steps else []),
                *(self.instances.after_nova() if has_instances else ()),
                *(data_migrations(context) if upgrade else ()),
                Local("record the restore as finished", partial(self._enter, Phase.FINISHED)),
                *_afterwards(context), *self.instances.at_the_end()]

    def _late_computes(self, context: Context) -> list[Stage]:
        """What an earlier run could not do, because these computes did not answer."""
        late, work = self.progress.unchecked, _reset(context)
        steps = tuple(replace(step, do={node: each for node, each in step.do.items() if node in late})
                      for step in work.steps)
        return [Steps(f"prepare {name_list(late)} for the restored controllers", replace(work, steps=steps),
                      batched=True),
                *self.instances.before_nova(), Apply(), *self.instances.after_nova(),
                Local("record the computes that were compared", partial(self._enter, Phase.FINISHED)),
                *self.instances.at_the_end()]

    async def _loading(self, context: Context, datasets: Sequence[Dataset]) -> list[Stage]:
        site = context.site
        await asyncio.to_thread(refusals.refuse_incomplete, self.archive, datasets)
        rebuild = [] if self.is_other_cloud else await ceph_monitors.stages(context, self.empty_ceph)
        return [
            Steps("reserve the controllers for this restore",
                  self._reserve(site.controllers).then(_reset(context)), batched=True),
            *archived_keys.stages(context, self.archive),
            Apply("install, and start what holds the data", adapt=partial(up_to, held_back(site))),
            *(Local(f"load {each.title}, {size_text(self.archive.sizes[each.name])}",
                    partial(self._load, each)) for each in datasets if each.name not in self.progress.loaded),
            *rebuild]

    def _reserve(self, controllers: Sequence[str]) -> Work:
        return Work((Step("restore: record its start", On.EACH,
                          dict.fromkeys(controllers, (self.progress.request(),)),
                          why="a second run continues from the record, and apply refuses half-loaded data",
                          unless=Fact(progress.PROBE, "archive", Test.EQ, self.progress.archive)),),
                    (progress.probe(controllers),))

    async def _load(self, dataset: Dataset, context: Context) -> None:
        node = dataset.nodes[0] if dataset.before else await ready_node(context, dataset, dataset.nodes)
        if dataset.empty and dataset.name not in self.progress.begun:
            [reply] = await context.nodes[node].ask([Run(dataset.empty, timeout_s=120.0)])
            if isinstance(reply, Failed):
                raise Refused(f"{node} already has data in place of {dataset.title}: {reply.reason}",
                              hint="a restore never overwrites data. Wipe the volume that holds them")
        if dataset.name not in self.progress.begun:
            await self._record(context, replace(self.progress, begun=(*self.progress.begun, dataset.name)))
        with closing(self.archive.pieces(dataset.name)) as pieces:
            async with streams(context) as streaming:
                await streaming.run(node, f"load {dataset.title}", (*ONE_LOAD, *dataset.load),
                                    source=_edited(dataset, pieces))
        await self._record(context, replace(self.progress, loaded=(*self.progress.loaded, dataset.name)))

    async def _enter(self, phase: Phase, context: Context) -> None:
        await self._record(context, replace(self.progress, phase=phase, unchecked=self.instances.unchecked))

    async def _record(self, context: Context, now: Progress) -> None:
        names = context.site.controllers
        replies = await asyncio.gather(*(context.nodes[name].ask([now.request()]) for name in names))
        for name, [reply] in zip(names, replies, strict=True):
            if isinstance(reply, Failed):
                raise RequestFailed(name, f"cannot write {progress.RECORD}: {reply.reason}",
                                    hint="fix the cause, then run the same command again")
        self.progress = now


def _edited(dataset: Dataset, pieces: Iterator[bytes]) -> Iterator[bytes]:
    if dataset.edit is None:
        yield from pieces
    else:
        yield dataset.edit(b"".join(pieces))
