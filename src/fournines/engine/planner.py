"""Make a Plan from a Blueprint and a Snapshot. No I/O, and the same input gives the same plan."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial

from fournines.blueprint.files import NodeFile
from fournines.blueprint.node_names import name_list
from fournines.blueprint.requests import MakeDirectory, RemoveFile, Request, Unit, WriteFile
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import On, Step
from fournines.engine import graph, os_release
from fournines.engine.batches import batch_limit
from fournines.engine.compile import Blueprint
from fournines.engine.diff import Mask
from fournines.engine.fingerprint import fingerprint
from fournines.engine.observe import consulted
from fournines.engine.plan import Action, FileChange, Plan, PlannedStep, Wave, Words
from fournines.engine.review.contents import Comparison, Versions, compare, has_public_lines
from fournines.engine.review.interruptions import interruptions, notice
from fournines.engine.review.secrecy import References
from fournines.engine.steps.decide import (
    Decision,
    DecisionKind,
    decide,
    precondition_now,
    still_needed,
)
from fournines.engine.steps.desired_state import PathState, file_state
from fournines.engine.steps.service_steps import STAMPS
from fournines.engine.steps.step_order import INSTALL
from fournines.engine.steps.wording import Wording
from fournines.findings import Finding, Severity

Contents = Mapping[tuple[str, str], bytes]
"""The current content of files, by (node, path)."""
_Compare = Callable[[str, WriteFile, bool], Comparison]
_Decided = Mapping[str, tuple[Decision, ...]]
_NAMED = 3   # how many steps an error about an unreachable node lists


def make_plan(blueprint: Blueprint, snapshot: Snapshot, mask: Mask, old: Contents | None = None,
              references: References | None = None) -> Plan:
    """Plan the actions that bring the nodes to the blueprint.

    ``mask`` hides secrets in all text. ``old`` has the current content of files, for diffs. To learn which
    files to read, plan without it and call ``contents_to_read``. Without ``references``, nothing of a secret
    file is shown.
    """
    mask = cache(mask)   # many nodes have the same text
    known = references or References({})
    compared = cache(partial(compare, mask=mask, unchecked=known.unchecked))

    def diff_of(node: str, request: WriteFile, secret: bool) -> Comparison:
        before = (old or {}).get((node, request.path))
        if before is None:
            return Comparison()
        return compared(Versions(request.path, before, request.content, secret, known.of(node, request.path)))

    decided = _after_installing(blueprint, {step.name: decide(step, snapshot) for step in blueprint.steps})
    wording = Wording(snapshot, (probe.name for probe in blueprint.probes))
    waves = []
    for names in graph.levels(blueprint.needs):
        steps = [_planned(blueprint, blueprint.step(name), decided[name], snapshot, mask, diff_of, wording)
                 for name in names]
        if acting := tuple(step for step in steps if step.actions):
            waves.append(Wave(acting))
    facts = dict.fromkeys(fact for decisions in decided.values() for each in decisions
                          for fact in each.consulted)
    wrong_os = os_release.mismatches(blueprint.distro, blueprint.nodes, snapshot) if blueprint.distro else ()
    blocking = (*wrong_os, *_foreign_nodes(blueprint, snapshot), *_unreachable(blueprint, snapshot, decided))
    skipped = tuple((node, mask(str(snapshot.gone[node]))) for node in blueprint.nodes
                    if node in snapshot.gone and node in blueprint.computes)
    return Plan(blueprint.cluster, fingerprint(blueprint), tuple(waves), blocking,
                tuple((node, fact, mask(seen)) for node, fact, seen in facts), skipped)


def contents_to_read(plan: Plan) -> tuple[tuple[str, str], ...]:
    """The (node, path) of files whose content will change and may be shown."""
    return tuple(dict.fromkeys((action.node, change.path) for action in plan.actions
                               for change in action.changes if change.rewrites and not change.secret))


def secret_contents_to_read(plan: Plan, blueprint: Blueprint,
                            references: References) -> tuple[tuple[str, str], ...]:
    """The (node, path) of secret files that will change and are more than a key. Keys stay on their nodes."""
    changing = {(action.node, change.path) for action in plan.actions
                for change in action.changes if change.rewrites and change.secret}
    readable = []
    for node, files in blueprint.files.items():
        for file in files:
            place = (node, file.path)
            if place in changing and has_public_lines(file.content, references.of(*place)):
                readable.append(place)
    return tuple(readable)


def _after_installing(blueprint: Blueprint, decided: _Decided) -> _Decided:
    """A unit that is not enabled now may be once its package is installed, so keep the steps that disable."""
    installing = {each.node for each in decided.get(INSTALL, ()) if each.verdict is DecisionKind.ACT}

    def kept(step: Step, decision: Decision) -> Decision:
        disables = any(isinstance(each, Unit) and each.act == "disable" for each in step.do[decision.node])
        if not (disables and decision.node in installing and decision.verdict is DecisionKind.NOTHING):
            return decision
        return replace(decision, verdict=DecisionKind.ACT, because="a new package may enable it",
                       is_tentative=True)

    return {step.name: tuple(kept(step, each) for each in decided[step.name]) for step in blueprint.steps}


def _planned(blueprint: Blueprint, step: Step, decisions: Sequence[Decision], snapshot: Snapshot, mask: Mask,
             diff_of: _Compare, wording: Wording) -> PlannedStep:
    actions = []
    since = " of the last progress" if step.until and step.until.meter else ""
    within = f" (within {step.until.timeout_s:g} s{since})" if step.until else ""
    gate = f"{step.until.holds}{within}" if step.until else ""
    desired = Words("", wording.condition(step.only_if) if step.only_if else "",
                    wording.condition(step.until.holds) + within if step.until else "")
    for decision in decisions:
        node = decision.node
        if decision.verdict is not DecisionKind.ACT or _is_skipped(blueprint, snapshot, step, node):
            continue
        requests = still_needed(step.do[node], snapshot, node)
        first = [step.pause[node].hold.name] if node in step.pause else []
        if node in step.handover:
            first.append(f"if needed, {step.handover[node].name}")
        actions.append(Action(
            step.name, node, mask(decision.because),
            (*first, *(mask(request.describe()) for request in requests if not _is_bookkeeping(request))),
            changes=_changes(blueprint, requests, snapshot, node, diff_of),
            precondition=mask(precondition_now(step.only_if, snapshot, node)) if step.only_if else "",
            gate=gate, words=_words(step, decision, desired, wording, mask),
            is_tentative=decision.is_tentative))
    batch = 0
    if step.on is On.ROLLING and any(action.node in blueprint.computes for action in actions):
        actions.sort(key=lambda action: action.node in blueprint.computes)
        batch = _batch(blueprint, step)
    interrupted = dict.fromkeys(item for action in actions for item in interruptions(step, action.node))
    return PlannedStep(step.name, step.on, step.why, tuple(actions), batch, tuple(interrupted), notice(step))


def _words(step: Step, decision: Decision, desired: Words, wording: Wording, mask: Mask) -> Words:
    """``desired`` has the step's conditions, which are the same for every node."""
    node, precondition = decision.node, desired.precondition
    reason = mask(decision.because)   # masking is slow, and this text is cached
    if step.unless is not None and wording.is_raw(reason):
        reason = mask(wording.found(step.unless, node))
    unmet = ""
    if step.only_if is not None and wording.holds(step.only_if, node):
        precondition += " (holds)"
    elif step.only_if is not None:
        unmet = wording.found(step.only_if, node)
        precondition += f" (not yet: {unmet})"
    return Words(reason, mask(precondition), mask(desired.gate), mask(unmet))


