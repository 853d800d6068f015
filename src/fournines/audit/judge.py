"""Run the rules on a cloud. Accepted findings are marked, not dropped."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from hashlib import sha256

import fournines.audit.rules  # noqa: F401  registers the rules
from fournines.audit.change import Change
from fournines.audit.cloud import Cloud
from fournines.audit.coverage import Coverage, coverage_of
from fournines.audit.rule import RULES, Effect, Rule
from fournines.findings import Finding, Place, Severity

_EFFECTS = {effect: number for number, effect in enumerate(Effect)}
_RANKS = {severity: severity.rank for severity in Severity}


@dataclass(frozen=True, slots=True)
class Verdict:
    """One rule's finding at one place.

    accepted: the reason why it is accepted; empty if it is open.
    elsewhere: whether the cluster file or the baseline accepts it, rather than a comment in the file.
    origin: the node and the path on it, which stay the same wherever the files are copied.
    """

    rule: Rule
    severity: Severity
    place: Place
    what: str
    fix: str
    accepted: str = ""
    elsewhere: bool = False
    change: Change | None = None
    origin: str = ""

    @property
    def cause(self) -> tuple[str, Severity, str]:
        """Findings of one rule with the same severity and remedy have one cause, and are shown as one."""
        return self.rule.id, self.severity, self.fix

    @property
    def fingerprint(self) -> str:
        """Identifies the finding between runs. Line numbers are not part of it."""
        text = "\0".join((self.rule.id, self.severity, self.origin or self.place.file, self.what))
        return sha256(text.encode(errors="backslashreplace")).hexdigest()[:16]

    @property
    def finding(self) -> Finding:
        """The same in the currency of all parts."""
        return Finding(self.severity, self.what, self.fix, self.rule.consequence, self.place)

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"rule": self.rule.id, **self.finding.as_data(), "file": self.place.file,
                "line": self.place.line, "column": self.place.column,
                "effect": self.rule.effect, "accepted": self.accepted, "fingerprint": self.fingerprint}


@dataclass(frozen=True, slots=True)
class Audit:
    """``verdicts`` worst first; ``files`` and ``nodes`` are how many were read."""

    verdicts: tuple[Verdict, ...]
    files: int
    nodes: int
    coverage: Coverage | None = None

    @property
    def evaluated_nothing(self) -> bool:
        """Whether no file had anything that a rule could evaluate."""
        return self.coverage is not None and not self.coverage.evaluated

    def as_data(self) -> list[dict[str, object]]:
        """Data for ``--json``: one item per place. Items with one cause share ``group`` and ``count``."""
        counts = Counter((verdict.cause, bool(verdict.accepted)) for verdict in self.verdicts)
        numbers = {key: number for number, key in enumerate(counts, 1)}
        return [{**verdict.as_data(), "group": numbers[key], "count": counts[key]}
                for verdict in self.verdicts for key in ((verdict.cause, bool(verdict.accepted)),)]

    @property
    def groups(self) -> tuple[tuple[Verdict, ...], ...]:
        """The open findings by cause, worst first."""
        found: dict[tuple[str, Severity, str], list[Verdict]] = {}
        for verdict in self.open:
            found.setdefault(verdict.cause, []).append(verdict)
        return tuple(map(tuple, found.values()))

    @property
    def open(self) -> tuple[Verdict, ...]:
        """Those that nobody has accepted."""
        return tuple(verdict for verdict in self.verdicts if not verdict.accepted)

    def fails(self, threshold: Severity) -> bool:
        """Whether an open finding is at least as severe as the threshold, or nothing was evaluated."""
        return self.evaluated_nothing or any(verdict.severity.rank <= threshold.rank for verdict in self.open)


def judge(cloud: Cloud, rules: Iterable[Rule] | None = None) -> Audit:
    """What the rules (all of them, if none are given) say about the cloud."""
    accepted, everywhere = _accepted(cloud), {each.rule: each.reason for each in cloud.accepted}
    verdicts: dict[tuple[str, Severity, Place, str], Verdict] = {}   # without duplicates
    origins = {file.shown: f"{file.node}:{file.path}" for file in cloud.files}
    for rule in RULES.values() if rules is None else rules:
        for hit in rule.detect(cloud):
            here = accepted.get((hit.where.file, hit.where.line, rule.id), "")
            reason = here or everywhere.get(rule.id, "")
            severity = hit.severity or rule.severity
            verdicts.setdefault((rule.id, severity, hit.where, hit.what), Verdict(
                rule, severity, hit.where, hit.what, hit.fix or rule.fix, reason, bool(reason and not here),
                hit.change, origins.get(hit.where.file, "")))
    return Audit(tuple(sorted(verdicts.values(), key=_worst_first)), len(cloud.files), len(cloud.nodes),
                 coverage_of(cloud))


def _accepted(cloud: Cloud) -> dict[tuple[str, int, str], str]:
    """(file, line, rule) -> reason; line 0, for findings about the whole file, is meant wherever the comment
    is."""
    return {(file.shown, line, rule): ignore.reason
            for file in cloud.files for ignore in file.ignores if ignore.reason
            for rule in ignore.rules for line in (0, ignore.line, ignore.about)}


def _worst_first(verdict: Verdict) -> tuple[int, int, str, int, str, str]:
    return (_RANKS[verdict.severity], _EFFECTS[verdict.rule.effect], verdict.place.file,
            verdict.place.line,
            verdict.rule.id, verdict.what)
