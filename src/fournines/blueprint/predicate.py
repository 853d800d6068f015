"""Conditions on a Snapshot. They are data, so they can be printed and evaluated again.

A result is True, False or None (unknown: no answer, or an unreachable node), and always has a reason.
``Fact`` is evaluated for one node. The quantifiers evaluate their own list of nodes.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol

from fournines.blueprint.node_names import name_list
from fournines.blueprint.reasons import Reason, Reasons, about, listed, of_nodes, overall
from fournines.blueprint.snapshot import Absent, Gone, Skipped, Snapshot


@dataclass(frozen=True, slots=True)
class Evaluation:
    """The result of evaluating a predicate."""

    truth: bool | None
    """None means unknown."""
    reasons: Reasons
    consulted: tuple[tuple[str, str, str], ...] = ()
    """The observations used, as (node, "probe.field", value). They tell whether a saved plan is stale."""

    @property
    def because(self) -> str:
        """The reasons in one line."""
        return "; ".join(listed(self.reasons))

    def because_for(self, node: str) -> str:
        """The same for a place that names the node already. Other nodes' reasons come last."""
        own = [Reason(each.text) for each in self.reasons if each.node in (node, "")]
        others = [each for each in self.reasons if each.node not in (node, "")]
        return "; ".join(listed((*own, *others)))


class Predicate(Protocol):
    """A condition that can be evaluated against a snapshot, for a node."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation: ...


class Test(StrEnum):
    """How a fact is compared."""

    EQ = "is"
    NE = "is not"
    GE = "is at least"
    LE = "is at most"
    IN = "is one of"
    HAS = "contains"


_EXPECTED = {Test.EQ: "{}", Test.NE: "anything else", Test.GE: "at least {}", Test.LE: "at most {}",
             Test.IN: "one of {}", Test.HAS: "it to contain {}"}


def in_words(value: object) -> str:
    """A value without Python's notation."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if value is None:
        return "not set"
    if isinstance(value, tuple | list | set | frozenset):
        items = [in_words(item) for item in value]
        ordered = items if isinstance(value, tuple | list) else sorted(items)
        return f"[{name_list(ordered)}]" if items else "empty"
    return str(value) or "empty"


@dataclass(frozen=True, slots=True)
class Fact:
    """A comparison of one observed value, such as ``Fact("database.wsrep", "state", Test.EQ, "Synced")``."""

    probe: str
    field: str = ""
    """A dotted path of attributes or keys in the probe's value. Empty for the value itself."""
    test: Test = Test.EQ
    desired: object = True
    """The expected value."""
    reason: str = ""
    """Another field that explains the value. It is quoted when the comparison fails."""

    @property
    def name(self) -> str:
        return f"{self.probe}.{self.field}" if self.field else self.probe

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        name, value = self.name, self.seen(snapshot, node)
        seen = ((node, name, str(value)),)
        if isinstance(value, Absent | Gone):
            return Evaluation(None, about(node, f"{name}: {value}"), seen)
        truth = self._compare(value)
        if truth:
            return Evaluation(True, about(node, str(self)), seen)
        expected = _EXPECTED[self.test].format(in_words(self.desired))
        why = f": {Fact(self.probe, self.reason).seen(snapshot, node)}" if self.reason else ""
        return Evaluation(False, about(node, f"{name} is {in_words(value)}, expected {expected}{why}"), seen)

    def seen(self, snapshot: Snapshot, node: str) -> object:
        """The observed value, ``Absent`` or ``Gone``."""
        value = snapshot.value(node, self.probe)
        for part in self.field.split(".") if self.field else ():
            if isinstance(value, Absent | Gone):
                break
            value = (value.get(part, Absent("no such entry")) if isinstance(value, dict)
                     else getattr(value, part))
        return value

    def _compare(self, value: object) -> bool:
        match self.test:
            case Test.EQ:
                return value == self.desired
            case Test.NE:
                return value != self.desired
            case Test.GE | Test.LE:
                if not isinstance(value, int | float) or not isinstance(self.desired, int | float):
                    raise TypeError(f"{self.probe}.{self.field}: {value!r} cannot be ordered")
                return value >= self.desired if self.test is Test.GE else value <= self.desired
            case Test.IN:
                return value in self.desired  # type: ignore[operator]
            case Test.HAS:
                return self.desired in value  # type: ignore[operator]

    def __str__(self) -> str:
        return f"{self.name} {self.test.value} {in_words(self.desired)}"


