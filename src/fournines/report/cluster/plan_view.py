"""Print a plan: its waves, steps, nodes, reasons and diffs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from rich.console import Console
from rich.padding import Padding
from rich.text import Text

from fournines.blueprint.node_names import IN_FULL, grouped, name_list
from fournines.blueprint.steps import On
from fournines.engine.plan import Action, FileChange, Plan, PlannedStep
from fournines.report.cluster.tables import show_findings
from fournines.report.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line

_HOW = {On.ROLLING: "one at a time", On.FIRST: "on one node"}
_DIFF_STYLES = {"+": GOOD, "-": BAD, "@": "cyan"}


def show_plan(console: Console, plan: Plan, *, raw: bool = False) -> None:
    """Print the plan and a summary line. With ``raw``, reasons and conditions name their facts."""
    for number, wave in enumerate(plan.waves, start=1):
        console.print(line((f"wave {number}", STRONG)))
        for step in wave.steps:
            show_step(console, step, raw=raw)
    reasons = (f"{node}: {reason}" for node, reason in plan.skipped)
    for reason in grouped(reasons, dict(plan.skipped)):
        console.print(line(("will be skipped: ", DOUBTFUL), reason))
    if plan.disruptive and not plan.blocking:
        show_findings(console, plan.disruptive)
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
    how = f" ({_HOW[step.on]})" if step.on in _HOW else ""
    if step.batch > 1:
        how = f" (one at a time; compute nodes in batches of up to {step.batch})"
    _indented(console, line((step.name, STRONG), how, (f": {step.why}", QUIET)), 2)
    shown: set[tuple[tuple[str, ...], tuple[FileChange, ...]]] = set()
    for action in _merged([_as_shown(action, raw=raw) for action in step.actions]):
        _show_action(console, action, brief=(action.does, action.changes) in shown)
        shown.add((action.does, action.changes))


def _as_shown(action: Action, *, raw: bool) -> Action:
    if raw or (words := action.words) is None:
        return replace(action, words=None)
    return replace(action, reason=words.reason, precondition=words.precondition, gate=words.gate, words=None)


def _merged(actions: Sequence[Action]) -> Sequence[Action]:
    """In a step with many nodes, merge the actions that differ only in their node."""
    if len(actions) <= IN_FULL:
        return actions
    nodes: dict[Action, list[str]] = {}
    for action in actions:
        own = f"{action.node}: "
        key = replace(action, node="", reason=action.reason.replace(own, ""),
                      precondition=action.precondition.replace(own, ""))
        nodes.setdefault(key, []).append(action.node)
    return [replace(action, node=name_list(names)) for action, names in nodes.items()]


def _show_action(console: Console, action: Action, *, brief: bool) -> None:
    """With ``brief``, omit the requests, which an earlier node has too."""
    reason = action.reason.removeprefix(f"{action.node}: ")
    _indented(console, line((f"{action.node}  ", STRONG), reason), 4)
    if action.precondition:
        _indented(console, line(("only if: ", DOUBTFUL), action.precondition), 8)
    if brief:
        _indented(console, line(("the same as above", QUIET)), 8)
    else:
        for does in action.does:
            _indented(console, line((does, QUIET)), 8)
        for change in action.changes:
            _show_change(console, change)
    if action.gate:
        _indented(console, line(("then wait until: ", QUIET), action.gate), 8)


def _show_change(console: Console, change: FileChange) -> None:
    if change.secret and change.rewrites:
        _indented(console, line((f"{change.path}: a secret file, not shown", QUIET)), 8)
    for text in change.diff.splitlines():
        _indented(console, Text(text, style=_DIFF_STYLES.get(text[:1], "")), 10)


def _indented(console: Console, text: Text, columns: int) -> None:
    """Long lines wrap with a hanging indent on a terminal, and are not wrapped in a pipe."""
    if console.is_terminal:
        console.print(Padding(text, (0, 0, 0, columns), expand=False))
    else:
        console.print(Text(" " * columns).append_text(text), soft_wrap=True)
