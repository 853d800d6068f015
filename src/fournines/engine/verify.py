"""Verify: judge every invariant of the blueprint against a snapshot. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Judgement
from fournines.blueprint.snapshot import Snapshot
from fournines.engine.compile import Blueprint
from fournines.engine.observe import consulted
from fournines.findings import Finding, Severity

UNKNOWN = "cannot be known"
"""How the summary of a finding begins whose invariant may well hold."""


def not_true(judgement: Judgement) -> str:
    """What is said of a judgement that is not true."""
    return "does not hold" if judgement.truth is False else UNKNOWN


@dataclass(frozen=True, slots=True)
class Checked:
    """An invariant and its judgement. Where that is unknown, ``gone`` are the nodes that it is about and that
    cannot be reached."""

    invariant: Invariant
    judgement: Judgement
    gone: tuple[str, ...] = ()

    @property
    def remedy(self) -> str:
        """What to do. The invariant's own remedy mends what is broken, and may restart what is well: it is no
        advice while nothing is known to be broken and a node is missing."""
        if self.gone:
            return f"bring back {', '.join(self.gone)}, then verify again"
        return self.invariant.remedy

    @property
    def finding(self) -> Finding | None:
        """What is wrong, or not known; None where the invariant holds."""
        if self.judgement.truth:
            return None
        return Finding(self.invariant.severity, f"{not_true(self.judgement)}: {self.invariant.name}",
                       remedy=self.remedy, detail=self.judgement.because)


def verify_one(invariant: Invariant, snapshot: Snapshot) -> Checked:
    """Invariants speak of the cluster, not of a node."""
    judgement = invariant.holds.judge(snapshot, "")
    if judgement.truth is not None:
        return Checked(invariant, judgement)
    about = {node for node, _ in consulted([invariant.holds], "", (*snapshot.values, *snapshot.gone))}
    return Checked(invariant, judgement, tuple(sorted(about & set(snapshot.gone))))


def verify(blueprint: Blueprint, snapshot: Snapshot) -> tuple[Checked, ...]:
    """Every invariant, in the order of the layers."""
    return tuple(verify_one(item, snapshot) for item in blueprint.invariants)


def missing(checked: Sequence[Checked]) -> tuple[str, ...]:
    """In a sentence each, the invariants that must hold and do not, or are not known to."""
    return tuple(f"{item.finding.summary}: {item.finding.detail}" for item in checked
                 if item.finding is not None and item.finding.severity is Severity.ERROR)


def first_missing(checked: Sequence[Checked]) -> Judgement:
    """True where every invariant that must hold does; else about the first that does not, or is not known to,
    and how many more there are."""
    wrong = missing(checked)
    if not wrong:
        return Judgement(True, "every invariant holds")
    more = f", and {len(wrong) - 1} more" if len(wrong) > 1 else ""
    return Judgement(False, f"{wrong[0]}{more}")


def exit_code(checked: Sequence[Checked]) -> int:
    """1 where an invariant that must hold does not, or is not known to; else 0."""
    return int(first_missing(checked).truth is not True)
