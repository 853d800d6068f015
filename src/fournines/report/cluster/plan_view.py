"""Print a plan: its waves, steps, nodes, reasons and diffs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from rich.console import Console

from fournines.blueprint.node_names import IN_FULL, name_list
from fournines.blueprint.reasons import listed, of_nodes
from fournines.console import BAD, DOUBTFUL, QUIET, STRONG, count, indented, line
from fournines.engine.plan import Action, FileChange, Plan, PlannedStep
from fournines.report.cluster.plan_overview import diff_line, how, option_line, show_overview
from fournines.report.cluster.tables import show_findings


def show_plan(console: Console, plan: Plan, *, raw: bool = False, details: bool = False) -> None:
    """Print the overview, the steps and a summary line.

    ``details`` adds each action's requests, diffs and conditions. So does ``raw``, with which reasons and
    conditions name their facts.
    """
    show_overview(console, plan)
    for number, wave in enumerate(plan.waves, start=1):
        console.print(line((f"wave {number}", STRONG)))
        for step in wave.steps:
            if raw or details:
                show_step(console, step, raw=raw)
            else:
                _show_briefly(console, step)
    for reason in listed(of_nodes(dict(plan.skipped))):
        console.print(line(("will be skipped: ", DOUBTFUL), reason))
    if plan.blocking:
        show_findings(console, plan.blocking)
        console.print(line(("nothing will be done", BAD), " until this is fixed"))
    elif not plan.waves and plan.skipped:
        console.print("nothing to do on the reachable nodes")
    else:
        nodes = len({action.node for action in plan.actions})
        console.print(f"{count(len(plan.actions), 'action')} on {count(nodes, 'node')} "
                      f"in {count(len(plan.waves), 'wave')}")


def show_step(console: Console, step: PlannedStep, *, raw: bool = False) -> None:
    """Print a step and its actions."""
    indented(console, line((step.name, STRONG), how(step), (f": {step.why}", QUIET)), 2)
    shown: set[tuple[tuple[str, ...], tuple[FileChange, ...]]] = set()
    for action in _merged([_as_shown(action, raw=raw) for action in step.actions]):
        _show_action(console, action, brief=(action.does, action.changes) in shown)
        shown.add((action.does, action.changes))


def _show_briefly(console: Console, step: PlannedStep) -> None:
    """One line with the nodes. The reasons follow, unless the overview has the step's changes."""
    if all(action.changes for action in step.actions):
        nodes = name_list(action.node for action in step.actions)
        indented(console, line(step.name, (f" on {nodes}", QUIET)), 2)
        return
    by_reason: dict[str, list[str]] = {}
    for action in step.actions:
        by_reason.setdefault(_as_shown(action, raw=False).reason, []).append(action.node)
    indented(console, line(step.name), 2)
    for reason, names in by_reason.items():
        indented(console, line((f"{name_list(names)}  {reason}", QUIET)), 4)


def _as_shown(action: Action, *, raw: bool) -> Action:
    if not raw and (words := action.words) is not None:
        action = replace(action, reason=words.reason, precondition=words.precondition, gate=words.gate)
    again = "; checked again when the step runs" if action.is_tentative else ""
    return replace(action, reason=action.reason + again, words=None)


def _merged(actions: Sequence[Action]) -> Sequence[Action]:
    """In a step with many nodes, merge the actions that differ only in their node."""
    if len(actions) <= IN_FULL:
        return actions
    nodes: dict[Action, list[str]] = {}
    for action in actions:
        nodes.setdefault(replace(action, node=""), []).append(action.node)
    return [replace(action, node=name_list(names)) for action, names in nodes.items()]


def _show_action(console: Console, action: Action, *, brief: bool) -> None:
    """With ``brief``, omit the requests, which an earlier node has too."""
    indented(console, line((f"{action.node}  ", STRONG), action.reason), 4)
    if action.precondition:
        indented(console, line(("only if: ", DOUBTFUL), action.precondition), 8)
    if brief:
        indented(console, line(("the same as above", QUIET)), 8)
    else:
        for does in action.does:
            indented(console, line((does, QUIET)), 8)
        for change in action.changes:
            _show_change(console, change)
    if action.gate:
        indented(console, line(("then wait until: ", QUIET), action.gate), 8)


def _show_change(console: Console, change: FileChange) -> None:
    if change.diff:
        for text in change.diff.splitlines():
            indented(console, diff_line(text), 10)
    elif change.options:
        indented(console, line(change.path), 10)
        for option in change.options:
            indented(console, option_line(option), 12)
    elif change.secret and change.rewrites:
        indented(console, line((f"{change.path}: a secret file, not shown", QUIET)), 8)
