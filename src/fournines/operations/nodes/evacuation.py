"""Recover the servers of a dead compute, and take it out for repair."""

from __future__ import annotations

from dataclasses import asdict, dataclass, replace
from functools import partial

from fournines.blueprint import out_for_repair
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.operation import Work
from fournines.blueprint.out_for_repair import Repair
from fournines.blueprint.predicate import All, OnAny, OnAtLeast, Predicate
from fournines.blueprint.snapshot import Snapshot
from fournines.cluster.wording import proposal
from fournines.engine import os_release
from fournines.errors import Refused
from fournines.layers.ceph import blocklist
from fournines.layers.common.remote_nodes import STATES, OfCompute
from fournines.layers.openstack.services.nova import stranded
from fournines.layers.openstack.services.nova.evacuation import Evacuation
from fournines.layers.openstack.services.nova.stranded import Compute
from fournines.layers.pacemaker_remote.health import NoRecoveryDue
from fournines.operations.operation import Context, Local, Operation, Stage, Steps

REFUSED_BY_NOVA = "Nova did not evacuate it. To see why, run openstack server evacuate for it"


@dataclass(frozen=True, slots=True)
class _Fence:
    """How the compute is kept from writing."""

    work: Work
    holds: Predicate
    addresses: tuple[str, ...] = ()
    """Those that it blocklists."""


def evacuate(node: str, *, is_off: bool = False) -> Operation:
    """Restart the servers of a dead compute on the others. It is then out for repair, until ``resume``.

    ``is_off`` states that it has no power, and gets none before the operation ends. That is needed where
    neither Ceph's blocklist nor Pacemaker's fencing proves that it cannot write. The result has the IDs of
    the ``evacuated`` servers, and those that are ``left``, each with its reason.
    """
    return Operation(f"evacuate {node}", partial(_stages, node, is_off), f"Evacuate {node}?", repairs=True)


async def _stages(node: str, is_off: bool, context: Context) -> list[Stage]:
    cluster = context.opened.cluster
    computes = [each.name for each in cluster.computes if "compute" in cluster.layers]
    if node not in computes:
        raise Refused(f"the cluster {cluster.name} has no compute {node}", hint=proposal(node, computes))
    nova = Evacuation(context.site, node, tuple(name for name in context.site.controllers if name != node))
    seen = await context.observe((os_release.probe((node, *nova.controllers)),))
    for name in nova.controllers:
        if name in seen.gone:
            raise Refused(f"{name} is {seen.gone[name]}",
                          hint="bring it back; nothing is evacuated while a controller's state is unknown")
    fence = _fence(context, nova, seen, is_off=is_off)
    before = await compute_in_nova(context, nova)
    running = tuple(server.id for server in before.servers if server.state == "active")
    record = context.repairs.including(node, Repair(fence.addresses, running))
    recording = out_for_repair.written(record, nova.controllers, f"record that {node} is out for repair",
                                       "operations then go on without it")
    quorum = Work(requires=_quorum(context, node))
    taking_out = quorum + nova.await_silence().then(recording).then(fence.work).then(nova.disable())
    stages: list[Stage] = [Steps(f"take {node} out for repair", taking_out)]
    movable = [server for server in before.servers if not server.obstacle(cluster)]
    if not movable and not any(server.is_moving for server in before.servers):
        _tell(context, node, before, before)
        return stages
    for server in before.servers:
        if server not in movable and context.confirmed_steps is None:   # a preview has said it otherwise
            context.notice(f"not to be evacuated: {server.as_down(cluster, node)}")
    movable.sort(key=lambda server: not server.should_run)
    moving = quorum + Work(probes=fence.work.probes) + nova.move(movable, fence.holds)
    return [*stages, Steps(f"evacuate the servers of {node}", moving),
            Steps("wait for the servers", nova.await_rebuilds()),
            Local("list the servers that are left", partial(_report, nova, before))]


def _fence(context: Context, nova: Evacuation, seen: Snapshot, *, is_off: bool) -> _Fence:
    """Raises ``Refused`` if nothing would prove that the compute cannot write."""
    cluster, node = context.opened.cluster, nova.node
    if cluster.node(node) in cluster.remote_nodes:
        is_banned = OnAny((node,), OfCompute(nova.controllers, STATES, "ban", "fenced"))
        fenced = All((is_banned, NoRecoveryDue(nova.controllers, node)))
        required = Invariant(f"Pacemaker has fenced {node}, and Masakari's recovery has ended", fenced,
                             "see the row instance recovery in fournines status")
        return _Fence(Work(requires=(required,)), fenced)
    if node not in seen.gone:
        command = "resume" if node in context.repairs.computes else "drain"
        raise Refused(f"{node} answers, so its servers may be running",
                      hint=f"run fournines node {command} {node}, or power it off first")
    if not cluster.has_own_ceph:
        doubt = "the cluster has no Ceph of its own that could blocklist it"
    elif node not in context.blueprint.computes:
        doubt = "Ceph's blocklist would also affect its other roles"
    else:
        doubt = ""
    has_other_volumes = bool(cluster.specs.api.volume_backends)
    if not is_off and (doubt or has_other_volumes):
        raise Refused(f"{node} may still write to its disks: "
                      f"{doubt or 'the blocklist does not cover the further volume back ends'}",
                      hint="switch it off, keep it off until the command ends, and add --is-off")
    if doubt:
        return _Fence(Work(), nova.is_down)
    addresses = tuple(map(str, cluster.node(node).addresses.values()))
    work = blocklist.add(cluster, node, addresses, only_if=nova.is_down)
    if node not in context.repairs.computes:
        work = replace(work, destroys=(f"the access to Ceph of any server that still runs on {node}",))
    return _Fence(work, blocklist.has(cluster, node, addresses), addresses)


def _quorum(context: Context, node: str) -> tuple[Invariant, ...]:
    """Another compute must be up in Nova too. If all look down, the fault may be in the controllers."""
    required = []
    for members in context.blueprint.members:
        others = tuple(name for name in members.nodes if name != node)
        works = All((members.healthy, members.works)) if members.works else members.healthy
        required.append(Invariant(f"{members.layer} works without {node}",
                                  OnAtLeast(members.needs, others, works),
                                  "repair that first; see fournines status"))
    return tuple(required)


async def compute_in_nova(context: Context, nova: Evacuation) -> Compute:
    """Raises ``Refused`` if that cannot be read."""
    asked = [(name, stranded.PROBE) for name in nova.controllers]
    computes = (await context.observe((nova.probe,), asked)).first(stranded.PROBE)
    if not isinstance(computes, dict):
        raise Refused("no controller can read Nova's database", hint="see fournines status")
    compute: Compute | None = computes.get(nova.node)
    if compute is None:
        raise Refused(f"Nova has no compute service on {nova.node}", hint="it has never been deployed")
    return compute


async def _report(nova: Evacuation, before: Compute, context: Context) -> None:
    _tell(context, nova.node, before, await compute_in_nova(context, nova))


def _tell(context: Context, node: str, before: Compute, after: Compute) -> None:
    cluster, left = context.opened.cluster, []
    for server in after.servers:
        down = server.as_down(cluster, node)
        left.append(replace(down, reason=down.reason or REFUSED_BY_NOVA))
        context.notice(f"left on {node}: {left[-1]}")
    staying = {server.id for server in left}
    context.result["evacuated"] = [server.id for server in before.servers if server.id not in staying]
    context.result["left"] = [asdict(server) for server in left]
    context.notice(f"once {node} is repaired and on, run fournines node resume {node}")
