"""Says a step's conditions, and what was found of them, in words for a plan.

A predicate's own text names probes and fields, and is part of a blueprint's fingerprint. It stays available
as the plan's raw facts. Predicates of layers that are not built from those here already speak in words.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from fournines.blueprint.node_names import name_list
from fournines.blueprint.predicate import (
    Agree,
    All,
    Answers,
    Either,
    Evaluation,
    Fact,
    FirstKnown,
    Not,
    OnAny,
    OnAtLeast,
    OnEvery,
    OnExactly,
    OnOthers,
    Predicate,
    Surely,
    Test,
)
from fournines.blueprint.reasons import Reason, listed
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.engine.steps import fact_words
from fournines.engine.steps.desired_state import When

_NO_ANSWER = "no answer ("   # how ``Absent`` begins


def _condition(predicate: Predicate) -> str:
    match predicate:
        case Fact() | All():
            return " and ".join(_conjuncts(predicate))
        case Either(parts):
            return " or ".join(dict.fromkeys(_enclosed(part, " and ") for part in parts))
        case Surely(part) | FirstKnown(_, part):
            return _condition(part)
        case Not(part):
            return _negated(part)
        case When(given, part):
            return f"{_condition(part)}, when {_condition(given)}"
        case Answers(probe):
            return f"the {fact_words.subject(probe)} check answers"
        case Agree(nodes, probe, field):
            return f"{name_list(nodes)} agree on {fact_words.subject(probe, field)}"
        case OnAny((node,), part) | OnEvery((node,), part):
            return f"on {node}: {_condition(part)}"
        case OnAny() | OnEvery() | OnOthers() | OnExactly() | OnAtLeast():
            return str(predicate).removesuffix(str(predicate.part)) + _condition(predicate.part)
        case _:
            return str(predicate)


def _negated(part: Predicate) -> str:
    match part:
        case Surely(Not(inner)):
            return f"{_condition(inner)}, as far as is known"
        case Surely(inner):
            return f"{_negated(inner)}, as far as is known"
        case Fact() if fact_words.is_flag(part):
            return fact_words.flag(part, not part.desired)
        case Fact(test=Test.EQ):
            return _condition(replace(part, test=Test.NE))
        case Fact(test=Test.HAS):
            return fact_words.contradicted(part, None)
        case _:
            return f"not ({_condition(part)})"


def _enclosed(predicate: Predicate, operator: str) -> str:
    words = _condition(predicate)
    return f"({words})" if operator in words else words


def _flattened(predicate: Predicate) -> Iterator[Predicate]:
    if isinstance(predicate, All):
        for part in predicate.parts:
            yield from _flattened(part)
    elif isinstance(predicate, Surely):
        yield from _flattened(predicate.part)
    else:
        yield predicate


def _conjuncts(predicate: Predicate) -> Iterable[str]:
    parts = list(_flattened(predicate))
    said = []
    for part in parts:
        if not isinstance(part, Fact):
            said.append(_enclosed(part, " or ") if len(parts) > 1 else _condition(part))
            continue
        entries = fact_words.summarized([each for each in parts
                                         if isinstance(each, Fact) and each.probe == part.probe])
        said.append(fact_words.summary(entries, match=True) if part in entries else fact_words.expected(part))
    return dict.fromkeys(said)


@dataclass(frozen=True, slots=True)
class _Cause:
    """A predicate without parts that decided a result on a node."""

    predicate: Predicate
    node: str
    evaluation: Evaluation


class Wording:
    """Words for predicates and their results in one snapshot. ``probes`` are the names of all probes."""

    def __init__(self, snapshot: Snapshot, probes: Iterable[str]) -> None:
        self._snapshot = snapshot
        names = "|".join(map(re.escape, sorted(probes, key=len, reverse=True)))
        self._fact = re.compile(rf"({names})(?:\.[\w-]+)*")

    def condition(self, predicate: Predicate) -> str:
        """What must hold."""
        return self._without_names(_condition(predicate))

    def _without_names(self, text: str) -> str:
        """For a layer's own predicate that quotes a fact."""
        return self._fact.sub(lambda name: fact_words.subject(name[0]), text)

    def is_raw(self, because: str) -> bool:
        """Whether an evaluation's reason names a probe, or quotes why one failed."""
        return _NO_ANSWER in because or bool(self._fact.search(because))

    def holds(self, predicate: Predicate, node: str) -> bool:
        """Whether it is known to hold."""
        return predicate.evaluate(self._snapshot, node).truth is True

    def found(self, predicate: Predicate, node: str) -> str:
        """What was found. Each finding names its nodes, unless that is only ``node``."""
        by_node: dict[str, list[_Cause]] = {}
        for cause in self._causes(_Cause(predicate, node, predicate.evaluate(self._snapshot, node))):
            by_node.setdefault(cause.node, []).append(cause)
        nodes: dict[str, list[str]] = {}
        for name, causes in by_node.items():
            for words in dict.fromkeys(self._said(cause, causes) for cause in causes):
                nodes.setdefault(words, []).append(name)
        shared: dict[str, list[str]] = {}
        for words, names in nodes.items():
            shared.setdefault("" if names == [node] else f"on {name_list(names)}: ", []).append(words)
        return "; ".join(listed(Reason(where + ", and ".join(said)) for where, said in shared.items()))

    def _causes(self, found: _Cause) -> Iterator[_Cause]:
        parts = self._parts(found.predicate, found.node) if self.is_raw(found.evaluation.because) else []
        evaluated = [_Cause(part, node, part.evaluate(self._snapshot, node)) for part, node in parts]
        if not evaluated:
            yield found
        for cause in [each
                      for each in evaluated if each.evaluation.truth is found.evaluation.truth] or evaluated:
            yield from self._causes(cause)

    def _parts(self, predicate: Predicate, node: str) -> list[tuple[Predicate, str]]:
        """Its parts, each with the node for which it is evaluated."""
        match predicate:
            case All(parts) | Either(parts):
                return [(part, node) for part in parts]
            case Surely(part) | Not(part):
                return [(part, node)]
            case When(given, part):
                return [(part if self.holds(given, node) else given, node)]
            case OnEvery() | OnAny() | OnAtLeast() | FirstKnown():
                return [(predicate.part, each) for each in predicate.nodes]
            case OnOthers(nodes, part):
                return [(part, each) for each in nodes if each != node]
            case _:
                return []

    def _said(self, cause: _Cause, beside: Sequence[_Cause]) -> str:
        """``beside`` has all causes on that node."""
        predicate, evaluation = cause.predicate, cause.evaluation
        because = evaluation.because_for(cause.node)
        if not self.is_raw(because):
            return because
        if (evaluation.truth is None or _NO_ANSWER in because) and (why := self._unread(evaluation)):
            return why
        if isinstance(predicate, OnExactly):
            return because.replace(str(predicate.part), self.condition(predicate.part))
        if isinstance(predicate, Fact):
            return self._of_fact(predicate, cause, beside)
        return self._without_names(because)

    def _unread(self, evaluation: Evaluation) -> str:
        """The first probe without an answer. Empty if there is none."""
        for node, name, _ in evaluation.consulted:
            if probe := self._fact.match(name):
                value = self._snapshot.value(node, probe[1])
                if isinstance(value, Absent | Gone):
                    return "unreachable" if isinstance(value, Gone) else \
                        f"the {fact_words.subject(probe[1])} check does not answer"
        return ""

    def _of_fact(self, fact: Fact, cause: _Cause, beside: Sequence[_Cause]) -> str:
        holds = cause.evaluation.truth is True
        entries = fact_words.summarized([
            each.predicate for each in beside if isinstance(each.predicate, Fact)
            and each.predicate.probe == fact.probe and (each.evaluation.truth is True) is holds])
        if fact in entries:
            return fact_words.summary(entries, match=holds)
        if holds:
            return fact_words.expected(fact)
        seen = fact.seen(self._snapshot, cause.node)
        if isinstance(seen, Absent):
            return fact_words.missing(fact)
        why = Fact(fact.probe, fact.reason).seen(self._snapshot, cause.node) if fact.reason else ""
        return fact_words.contradicted(fact, seen) + (f": {why}" if why else "")
