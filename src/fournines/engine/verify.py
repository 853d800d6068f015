"""Evaluate the blueprint's invariants against a snapshot. No I/O."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import dataclass, replace

from fournines.blueprint import out_for_repair
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.drained import drained_nodes
from fournines.blueprint.node_names import name_list
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.blueprint.snapshot import Skipped, Snapshot
from fournines.engine.compile import Blueprint
from fournines.engine.observe import consulted
from fournines.findings import Finding, Severity

UNKNOWN = "cannot be known"
"""The start of the summary of an unknown invariant. Recorded drills contain it, so it must not change."""


def not_true(evaluation: Evaluation) -> str:
    """The words for an evaluation that is false or unknown."""
    return "does not hold" if evaluation.truth is False else UNKNOWN


@dataclass(frozen=True, slots=True)
class Checked:
    """An invariant and its result."""

    invariant: Invariant
    evaluation: Evaluation
    gone: tuple[str, ...] = ()
    """If the result is unknown: the unreachable nodes that the invariant depends on."""
    dead_computes: tuple[str, ...] = ()
    """The unreachable computes, if they are the only reason why it does not hold."""

    @property
    def remedy(self) -> str:
        """What to do. The invariant's own remedy may restart healthy services, so it is not offered while the
        only known problem is an unreachable node."""
        if self.dead_computes:
            return (f"bring back {name_list(self.dead_computes)}, or recover the servers there with "
                    f"fournines node evacuate {self.dead_computes[0]}")
        if self.gone:
            return f"bring back {name_list(self.gone)}, then verify again"
        return self.invariant.remedy

    @property
    def finding(self) -> Finding | None:
        """The failure or the unknown result, or None if the invariant holds."""
        if self.evaluation.truth:
            return None
        return Finding(self.invariant.severity, f"{not_true(self.evaluation)}: {self.invariant.name}",
                       remedy=self.remedy, detail=self.evaluation.because)


def verify_one(invariant: Invariant, snapshot: Snapshot) -> Checked:
    """Evaluate one invariant. It is about the cluster, so it gets no node."""
    evaluation = invariant.holds.evaluate(snapshot, "")
    if invariant.needs_all and not evaluation.truth and (drained := drained_nodes(snapshot)):
        invariant = replace(invariant, severity=Severity.WARNING,
                            remedy=f"this is expected until {name_list(drained)} is resumed")
    if evaluation.truth is not None:
        return Checked(invariant, evaluation)
    about = {node for node, _ in consulted([invariant.holds], "", (*snapshot.values, *snapshot.gone))}
    return Checked(invariant, evaluation, tuple(node for node in snapshot.gone if node in about))


def verify(blueprint: Blueprint, snapshot: Snapshot, without: Set[str] = frozenset()) -> tuple[Checked, ...]:
    """Every invariant, in the order of the layers. The nodes in ``without`` and the computes that are out for
    repair are left out, and so are the invariants that cannot do without them."""
    left_out = blueprint.computes.intersection(out_for_repair.newest(snapshot).computes).union(without)
    dead = blueprint.computes.intersection(snapshot.gone) - left_out
    if left_out:
        snapshot = replace(snapshot, gone={**snapshot.gone, **dict.fromkeys(left_out, Skipped("skipped"))})
    results = (verify_one(item, snapshot) for item in blueprint.invariants)
    return tuple(_blaming(item, dead) for item in results if not _unknown_without(item, left_out))


def _unknown_without(item: Checked, without: Set[str]) -> bool:
    """Whether the invariant is unknown because it reads a skipped node, and no other that is unreachable."""
    return (item.evaluation.truth is None and set(item.gone) <= without
            and any(node in without for node, _, _ in item.evaluation.consulted))


def _blaming(item: Checked, dead: Set[str]) -> Checked:
    if item.evaluation.truth or not dead:
        return item
    about = {reason.node for reason in item.evaluation.reasons}
    return replace(item, dead_computes=tuple(sorted(about))) if about <= dead else item


def missing(checked: Sequence[Checked]) -> tuple[str, ...]:
    """A sentence for each required invariant that fails or is unknown."""
    return tuple(f"{item.finding.summary}: {item.finding.detail}" for item in checked
                 if item.finding is not None and item.finding.severity is Severity.ERROR)


def first_missing(checked: Sequence[Checked]) -> Evaluation:
    """True if all required invariants hold. Otherwise false, naming the first and counting the rest."""
    wrong = missing(checked)
    if not wrong:
        return Evaluation(True, overall("every invariant holds"))
    more = f", and {len(wrong) - 1} more" if len(wrong) > 1 else ""
    return Evaluation(False, overall(f"{wrong[0]}{more}"))


def exit_code(checked: Sequence[Checked]) -> int:
    """1 if a required invariant fails or is unknown, else 0."""
    return int(first_missing(checked).truth is not True)
