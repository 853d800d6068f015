"""Replace reinstalled nodes, and remove nodes that have left the cluster file.

Both make the remaining members forget the nodes, change the record of members, and apply the file. The record
changes last, so a repeated run knows from it whether only the apply is left.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial

from fournines.blueprint import out_for_repair
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact
from fournines.blueprint.steps import On, Step
from fournines.cluster.wording import proposal
from fournines.errors import Refused
from fournines.layers.common.departure import Departure
from fournines.layers.common.lifecycle import Forget, Prepare
from fournines.operations.nodes import roster
from fournines.operations.nodes.roster import Roster, Survey
from fournines.operations.nodes.stopping import running_nodes, stop_services
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps


def replace_nodes(*names: str) -> Operation:
    """Admit reinstalled nodes to every layer again. They may have other addresses than before."""
    names = tuple(dict.fromkeys(names))
    return Operation(f"replace {name_list(names)}", partial(_replace, names),
                     f"Replace {name_list(names)}?", repairs=True)


def remove_nodes(*names: str) -> Operation:
    """Take nodes that are no longer in the cluster file out of every layer, whether they run or not."""
    names = tuple(dict.fromkeys(names))
    return Operation(f"remove {name_list(names)}", partial(_remove, names), f"Remove {name_list(names)}?",
                     repairs=True)


async def _replace(names: tuple[str, ...], context: Context) -> Sequence[Stage]:
    cluster = context.opened.cluster
    known = [node.name for node in cluster.nodes]
    for name in names:
        if name not in known:
            raise Refused(f"the cluster file has no node {name}", hint=proposal(name, known))
    found = await _survey(context, names)
    for name in names:
        if name not in found.recorded:
            raise Refused(f"{name} has never been a member", hint="run fournines apply, which adds it")
        if name not in found.blank | found.deployed:
            raise Refused(f"{name} was deployed with another secret store", hint="reinstall it first")
    blank = tuple(name for name in names if name in found.blank)
    if not blank and found.joining.isdisjoint(names):
        context.notice(f"{name_list(names)}: not reinstalled, so there is nothing to replace")
        return ()
    after = found.roster.next([cluster.node(name) if name in blank else node
                               for name, node in found.recorded.items()], found.roster.joining.union(blank))
    return _stages(context, found, after, _departure(found, blank, returns=True))


async def _remove(names: tuple[str, ...], context: Context) -> Sequence[Stage]:
    if listed := [node.name for node in context.opened.cluster.nodes if node.name in names]:
        raise Refused(f"still in the cluster file: {name_list(listed)}",
                      hint=f"delete the entry from {context.opened.file} first")
    found = await _survey(context, ())
    members = [name for name in names if name in found.recorded]
    earlier = context.remember("removed", members)
    if unknown := [name for name in names if name not in (*members, *earlier)]:
        if found.departed:
            raise Refused(f"{unknown[0]} is not a member", hint=proposal(unknown[0], [*found.departed]))
        context.notice(f"{name_list(unknown)}: not a member, so there is nothing to remove")
        if not earlier:
            return ()
    # An arbitrator must keep voting until the apply has restarted every Corosync without it.
    arbitrators = tuple(name for name in members if found.recorded[name].arbitrator)
    others = tuple(name for name in names if name not in arbitrators)
    leaving = tuple(name for name in others if name in members)
    after = found.roster.next([node for node in found.roster.nodes if node.name not in leaving],
                              found.roster.joining)
    departure = _departure(found, leaving, returns=False)
    departure = replace(departure, running=await running_nodes(context, departure))
    stages = _stages(context, found, after, departure, *_delete_machines(context, "machines", others))
    if any(isinstance(stage, Apply) for stage in stages):
        stages += _delete_machines(context, "arbitrator", arbitrators)
    return stages


def _delete_machines(context: Context, what: str, names: tuple[str, ...]) -> tuple[Stage, ...]:
    if not names or not context.location.is_disposable:
        return ()
    return (Local(f"delete the {context.location.via}'s {what}", partial(_discard, names)),)


async def _discard(names: tuple[str, ...], context: Context) -> None:
    cluster = context.opened.cluster
    for name in names:
        await asyncio.to_thread(context.location.discard_machine, cluster, name, context.notice)


async def _survey(context: Context, needed: tuple[str, ...]) -> Survey:
    """Only a compute-only node that is not ``needed`` may be unreachable."""
    found = await roster.survey(context.opened.cluster, context.blueprint, context.nodes)
    for name, why in found.gone.items():
        if name in needed:
            raise Refused(f"{name} is {why}", hint=(
                "install its operating system, with the addresses in the cluster file. If its SSH host key "
                "has changed, remove the former one with ssh-keygen -R, and log in once with ssh"))
        if name not in context.blueprint.computes:
            raise Refused(f"{name} is {why}", hint=(
                "bring it back, or take it out of the cluster file; nothing is changed while the state of a "
                "member is unknown"))
    if not found.recorded:
        raise Refused("no controller has a record of a running cluster",
                      hint="deploy it with fournines apply, or rebuild it with fournines restore")
    return found


def _departure(found: Survey, names: tuple[str, ...], *, returns: bool) -> Departure:
    recorded = found.recorded
    staying = tuple(node.name for node in found.cluster.nodes
                    if node.name in recorded and node.name in found.deployed)
    return Departure(replace(found.cluster, nodes=found.roster.nodes), names, staying, returns)


def departing(context: Context, departure: Departure) -> Work:
    """All that the layers do for the departure."""
    def work(phases: Iterable[Prepare | Forget]) -> Work:
        return context.in_phases(phases, lambda life: life.depart, departure)

    return work(Prepare).then(stop_services(context.site, departure)).then(work(Forget))


def _stages(context: Context, found: Survey, after: Roster, departure: Departure,
            *between: Stage) -> list[Stage]:
    stages: list[Stage] = []
    if departure.names:
        work = departing(context, departure).then(_end_repairs(context, departure))
        work = work.then(_record(found, after))
        lost = () if departure.returns else (f"the membership of {name_list(departure.names)}: only a "
                                             "reinstalled node can join again",)
        stages.append(Steps(f"forget {name_list(departure.names)}", work + Work(destroys=lost)))
    stages += between
    then = replace(found, roster=after)
    for finding in then.findings:
        context.notice(f"the cluster file cannot be applied yet: {finding.summary}; {finding.remedy}")
    if not then.findings:
        stages.append(Apply(opened=replace(context.opened, joining=then.joining)))
    return stages


def _end_repairs(context: Context, departure: Departure) -> Work:
    """A replaced compute stays out for repair until it is resumed. A removed one stays in Ceph's blocklist,
    because it may still run copies of the evacuated servers."""
    names = [name for name in departure.names if name in context.repairs.computes]
    if not names:
        return Work()
    if departure.returns:
        for name in names:
            context.notice(f"{name} is out for repair. Afterwards, run fournines node resume {name}")
        return Work()
    for name in names:
        for address in context.repairs.computes[name].blocklisted:
            context.notice(f"once {name} is wiped, run on a controller: ceph osd blocklist rm {address}")
    controllers = departure.split(departure.before.controllers).staying
    return out_for_repair.written(context.repairs.excluding(*names), controllers,
                                  f"end the repair of {name_list(names)}", "it leaves the cluster")


def _record(found: Survey, after: Roster) -> Work:
    keepers = [name for name in found.copies if name in found.deployed]
    return Work((Step("members: update the record", On.EACH, dict.fromkeys(keepers, (after.request(),)),
                      "it tells apply which nodes are members",
                      unless=Fact(roster.PROBE, "serial", desired=after.serial)),), (roster.probe(keepers),))