def _is_skipped(blueprint: Blueprint, snapshot: Snapshot, step: Step, node: str) -> bool:
    """Whether the node is an unreachable compute. A step that must run on some one node is never skipped."""
    return node in blueprint.computes and node in snapshot.gone and step.on is not On.FIRST


def _batch(blueprint: Blueprint, step: Step) -> int:
    """The largest batch of compute-only nodes. It is 1 if the precondition of one depends on another."""
    computes = [node for node in step.do if node in blueprint.computes]
    coupled = any(other != node and other in blueprint.computes for node in computes
                  for other, _ in consulted((step.only_if,), node, blueprint.nodes))
    return 1 if coupled else batch_limit(len(computes))


def _is_bookkeeping(request: Request) -> bool:
    """Whether the request is about one of the engine's own stamps, which plans do not show."""
    return isinstance(request, WriteFile | RemoveFile) and request.path.startswith(STAMPS)


def _changes(blueprint: Blueprint, requests: Sequence[Request], snapshot: Snapshot, node: str,
             diff_of: _Compare) -> tuple[FileChange, ...]:
    desired: dict[str, NodeFile] = {item.path: item for item in blueprint.files[node]}
    changes = []
    for request in requests:
        if not isinstance(request, WriteFile | MakeDirectory) or _is_bookkeeping(request):
            continue
        secret = request.path in desired and desired[request.path].secret
        compared = diff_of(node, request, secret) if isinstance(request, WriteFile) else Comparison()
        seen = file_state(snapshot, node, request.path)
        rewrites = isinstance(request, WriteFile) and seen is not None and bool(seen.sha256)
        desired_state = PathState.of_request(request)
        change = FileChange(request.path, desired_state.drift_from(seen), compared.diff, secret, rewrites,
                            compared.options, compared.unmanaged)
        if seen is None:
            change = replace(change, kind="new")
        elif rewrites and seen.sha256 != desired_state.sha256:
            change = replace(change, kind="content")
        changes.append(change)
    return tuple(changes)


