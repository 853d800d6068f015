"""Print the opening of a plan: what changes, which services restart, and what tenants will notice."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from posixpath import basename, dirname

from rich.console import Console
from rich.text import Text

from fournines.blueprint.node_names import name_list
from fournines.blueprint.steps import On, layer_of
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, indented, line
from fournines.engine.plan import FileChange, OptionChange, Plan, PlannedStep

_DIFF_STYLES = {"+": GOOD, "-": BAD, "@": "cyan"}
_NAMED_FILES = 5
_DIFF_LINES = 12
_OWN_SCRIPTS = ("/usr/lib/fournines/", "/usr/lib/ocf/")


@dataclass(slots=True)
class _Places:
    """The files and nodes that have one change."""

    paths: dict[str, None] = field(default_factory=dict)
    nodes: set[str] = field(default_factory=set)

    def add(self, path: str, node: str) -> None:
        self.paths[path] = None
        self.nodes.add(node)

    def heading(self, order: Sequence[str]) -> str:
        files = ", ".join(self.paths) if len(self.paths) <= _NAMED_FILES else count(len(self.paths), "path")
        return f"{files} on {name_list(node for node in order if node in self.nodes)}"


def show_overview(console: Console, plan: Plan, *, warnings: bool = True) -> None:
    """Print the parts that are not empty. ``warnings`` includes the cluster file's disruptive changes."""
    parts = (("Changes", [*_changes(plan)]), ("Restarts", [*_restarts(plan)]),
             ("What tenants will notice", [*_notices(plan, warnings)]))
    for title, lines in parts:
        if lines:
            console.print(line((title, STRONG)))
            for columns, text in lines:
                indented(console, text, columns)
            console.print()


def how(step: PlannedStep) -> str:
    """How the step goes through its nodes, in parentheses after a space. Empty if it takes all at once."""
    if step.batch > 1:
        return f" (one at a time; compute nodes in batches of up to {step.batch})"
    return {On.ROLLING: " (one at a time)", On.FIRST: " (on one node)"}.get(step.on, "")


def option_line(option: OptionChange) -> Text:
    """``[section] name: old -> new``."""
    name = f"[{option.section}] {option.name}: "
    if option.old == option.new:
        return line(name, _values(option.new), (" (a secret changes)", DOUBTFUL))
    return line(name, (_values(option.old), BAD), " -> ", (_values(option.new), GOOD))


def diff_line(text: str) -> Text:
    """One line of a unified diff, in its colour."""
    return Text(text, style=_DIFF_STYLES.get(text[:1], ""))


def _values(values: Sequence[str]) -> str:
    return "; ".join(value or '""' for value in values) or "(not set)"


def _in_order(nodes: Iterable[str]) -> list[str]:
    """Sorted so that ``cmp2`` comes before ``cmp10``."""
    return sorted(set(nodes), key=lambda node: (node.rstrip("0123456789"), len(node), node))


def _changes(plan: Plan) -> Iterator[tuple[int, Text]]:
    """Each distinct change once, under the files and nodes that have it."""
    options: dict[tuple[str, OptionChange], _Places] = {}
    diffs: dict[tuple[str, ...], _Places] = {}
    others: dict[str, _Places] = {}
    scripts = _Places()
    for action in plan.actions:
        for change in action.changes:
            if change.rewrites and change.path.startswith(_OWN_SCRIPTS):
                scripts.add(change.path, action.node)
            elif change.options and not change.unmanaged:
                folder = dirname(change.path)   # a service's files share it
                for option in change.options:
                    options.setdefault((folder, option), _Places()).add(change.path, action.node)
            elif change.diff and not change.unmanaged:
                changed = tuple(text for text in change.diff.splitlines()[2:] if text[:1] not in " @")
                diffs.setdefault(changed, _Places()).add(change.path, action.node)
            else:
                others.setdefault(_in_words(change), _Places()).add(change.path, action.node)
    order = _in_order(action.node for action in plan.actions)
    under: dict[str, list[Text]] = {}
    for (_, option), places in options.items():
        under.setdefault(places.heading(order), []).append(option_line(option))
    for changed, places in diffs.items():
        under.setdefault(places.heading(order), []).extend(_shortened(changed))
    for heading, lines in under.items():
        yield 2, line(heading)
        yield from ((4, text) for text in lines)
    for words, places in others.items():
        yield 2, line(places.heading(order), (f": {words}", QUIET))
    if scripts.paths:
        yield 2, line(f"{count(len(scripts.paths), 'script')} of Fournines will be updated: ",
                      (", ".join(map(basename, scripts.paths)), QUIET))


def _shortened(changed: Sequence[str]) -> list[Text]:
    lines = [diff_line(text) for text in changed[:_DIFF_LINES]]
    if left_out := len(changed) - len(lines):
        lines.append(line((f"and {count(left_out, 'more line')} (see --details)", QUIET)))
    return lines


def _in_words(change: FileChange) -> str:
    if change.kind == "new":
        return "new"
    if change.unmanaged:
        return "replaces what Fournines did not write (see --details)"
    if change.kind == "content":
        return "secret content changes" if change.secret else "content changes"
    return change.drift


def _restarts(plan: Plan) -> Iterator[tuple[int, Text]]:
    """The services of steps that act alike share a line."""
    services: dict[tuple[str, str, str], list[str]] = {}
    unmet: dict[str, None] = {}
    for step in plan.steps:
        nodes = name_list(_in_order(action.node for action in step.actions))
        where = f"on {nodes}{how(step) if step.actions[1:] else ''}"
        layer = layer_of(step.name)
        for interruption in step.interruptions:
            services.setdefault((layer, interruption.act, where), []).append(interruption.service)
        for action in step.actions if step.interruptions else ():
            if action.words and action.words.unmet:
                unmet[f"{step.name} is refused on {action.node} if this remains: {action.words.unmet}"] = None
                break
    for (_, act, where), names in services.items():
        listed = ", ".join(name.removesuffix(".service") for name in dict.fromkeys(names))
        yield 2, line(f"{act} ", (listed, STRONG), f" {where}")
    for text in unmet:
        yield 2, line(("warning: ", DOUBTFUL), text)


def _notices(plan: Plan, warnings: bool) -> Iterator[tuple[int, Text]]:
    notices = dict.fromkeys(step.notice for step in plan.steps if step.notice)
    for finding in plan.disruptive if warnings and not plan.blocking else ():
        yield 2, line(("warning: ", DOUBTFUL), finding.summary)
        if finding.remedy:
            yield 4, line((f"hint: {finding.remedy}", QUIET))
    for notice in notices:
        yield 2, line(notice)
    if not (notices or plan.disruptive) and any(step.interruptions for step in plan.steps):
        yield 2, line("no outage is expected")
