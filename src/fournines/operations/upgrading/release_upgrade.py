"""Move a running cloud to the next OpenStack release, or back before the point of no return.

The new release is installed beside the old one, so a service moves by a restart with its new files. Every
stage asks the nodes what is left, and the controllers record whether the way back is still open.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby, pairwise

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.requests import RemoveFile, Request, Run, WriteFile
from fournines.blueprint.steps import On, Step, files_of
from fournines.cluster.config.renamed import with_former_names
from fournines.cluster.config.rules import services_of
from fournines.cluster.file import version_of
from fournines.cluster.timers import derive
from fournines.cluster.topology import Wheels
from fournines.cluster.wheels import with_files_in
from fournines.distros import platform_of
from fournines.engine import graph
from fournines.engine.apply import COMES_LATE_S
from fournines.engine.compile import Blueprint
from fournines.engine.environment import install
from fournines.engine.steps.step_order import INSTALL
from fournines.errors import Refused
from fournines.layers import SPECS
from fournines.layers.common.layer import Site
from fournines.layers.common.lifecycle import Daemon, Migrations
from fournines.operations.backup.taking import backup
from fournines.operations.context import Opened
from fournines.operations.operation import Apply, Context, Local, Stage, Steps
from fournines.operations.record import applied, releases
from fournines.operations.record.releases import Progress
from fournines.operations.settled import first_difference, pending_changes, require_settled

_FAILURE = "Result: Failure"
_HIDE = 'for f in $1; do [ ! -e "$f" ] || mv "$f" "${f%/*}/.${f##*/}" || exit; done'
_UNHIDE = 'for f in ${1%/*}/.${1##*/}; do [ ! -e "$f" ] || mv "$f" "${f%/*}/${f##*/.}" || exit; done'


def migrations(context: Context) -> list[Migrations]:
    """Of the layers that have schemas."""
    return [life.upgrade.migrations for life in context.lifecycles.values() if life.upgrade.migrations]


def holds_meanwhile(schemas: Sequence[Migrations], invariant: Invariant) -> bool:
    """Whether the invariant can hold while old and new servers run."""
    return all(each.holds_meanwhile(invariant) for each in schemas)


def while_mixed(site: Site, schemas: Sequence[Migrations], node: str, blueprint: Blueprint) -> Blueprint:
    """The blueprint for the time in which old and new servers run."""
    for each in schemas:
        blueprint = replace(blueprint, steps=each.expand(site, node, blueprint.steps),
                            invariants=tuple(filter(each.holds_meanwhile, blueprint.invariants)))
    return blueprint


def data_migrations(context: Context) -> list[Stage]:
    """They come last, when no old server is left."""
    data = sum((each.finish(context.site) for each in migrations(context)), Work())
    return [Steps("run the online data migrations", data)] if data.steps else []


async def forward(context: Context, old: str, progress: Progress | None, *, pause: bool) -> list[Stage]:
    """With ``pause``, the stages end before the point of no return."""
    new = context.opened.cluster.release
    _refuse_impossible(context, old, progress, pause)
    context.opened = replace(context.opened, upgrading=True)
    await context.skip_lost_computes(f"They keep release {old} until the next apply")
    context.result.update(old_release=old, new_release=new)
    before, first = await _as_applied(context, old), context.site.controllers[0]
    stages: list[Stage] = [Steps(f"install {new} beside {old}", _installation(context), batched=True)]
    if progress is None:
        await _require_settled(before)
        stages += [Local(f"run the upgrade checks of {new}", _check), *await _backup(before)]
    if progress is None or not progress.is_final:
        begin = _record(context, Progress(old, new)) + _old_defaults(before.site, _HIDE, (first,))
        stages += [Steps("record the start of the upgrade", begin), _first_controller(context, first)]
    if pause:
        return [*stages, Local("stop here", partial(_tell_of_pause, first, old))]
    final = replace(_record(context, Progress(old, new, is_final=True)),
                    destroys=(f"the way back to {old}, at the point of no return",))
    mixed = partial(while_mixed, context.site, migrations(context), first)
    return [
        *stages,
        Steps(f"point of no return: from here, only a restore leads back to {old}",
              final.then(_old_defaults(before.site, _HIDE, context.site.controllers))),
        Apply(f"move the other services and nodes to {new}", every_node=True,
              adapt=lambda blueprint: _in_order(releases.daemons(context.opened.cluster), mixed(blueprint))),
        *_unpin(context), Apply("contract the schemas, and restart what pinned its RPC version"),
        *data_migrations(context), *_retire(context, before.site), _end(context)]


async def back(context: Context, progress: Progress) -> list[Stage]:
    """``rollback``, to the pins that the old release had."""
    return rollback(context, progress, (await _as_applied(context, progress.old)).opened.cluster.wheels)


def rollback(context: Context, progress: Progress, wheels: Wheels | None = None) -> list[Stage]:
    """The schemas stay expanded, which the old release tolerates. ``wheels`` are those of the old one."""
    if progress.is_final:
        raise Refused(f"the upgrade to {progress.new} has passed its point of no return",
                      hint="finish it with fournines upgrade. Only fournines restore, with the backup that "
                           f"the upgrade took, leads back to {progress.old}")
    context.opened = replace(context.opened, upgrading=True)
    context.result.update(old_release=progress.new, new_release=progress.old)
    before, after = at_release(context, progress.old, wheels), at_release(context, progress.new).blueprint
    if context.opened.cluster.release != progress.old:
        context.notice(f"afterwards, write release: {progress.old} in {context.opened.file} again")
    return [Steps(f"restore the default policies of {progress.old}",
                  _old_defaults(before.site, _UNHIDE, context.site.controllers)),
            Apply(f"return to {progress.old}", before.opened, partial(_without_files_of, after)),
            _end(context)]


def _refuse_impossible(context: Context, old: str, progress: Progress | None, pause: bool) -> None:
    cluster = context.opened.cluster
    if progress and progress.new != cluster.release:
        raise Refused(f"the upgrade from {old} to {progress.new} is unfinished",
                      hint=f"write release: {progress.new} to continue it"
                           + ("" if progress.is_final else ", or run fournines upgrade --rollback"))
    if old not in cluster.platform.release.upgrades_from:
        between = [name for name in cluster.platform.release.upgrades_from
                   if old in platform_of(name).release.upgrades_from]
        raise Refused(f"the nodes run release {old}, whose databases cannot be migrated to {cluster.release}",
                      hint=f"upgrade to {between[0]} first" if between else f"write release: {old} again")
    movable = cluster.platform.release.upgrades_from[old]
    if added := [name for name in services_of(cluster) if name not in movable]:
        raise Refused(f"release {old} has no service {added[0]}",
                      hint="take it out of the file, and add it with fournines apply after the upgrade")
    if cluster.pattern("api") == "active-passive":
        raise Refused("active-passive APIs have no second server, so they have no rolling upgrade",
                      hint=f"take a backup with release: {old}, and restore it with {cluster.release}")
    if pause and progress and progress.is_final:
        raise Refused("the upgrade is already past the first controller", hint="leave --stop-after-first out")


async def _as_applied(context: Context, release: str) -> Context:
    """The same file with the former release, and the pins with which that was applied."""
    opened, store = context.opened, context.store
    copies = await applied.read(applied.controllers(opened, context.nodes), store.identity)
    record = copies.newest(store.contents)
    version = (version_of(record.completed, SPECS, store.contents.edition,
                          second=opened.cluster.is_second_site) if record and record.completed else None)
    if version is None or version.cluster.release != release:
        return at_release(context, release)
    return at_release(context, release, with_files_in(opened.file.parent, version.cluster.wheels))


def at_release(context: Context, release: str, wheels: Wheels | None = None) -> Context:
    """The same file with another release, and these wheels instead of the file's."""
    opened: Opened = context.opened
    if release != opened.cluster.release:
        former = replace(opened.cluster, release=release, wheels=wheels or Wheels())
        cluster = with_former_names(opened.cluster, former)
        opened = replace(opened, cluster=cluster, timers=derive(cluster))
    return replace(context, opened=opened, result={})