def _foreign_nodes(blueprint: Blueprint, snapshot: Snapshot) -> tuple[Finding, ...]:
    """One finding for all nodes whose owner file names another secret store."""
    claims = [(node, item) for node, items in blueprint.files.items() for item in items if item.claims]
    seen = [(node, item, file_state(snapshot, node, item.path)) for node, item in claims]
    foreign = {node: item.path for node, item, state in seen
                 if state is not None and state.sha256 != item.sha256}
    if not foreign:
        return ()
    return (Finding(
        Severity.ERROR, f"deployed with another secret store: {name_list(foreign)}",
        remedy="that store is in .fournines/CLUSTER beside the cluster file that was applied. Apply that "
               "file, or copy the folder here. To deploy a node from scratch, remove "
               f"{next(iter(foreign.values()))} on it",
        detail="with new secrets, the services could not authenticate to one another"),)


def _unreachable(blueprint: Blueprint, snapshot: Snapshot,
                 decided: Mapping[str, Sequence[Decision]]) -> tuple[Finding, ...]:
    """One finding for each unreachable node that a decision needs.

    A compute-only node's own actions need no decision, because the node is skipped.
    """
    undecided: dict[str, None] = {}
    needed: set[str] = set()
    for step in blueprint.steps:
        for each in decided[step.name]:
            if each.verdict is DecisionKind.UNKNOWN and not _is_skipped(blueprint, snapshot, step, each.node):
                undecided[step.name] = None
                needed.update((each.node, *(node for node, _, _ in each.consulted)))
    if not undecided:
        return ()
    more = f" and {len(undecided) - _NAMED} other steps" if len(undecided) > _NAMED else ""
    return tuple(Finding(Severity.ERROR, f"{node} is {snapshot.gone[node]}", where=node,
                         remedy="bring it back, or remove it from the cluster file; nothing is changed while "
                                "the state of a member is unknown",
                         detail=f"cannot be planned: {', '.join(list(undecided)[:_NAMED])}{more}")
                 for node in blueprint.nodes
                 if node in snapshot.gone and (node in needed or node not in blueprint.computes))
