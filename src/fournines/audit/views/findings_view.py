"""Show an audit: what to fix first, the findings grouped by cause, and an account of all files."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from rich.console import Console

from fournines.audit.baseline import IN_BASELINE
from fournines.audit.coverage import Coverage
from fournines.audit.evaluate import Audit, Violation
from fournines.audit.rule import RULES, Effect, Rule
from fournines.console import BAD, DOUBTFUL, GOOD, QUIET, STRONG, count, line
from fournines.findings import Severity

_STYLES = {Severity.ERROR: BAD, Severity.WARNING: DOUBTFUL, Severity.INFO: QUIET}
_NOUNS = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.INFO: "note"}
_FIRST = 5    # rules in the list of what to fix first
_LISTED = 3   # further findings of a group, and skipped files, that are listed without --verbose
_NAMED = 10   # the same for skipped files that look like configuration


def show_audit(console: Console, audit: Audit, *, verbose: bool = False, notes: bool = True) -> None:
    """Print the findings, worst first.

    ``verbose`` lists every place and every file. Without ``notes``, those are only counted.
    """
    serious = [group for group in audit.groups if group[0].severity is not Severity.INFO]
    groups = audit.groups if notes else serious
    _show_first(console, serious)
    heading = None
    for group in groups:
        first = group[0]
        # A note is only a hint, so it does not get the heading of its rule's worst effect.
        label = "" if first.severity is Severity.INFO else first.rule.effect.label
        if heading != (heading := (first.severity, label)):
            console.print(line((f"{first.severity}: " if label else "notes", _STYLES[first.severity]),
                               (label, STRONG)))
        _show_group(console, group, verbose)
    accepted = [verdict for verdict in audit.verdicts
                if verdict.accepted and (verbose or verdict.accepted != IN_BASELINE)]
    if accepted:
        console.print(line(("accepted", STRONG)))
    for verdict in accepted:
        console.print(line((f"  {verdict.rule.id} {verdict.place}: {_safe(verdict.what)}: because "
                            f"{_safe(verdict.accepted)}", QUIET)))
    if unlisted := len(audit.groups) - len(groups):
        console.print(line((f"{count(unlisted, 'note')} not shown: add --notes", QUIET)))
    if audit.verdicts:
        console.print()
    console.print(summary(audit, verbose=verbose))


def summary(audit: Audit, *, verbose: bool = False) -> str:
    """The lines that end every audit: what was read, skipped and not understood, and the totals."""
    groups = Counter(group[0].severity for group in audit.groups)
    totals = [count(groups[severity], _NOUNS[severity]) for severity in Severity if groups[severity]]
    result = ", ".join(totals) or ("nothing was audited" if audit.evaluated_nothing else "nothing found")
    if len(audit.open) > groups.total():
        result += f" at {len(audit.open)} places"
    accepted = Counter("in the baseline" if verdict.accepted == IN_BASELINE else "accepted"
                       for verdict in audit.verdicts if verdict.accepted)
    result += "".join(f", {number} {what}" for what, number in sorted(accepted.items()))
    account = coverage_lines(audit.coverage, verbose=verbose) if audit.coverage else ()
    return "\n".join((*account, f"{result}: {count(audit.files, 'file')} of {count(audit.nodes, 'node')}, "
                                f"{count(len(RULES), 'rule')}"))


def coverage_lines(coverage: Coverage, *, verbose: bool = False) -> Iterator[str]:
    """Say what was read, skipped, unreadable and not understood."""
    def listed(items: Sequence[str], most: int = _LISTED) -> Iterator[str]:
        shown = items if verbose else items[:most]
        yield from (f"  {_safe(item)}" for item in shown)
        if len(shown) < len(items):
            yield f"  and {len(items) - len(shown)} more (--verbose lists them)"

    kinds = f" ({_counted(Counter(coverage.read.values()).most_common())})" if coverage.read else ""
    yield f"read: {count(len(coverage.read), 'file')}{kinds}"
    if verbose:
        yield from listed([f"{shown}: {kind}" for shown, kind in coverage.read.items()])
    others = f", {len(coverage.other_files)} of them in no audited format" if coverage.other_files else ""
    yield f"skipped: {count(len(coverage.skipped) + len(coverage.other_files), 'file')}{others}"
    every = verbose or len(coverage.other_files) <= _LISTED
    yield from listed([f"{each.shown}: {each.why}" for each in coverage.skipped])
    yield from listed([f"{shown}: not an audited format"
                       for shown in (coverage.other_files if every else coverage.like_configuration)], _NAMED)
    if coverage.unread:
        yield f"could not be read: {count(len(coverage.unread), 'path')} (AUD001)"
    lines = sum(coverage.not_understood.values())
    where = f" in {count(len(coverage.not_understood), 'file')} (AUD002)" if lines else ""
    yield f"not understood: {count(lines, 'line')}{where}"
    if coverage.not_evaluated:
        yield f"Pacemaker elements that are not evaluated: {_counted(coverage.not_evaluated.items())}"


def show_rule(console: Console, rule: Rule) -> None:
    """Print everything about one rule."""
    console.print(line((rule.id, STRONG), " ", (rule.severity, _STYLES[rule.severity]), f" {rule.title}"))
    rows = [("risk", rule.effect.label), ("why", rule.consequence), ("fix", rule.fix),
            ("source", rule.source), ("versions", rule.versions), ("errata", ", ".join(rule.errata))]
    for name, text in rows:
        if text:
            console.print(line((f"{name:>9}  ", QUIET), text))


def _show_first(console: Console, groups: Sequence[Sequence[Violation]]) -> None:
    """List the worst rules, if the findings are too many for one screen."""
    if len(groups) <= _FIRST:
        return
    by_rule: dict[str, list[Violation]] = {}
    for group in groups:
        by_rule.setdefault(group[0].rule.id, []).extend(group)
    console.print(line(("fix first", STRONG)))
    for number, verdicts in enumerate(list(by_rule.values())[:_FIRST], 1):
        first = verdicts[0]
        console.print(line(f"  {number}. ", (f"{first.severity:<7} ", _STYLES[first.severity]),
                           (f"{first.rule.id} ", QUIET), first.rule.title,
                           (f" ({count(len(verdicts), 'place')})", QUIET)))
    console.print()


def _show_group(console: Console, group: Sequence[Violation], verbose: bool) -> None:
    first = group[0]
    places = f" ({len(group)} places)" if len(group) > 1 else ""
    console.print(line((f"  {first.rule.id} ", QUIET), f"{_safe(str(first.place))}: {_safe(first.what)}",
                       (places, STRONG)))
    # Name every file that was not audited, and any other repeat that says something new.
    if verbose or first.rule.effect is Effect.UNKNOWN:
        more = list(group[1:])
    else:
        distinct = {verdict.what: verdict for verdict in reversed(group)}
        more = [verdict for verdict in group[1:] if distinct[verdict.what] is verdict]
        more = (more or list(group[1:]))[:0 if first.severity is Severity.INFO else _LISTED]
    for verdict in more:
        what = f": {_safe(verdict.what)}" if verdict.what != first.what else ""
        rule = f"{verdict.rule.id} " if verdict.rule is not first.rule else ""
        console.print(line((f"         also {rule}{_safe(str(verdict.place))}{what}", QUIET)))
    console.print(line(("         fix: ", QUIET), (_safe(first.fix), GOOD)))


def _counted(items: Iterable[tuple[str, int]]) -> str:
    return ", ".join(f"{name} {number}" for name, number in items)


def _safe(text: str) -> str:
    """Audited files and their names may contain control characters."""
    return "".join(character if character.isprintable() else "?" for character in text)