async def _require_settled(before: Context) -> None:
    """Scheduled backups hold the cluster file, so their settings always differ by now."""
    before.blueprint = replace(before.blueprint, steps=tuple(
        replace(step, do={}) if step.name == files_of("backup") else step for step in before.blueprint.steps))
    pending, old = await pending_changes(before), before.opened.cluster.release
    if not pending.blocking and (step := first_difference(pending)):
        raise Refused(f"besides the release, the nodes differ from the cluster file, beginning with {step}",
                      hint=f"nothing was changed. Run fournines apply with release: {old} first")
    await require_settled(before, pending)


def _installation(context: Context) -> Work:
    return _only(context.blueprint, {name: context.blueprint.step(name) for name in (INSTALL, install.STEP)})


def _only(blueprint: Blueprint, steps: Mapping[str, Step]) -> Work:
    """These steps, in the order that the blueprint gives them."""
    needs = blueprint.needs
    return Work(tuple(replace(step, needs=tuple(sorted(graph.ancestors(needs, name) & steps.keys())))
                      for name, step in steps.items()))


async def _check(context: Context) -> None:
    """oslo.upgradecheck exits with 1 for a warning and 2 for a failure. A crash prints no results."""
    node = context.site.controllers[0]
    requests = [each for layer in migrations(context) if layer.checks for each in layer.checks(context.site)]
    false_alarms = [name for layer in migrations(context) for name in layer.false_alarms]
    for request in requests:
        if request.user in context.site.release.broken_checks:
            context.notice(f"the upgrade check of {request.user} is left out: it is broken in this release")
            continue
        [reply] = await context.nodes[node].ask([request])
        done = reply if isinstance(reply, dict) else {"stderr": getattr(reply, "reason", "")}
        name = " ".join([word for word in request.argv if not word.startswith("--")][-3:])
        printed = context.mask(str(done.get("stdout", "")).strip())
        results = _not_passed(printed, false_alarms)
        warns = done.get("rc") == 1 and "Upgrade Check Results" in printed
        names_failures = done.get("rc") == 2 and _FAILURE in printed
        if (warns or names_failures) and _FAILURE not in results:
            if results:
                context.notice(f"{name} warns:\n{results}")
        elif done.get("rc") != 0:
            reason = results or printed or context.mask(str(done["stderr"]))[-2000:]
            raise Refused(f"{node}: {name} failed:\n{reason}",
                          hint="no service or database was changed. Fix that, then upgrade again")


