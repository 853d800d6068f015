"""Predicates for conditions that a ``Fact`` cannot express or explain."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Generic, TypeVar

from fournines.blueprint.predicate import Evaluation, Fact, Predicate
from fournines.blueprint.reasons import Reason, about, overall
from fournines.blueprint.snapshot import Snapshot

Value = TypeVar("Value")


@dataclass(frozen=True, slots=True)
class Judgement:
    """The result of a ``Check`` that needs more than a problem's text."""

    truth: bool | None
    because: str
    seen: str | None = None
    """The observation, if not ``because``. A saved plan is stale once it changes."""


@dataclass(frozen=True, slots=True, eq=False)
class Check(Generic[Value]):
    """Unknown unless the probe's value on the node is a ``kind``. Then it holds unless it has a problem.

    Like its function, it is equal only to itself. Plans and fingerprints have only its text.
    """

    probe: str
    kind: type[Value]
    text: str
    """What must hold. It is also the reason if there is no problem."""
    problem: Callable[[Value, str], str | Judgement] = field(repr=False)
    """From the value and the node's name: why it does not hold, or an empty string."""
    fact: str = ""
    """Names the observation, after the probe's name. A plan keeps one for each node and name."""
    names_node: bool = True
    """Whether the reason is about the node, and not about the whole cluster."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        value = snapshot.value(node, self.probe)
        if not isinstance(value, self.kind):
            return Evaluation(None, about(node, f"{self.probe}: {value}"), ((node, self.probe, str(value)),))
        found = self.problem(value, node)
        if isinstance(found, str):
            found = Judgement(not found, found or self.text)
        reasons = about(node, found.because) if self.names_node else overall(found.because)
        name = f"{self.probe}.{self.fact}" if self.fact else self.probe
        seen = found.because if found.seen is None else found.seen
        return Evaluation(found.truth, reasons, ((node, name, seen),))

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True, slots=True, eq=False)
class Comparison(Generic[Value]):
    """A ``Check`` of several nodes' values. Unknown unless each of them is a ``kind``."""

    nodes: tuple[str, ...]
    fact: Fact
    """Only its probe and field count."""
    kind: type[Value]
    text: str
    problem: Callable[[Mapping[str, Value], str], str | Judgement] = field(repr=False)
    """From the values by node, and the evaluated node's name."""
    seen: Callable[[Value], str] = field(default=str, repr=False)
    """What a plan keeps of a value."""
    adds_own: bool = False
    """Whether the evaluated node is compared too, if it is not among ``nodes``."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        nodes = dict.fromkeys((node, *self.nodes) if self.adds_own else self.nodes)
        values, unknown, consulted = {}, [], []
        for name in nodes:
            value = self.fact.seen(snapshot, name)
            if isinstance(value, self.kind):
                values[name] = value
                consulted.append((name, self.fact.name, self.seen(value)))
            else:
                unknown.append(Reason(f"{self.fact.name}: {value}", name))
                consulted.append((name, self.fact.name, str(value)))
        if unknown:
            return Evaluation(None, tuple(unknown), tuple(consulted))
        found = self.problem(values, node)
        if isinstance(found, str):
            found = Judgement(not found, found or self.text)
        return Evaluation(found.truth, overall(found.because), tuple(consulted))

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True, slots=True)
class Described:
    """A predicate in a user's words. If it is unknown, the reason stays that of ``part``."""

    part: Predicate
    text: str
    otherwise: str
    """The reason if it is false."""

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        found = self.part.evaluate(snapshot, node)
        if found.truth is None:
            return found
        return replace(found, reasons=about(node, self.text if found.truth else self.otherwise))

    def __str__(self) -> str:
        return self.text
