"""Drain a node, resume it, and reboot the nodes in turn.

A drained node keeps its services running and its votes, but has no role and gets no work. It may be stopped.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial

from fournines.blueprint import drained as mark
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work, can_spare
from fournines.blueprint.predicate import All, Fact, OnAny
from fournines.cluster.topology import Cluster
from fournines.cluster.wording import proposal
from fournines.engine.observe import consulted
from fournines.engine.verify import verify_one
from fournines.errors import Refused
from fournines.layers.common.lifecycle import Drain, Resume
from fournines.layers.host import maintenance as host
from fournines.operations.nodes.batches import Batch, Limits, batches_of, together
from fournines.operations.nodes.repaired_compute import return_stages
from fournines.operations.operation import Context, Operation, Stage, Steps

BOOT_WITHIN_S = 900.0


def drain(node: str) -> Operation:
    """Move every role and all work off the node. Refused unless the cluster could then lose it."""
    async def stages(context: Context) -> list[Stage]:
        _refuse_in_repair(context, (node,))
        await _require_reachable(context, node)
        return drain_stages(context, Batch((node,)))

    return Operation(f"drain {node}", stages)


def resume(node: str) -> Operation:
    """Undo a drain or an evacuation, and wait until the cluster is healthy. Nothing moves back.

    It does not depend on the node's mark, which a node that was reinstalled meanwhile has lost.
    """
    async def stages(context: Context) -> list[Stage]:
        await _require_reachable(context, node)
        if node in context.repairs.computes:
            resuming = resume_stages(context, Batch((node,)), None)
            return await return_stages(context, node, resuming, BOOT_WITHIN_S)
        return resume_stages(context, Batch((node,)))

    return Operation(f"resume {node}", stages)


def reboot(nodes: Sequence[str] = (), *, within_s: float = BOOT_WITHIN_S, max_batch: int | None = None,
           max_failed: int | None = None) -> Operation:
    """Drain, reboot and resume these nodes, or all: one at a time, and then the compute-only nodes in batches
    of up to ``max_batch``. It goes on without up to ``max_failed`` of those. A drained node stays so.

    ``within_s`` is how long each may take to boot, and then the cluster to become healthy.
    """
    limits = Limits(max_batch, max_failed)

    async def stages(context: Context) -> list[Stage]:
        cluster = context.opened.cluster
        require_known(cluster, nodes)
        _refuse_in_repair(context, nodes)
        names = [each.name for each in cluster.nodes if not nodes or each.name in nodes]
        if in_repair := [name for name in names if name in context.skipped]:
            context.notice(f"out for repair, and left out: {name_list(in_repair)}")
            names = [name for name in names if name not in in_repair]
        continues = bool(context.remembered)
        now, marked = await _boot_ids(context, names), await drained(context)
        if not continues:
            await context.require_healthy()
            await _require_spare(context, names)
        before, stay = context.remember("boot ids", now), context.remember("drained", list(marked))
        under_way = [node for node in names if node not in now or (node in marked and node not in stay)]
        left = [node for node in names if node not in under_way and now[node] == before.get(node, now[node])]
        if done := [node for node in names if node not in (*under_way, *left)]:
            context.notice(f"rebooted since the unfinished run began, and left out: {name_list(done)}")
        begun, later = together(context, under_way, limits), await batches_of(context, left, limits)
        context.result["nodes"] = [node for batch in (*begun, *later) for node in batch.nodes]
        boot_ids = {**before, **{node: now[node] for node in left}}
        found: list[Stage] = []
        if continues and not under_way:
            found.append(Steps("wait until the cluster is healthy", Work(), within_s))
        for batch in (*begun, *later):
            going_down = batch.only(lambda node: node in now and now[node] == boot_ids.get(node))
            found += [*drain_stages(context, going_down), *_going_down(context, going_down, boot_ids),
                      *_coming_back(batch, boot_ids, within_s),
                      *resume_stages(context, batch.only(lambda node: node not in stay), within_s)]
        return found

    return Operation(" ".join(("reboot", *sorted(set(nodes)))), stages,
                     f"Reboot {name_list(nodes) or 'all nodes'}?")


async def drained(context: Context) -> tuple[str, ...]:
    """The reachable nodes that are drained, even if only partly."""
    asked = mark.probe(name for name in context.nodes if name not in context.repairs.computes)
    return tuple(mark.drained_nodes(await context.observe((asked,))))


def drain_stages(context: Context, batch: Batch) -> list[Stage]:
    """The stages that drain the nodes. They are refused unless the cluster could lose them at that time."""
    draining = batch.stages(f"drain {batch}", partial(_drain, context))
    if len(batch.nodes) < 2:
        return draining
    # Otherwise an instance could migrate to a compute of the batch that has already been found empty.
    closing = batch.stages(f"keep new instances away from {batch}",
                           lambda node: context.in_phases((Drain.SCHEDULING,), lambda life: life.drain, node))
    return [*closing, *draining]


def _drain(context: Context, node: str) -> Work:
    site, (first, *later) = context.site, Drain
    work = ((Work(requires=_can_spare(context, node)) + _reads_mark(context, node))
            .then(context.in_phases((first,), lambda life: life.drain, node))
            .then(host.begin_drain(site, node))
            .then(context.in_phases(later, lambda life: life.drain, node)).then(host.end_drain(site, node)))
    steps = tuple(replace(step, unless=step.unless and mark.DoneOrStopped(node, step.unless))
                  for step in work.steps)
    return replace(work, steps=steps)


def resume_stages(context: Context, batch: Batch,
                  healthy_within_s: float | None = BOOT_WITHIN_S) -> list[Stage]:
    """The stages that undo a drain. They end when every invariant holds.

    The nodes may have just booted, and their APIs then get no requests until they have warmed up."""
    def work_of(node: str) -> Work:
        return (host.begin_resume(context.site, node)
                .then(context.in_phases(Resume, lambda life: life.resume, node))
                .then(host.end_resume(context.site, node)))

    return batch.stages(f"resume {batch}", work_of, healthy_within_s)


async def reboot_stages(context: Context, batch: Batch) -> list[Stage]:
    """The stages that reboot nodes that are drained by then, and wait until the cluster is healthy."""
    now = await _boot_ids(context, batch.nodes)
    boot_ids = {node: context.remember(f"boot id of {node}", now.get(node, "")) for node in batch.nodes}
    return [*_going_down(context, batch, boot_ids), *_coming_back(batch, boot_ids, BOOT_WITHIN_S)]


def _going_down(context: Context, batch: Batch, boot_ids: Mapping[str, str]) -> list[Stage]:
    def work_of(node: str) -> Work:
        return Work(requires=_can_spare(context, node)) + host.reboot(node, boot_ids[node])

    return batch.stages(f"reboot {batch}", work_of)


def _coming_back(batch: Batch, boot_ids: Mapping[str, str], within_s: float) -> list[Stage]:
    return batch.stages(f"wait until {batch} {'is' if len(batch.nodes) == 1 else 'are'} back",
                        lambda node: host.booted(node, boot_ids.get(node, ""), within_s), within_s)


def _can_spare(context: Context, node: str) -> tuple[Invariant, ...]:
    """Another drained node does not count, because it may be stopped at any time."""
    return can_spare((replace(each, healthy=All((mark.InService(), each.healthy)))
                      for each in context.blueprint.members), node)


def _reads_mark(context: Context, node: str) -> Work:
    """The scripts that an early version of Fournines installed would ignore the mark."""
    probes = tuple(mark.read_by(node, each.path) for each in context.blueprint.files[node]
                   if mark.MARK.encode() in each.content)
    reads = OnAny((node,), All(tuple(Fact(each.name) for each in probes)))
    return Work(probes=probes, requires=(Invariant(f"the health checks on {node} are up to date", reads,
                                                   "fournines apply"),)) if probes else Work()


async def _require_spare(context: Context, nodes: Collection[str]) -> None:
    """Refuse at once what would otherwise be refused halfway."""
    needed = [each for node in nodes for each in _can_spare(context, node)]
    snapshot = await context.observe(context.blueprint.probes,
                                     consulted((each.holds for each in needed), "", context.blueprint.nodes))
    for invariant in needed:
        if finding := verify_one(invariant, snapshot).finding:
            raise Refused(f"{finding.summary}: {finding.detail}", hint=finding.remedy)


async def _boot_ids(context: Context, nodes: Collection[str]) -> dict[str, str]:
    """Of the nodes that answer."""
    snapshot = await context.observe((host.boot_ids(nodes),))
    return {node: str(value) for node, value in snapshot.known(host.BOOT_ID).items()}


def require_known(cluster: Cluster, nodes: Collection[str]) -> None:
    """Raises ``Refused`` for a node that the file lacks, or if the nodes have no marks."""
    names = [each.name for each in cluster.nodes]
    for node in nodes:
        if node not in names:
            raise Refused(f"the cluster {cluster.name} has no node {node}", hint=proposal(node, names))
    if "host" not in cluster.layers:
        raise Refused("maintenance needs the layer host, which reports the drained nodes",
                      hint="write host: {} under layers, then: fournines apply")


def _refuse_in_repair(context: Context, nodes: Collection[str]) -> None:
    for node in nodes:
        if node in context.repairs.computes:
            raise Refused(f"{node} is out for repair", hint=f"once it is on: fournines node resume {node}")


async def _require_reachable(context: Context, node: str) -> None:
    require_known(context.opened.cluster, (node,))
    snapshot = await context.observe((mark.probe((node,)),))
    if node in snapshot.gone:
        hint = ("power it on first, and wait until it has booted" if node in context.repairs.computes
                else "bring it back first; the drained state is kept on the node itself")
        raise Refused(f"{node} is {snapshot.gone[node]}", hint=hint)