def _not_passed(table: str, false_alarms: Collection[str]) -> str:
    """The cells of oslo.upgradecheck's table that have a warning or a failure."""
    lines: list[str] = []
    for cell in re.split(r"(?m)^\+-+\+$", table):
        is_false_alarm = any(f"Check: {name} " in cell for name in false_alarms)
        if re.search("Result: (?!Success)", cell) and not is_false_alarm:
            lines += (line.strip("|").rstrip() for line in cell.strip().splitlines())
    return "\n".join(lines)


async def _backup(before: Context) -> list[Stage]:
    """As ``fournines backup`` takes it, into the current directory."""
    async def run(stage: Local, context: Context) -> None:
        await stage.run(replace(before, stop=context.stop))
        context.result["backup"] = before.result

    return [Local(f"back up: {stage.title}", partial(run, stage))
            for stage in await backup().stages(before) if isinstance(stage, Local)]


def _on_each(name: str, nodes: Collection[str], request: Request, why: str) -> Work:
    return Work((Step(f"upgrade: {name}", On.EACH, dict.fromkeys(nodes, (request,)), why),))


def _record(context: Context, progress: Progress) -> Work:
    return _on_each("record its progress", context.site.controllers, progress.request(),
                    "any workstation can continue from the record, and apply refuses until it is gone")


def _retire(context: Context, old: Site) -> list[Stage]:
    """Without its link, the old environment goes at the next installation."""
    if old.release.environment is None:
        return []
    nodes = [node for node in context.nodes if node not in context.skipped]
    unlink = _on_each("remove the link of the old release", nodes,
                      Run(("rm", "-f", old.release.environment.link)), "its commands do not fit the schemas")
    return [Steps(f"retire {old.release.name}", unlink)]