def _join(evaluations: Sequence[Evaluation], truth: bool | None) -> Evaluation:
    """Combine evaluations. The reason comes from those that decided the result."""
    deciding = [item for item in evaluations if item.truth is truth] or list(evaluations)
    consulted = tuple(fact for item in evaluations for fact in item.consulted)
    return Evaluation(truth, tuple(reason for item in deciding for reason in item.reasons), consulted)


def _tally(evaluations: Sequence[Evaluation]) -> tuple[int, int]:
    """How many are true, and how many are true or unknown."""
    certain = sum(item.truth is True for item in evaluations)
    return certain, certain + sum(item.truth is None for item in evaluations)


def _all(evaluations: Sequence[Evaluation]) -> Evaluation:
    truths = {item.truth for item in evaluations}
    if False in truths:
        return _join(evaluations, False)
    if None in truths:
        return _join(evaluations, None)
    return _join(evaluations, True)


def _any(evaluations: Sequence[Evaluation]) -> Evaluation:
    truths = {item.truth for item in evaluations}
    if True in truths:
        return _join(evaluations, True)
    if None in truths:
        return _join(evaluations, None)
    return _join(evaluations, False)


@dataclass(frozen=True, slots=True)
class All:
    """Every part holds, for the same node."""

    parts: tuple[Predicate, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        return _all([part.evaluate(snapshot, node) for part in self.parts])

    def __str__(self) -> str:
        return " and ".join(map(str, self.parts))


@dataclass(frozen=True, slots=True)
class Either:
    """At least one part holds, for the same node."""

    parts: tuple[Predicate, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        return _any([part.evaluate(snapshot, node) for part in self.parts])

    def __str__(self) -> str:
        return " or ".join(map(str, self.parts))


@dataclass(frozen=True, slots=True)
class Surely:
    """The part is known to hold. Unknown becomes false."""

    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        inner = self.part.evaluate(snapshot, node)
        return Evaluation(inner.truth is True, inner.reasons, inner.consulted)

    def __str__(self) -> str:
        return f"it is known that {self.part}"


@dataclass(frozen=True, slots=True)
class Not:
    """The part does not hold; unknown stays unknown."""

    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        inner = self.part.evaluate(snapshot, node)
        return Evaluation(None if inner.truth is None else not inner.truth, inner.reasons, inner.consulted)

    def __str__(self) -> str:
        return f"not ({self.part})"


def unless_false(part: Predicate) -> Predicate:
    """The part is not known to be false. Unknown becomes true."""
    return Not(Surely(Not(part)))


@dataclass(frozen=True, slots=True)
class Answers:
    """The probe has a value on this node. False if it is ``Absent``, and unknown if the node is ``Gone``."""

    probe: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        value = snapshot.value(node, self.probe)
        truth = None if isinstance(value, Gone) else not isinstance(value, Absent)
        reasons = about(node, f"{self.probe} answers" if truth else f"{self.probe}: {value}")
        return Evaluation(truth, reasons, ((node, self.probe, "answers" if truth else str(value)),))

    def __str__(self) -> str:
        return f"{self.probe} answers"


@dataclass(frozen=True, slots=True)
class OnEvery:
    """Holds on each of ``nodes``."""

    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        return _all([self.part.evaluate(snapshot, each) for each in self.nodes
                     if not isinstance(snapshot.gone.get(each), Skipped)])

    def __str__(self) -> str:
        return f"on each of {name_list(self.nodes)}: {self.part}"


@dataclass(frozen=True, slots=True)
class OnAny:
    """Holds on at least one of ``nodes``. Those after the first such node are not read."""

    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        evaluations = []
        for each in snapshot.in_turn(self.nodes):
            evaluations.append(self.part.evaluate(snapshot, each))
            if evaluations[-1].truth:
                break
        return _any(evaluations)

    def __str__(self) -> str:
        return f"on any of {name_list(self.nodes)}: {self.part}"


@dataclass(frozen=True, slots=True)
class OnAnyIncluded:
    """Like ``OnAny``, but leaves out skipped nodes as ``OnEvery`` does. It holds if none is left, so that a
    run which skips every compute does not wait for them."""

    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        included = [each for each in self.nodes if not isinstance(snapshot.gone.get(each), Skipped)]
        if not included:
            return Evaluation(True, overall("no such node is included"))
        return _any([self.part.evaluate(snapshot, each) for each in included])

    def __str__(self) -> str:
        return f"on any of {name_list(self.nodes)}: {self.part}"


@dataclass(frozen=True, slots=True)
class OnOthers:
    """Holds on each of ``nodes`` except the evaluated one. The precondition of a rolling restart."""

    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        return _all([self.part.evaluate(snapshot, each) for each in self.nodes if each != node])

    def __str__(self) -> str:
        return f"on all others of {name_list(self.nodes)}: {self.part}"


@dataclass(frozen=True, slots=True)
class OnExactly:
    """Holds on exactly ``count`` of ``nodes``; unknown while an unknown node could change the answer."""

    count: int
    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        evaluated = [self.part.evaluate(snapshot, each) for each in self.nodes]
        certain, possible = _tally(evaluated)
        truth = None if certain != possible and certain <= self.count <= possible else certain == self.count
        more = "" if certain == possible else " (or more)"
        expected = "" if truth else f", expected on {self.count}"
        because = f"{self.part}: on {certain} of {len(self.nodes)}{more}{expected}"
        consulted = tuple(fact for item in evaluated for fact in item.consulted)
        return Evaluation(truth, overall(because), consulted)

    def __str__(self) -> str:
        return f"on exactly {self.count} of {name_list(self.nodes)}: {self.part}"


@dataclass(frozen=True, slots=True)
class OnAtLeast:
    """Holds on ``count`` or more of ``nodes``; unknown while an unknown node could change the answer."""

    count: int
    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        evaluated = [self.part.evaluate(snapshot, each) for each in self.nodes]
        certain, possible = _tally(evaluated)
        truth = True if certain >= self.count else None if possible >= self.count else False
        reasons = [Reason(f"{certain} of {len(self.nodes)} qualify, and {self.count} must")]
        for item in evaluated:
            if not item.truth:
                reasons += item.reasons
        return Evaluation(truth, tuple(reasons), tuple(fact for item in evaluated for fact in item.consulted))

    def __str__(self) -> str:
        return f"on at least {self.count} of {name_list(self.nodes)}: {self.part}"


@dataclass(frozen=True, slots=True)
class Agree:
    """The field has one value on all ``nodes``. Unknown if one does not answer and the others agree."""

    nodes: tuple[str, ...]
    probe: str
    field: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        fact = Fact(self.probe, self.field)
        found = {each: fact.seen(snapshot, each) for each in self.nodes}
        known = {each: value for each, value in found.items() if not isinstance(value, Absent | Gone)}
        consulted = tuple((each, f"{self.probe}.{self.field}", str(value)) for each, value in found.items())
        if len(set(map(str, known.values()))) > 1:
            values = ", ".join(listed(Reason(in_words(value), each) for each, value in known.items()))
            return Evaluation(False, overall(f"{self.probe}.{self.field} differs: {values}"), consulted)
        if len(known) < len(found):
            silent = {each: f"{self.probe}: {value}" for each, value in found.items() if each not in known}
            return Evaluation(None, of_nodes(silent), consulted)
        return Evaluation(True, overall(f"{self.probe}.{self.field} is the same on {name_list(self.nodes)}"),
                          consulted)

    def __str__(self) -> str:
        return f"{self.probe}.{self.field} is the same on {name_list(self.nodes)}"


def holders(predicate: Predicate, snapshot: Snapshot, nodes: Iterable[str]) -> tuple[str, ...]:
    """The nodes on which the predicate holds."""
    return tuple(node for node in nodes if predicate.evaluate(snapshot, node).truth is True)


def first_known(predicate: Predicate, snapshot: Snapshot, nodes: tuple[str, ...]) -> Evaluation:
    """The evaluation of the first node on which it is known, else that of the first node."""
    unknown = []
    for each in snapshot.in_turn(nodes):
        if (evaluation := predicate.evaluate(snapshot, each)).truth is not None:
            return evaluation
        unknown.append(evaluation)
    return unknown[0]


@dataclass(frozen=True, slots=True)
class FirstKnown:
    """A fact about the whole cluster, from the first of the nodes that knows it."""

    nodes: tuple[str, ...]
    part: Predicate

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        return first_known(self.part, snapshot, self.nodes)

    def __str__(self) -> str:
        return str(self.part)