def _end(context: Context) -> Stage:
    return Steps("record the end of the upgrade", _on_each(
        "remove its record", context.site.controllers, RemoveFile(releases.RECORD), "apply may run again"))


def _old_defaults(old: Site, script: str, nodes: Collection[str]) -> Work:
    """oslo.policy skips files whose names begin with a dot, and then uses the defaults in the code."""
    if not old.release.default_policies:
        return Work()
    return _on_each("rename the packaged default policies", nodes,
                    Run(("sh", "-c", script, "sh", old.release.default_policies)),
                    f"they are those of {old.release.name}, and would override another release's")


def _in_order(daemons: Sequence[Daemon], blueprint: Blueprint) -> Blueprint:
    """Each group of units restarts after the one before it has finished on all nodes."""
    groups = [{each.unit for each in members} for _, members in groupby(daemons, lambda each: each.group)]
    steps = {step.name: step for step in blueprint.steps}
    for earlier, later in pairwise(groups):
        done = tuple(name for name, step in steps.items() if step.unit in earlier)
        steps |= {name: replace(step, needs=(*step.needs, *done))
                  for name, step in steps.items() if step.unit in later}
    order = graph.levels({name: step.needs for name, step in steps.items()})
    return replace(blueprint, steps=tuple(steps[name] for wave in order for name in wave))


def _first_controller(context: Context, node: str) -> Stage:
    """Only the services that can return, with the expansion of their schemas."""
    daemons = [each for each in releases.daemons(context.opened.cluster) if each.can_return]
    whole, schemas = context.blueprint, migrations(context)
    moving = {name for daemon in daemons for name in whole.unit_steps[daemon.unit]}
    mixed = _in_order(daemons, while_mixed(context.site, schemas, node, whole))
    own = {step.name: replace(step, do={node: step.do[node]})
           for step in mixed.steps if step.name in moving}
    needed = {name for step in own.values() for name in step.needs}
    expansions = {step.name: step for step in mixed.steps
                  if step.name in needed - own.keys() and step.do != whole.step(step.name).do}
    names = name_list(dict.fromkeys(each.group for each in daemons))
    return Steps(f"expand the schemas of {names}, and move them on {node}", _only(mixed, expansions | own),
                 COMES_LATE_S, awaits=partial(holds_meanwhile, schemas))


async def _tell_of_pause(node: str, old: str, context: Context) -> None:
    context.result["stopped_after"] = node
    context.notice(f"stopped after {node}. fournines upgrade continues, and fournines upgrade --rollback "
                   f"returns to {old}")


def _unpin(context: Context) -> list[Stage]:
    """They have cached the oldest version among their peers. Without its stamp, a unit is restarted."""
    blueprint = context.blueprint
    units = {each.unit for each in releases.daemons(context.opened.cluster) if each.pins_rpc}
    do: dict[str, tuple[Request, ...]] = {}
    for name, by_node in blueprint.stamps.items():
        for node, stamp in by_node.items() if blueprint.step(name).unit in units else ():
            do[node] = (*do.get(node, ()), RemoveFile(stamp.path))
    step = Step("upgrade: mark units for a restart", On.EACH, do, "they still speak the old RPC version")
    return [Steps("release the RPC versions", Work((step,)), batched=True)] if do else []


def _without_files_of(other: Blueprint, blueprint: Blueprint) -> Blueprint:
    """A step that gives a unit its files also removes those that only the other release gives it."""
    extra = {node: {each.path for each in other.files[node]} - {each.path for each in blueprint.files[node]}
             for node in blueprint.nodes}
    theirs = {step.name: step.do for step in other.steps}
    return replace(blueprint, steps=tuple(replace(step, do={
        node: (*(RemoveFile(each.path) for each in theirs.get(step.name, {}).get(node, ())
                 if isinstance(each, WriteFile) and each.path in extra[node]), *requests)
        for node, requests in step.do.items()}) for step in blueprint.steps))
