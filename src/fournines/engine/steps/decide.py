"""Decide on which nodes a step must run, in which order and why. No I/O.

The planner decides all steps at once, and apply decides each again when it reaches it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from fournines.blueprint.predicate import Evaluation, Predicate
from fournines.blueprint.requests import InstallPackages, MakeDirectory, Request, WriteFile
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.steps import On, Step
from fournines.engine.steps.desired_state import PathState, file_state, missing_packages


class DecisionKind(StrEnum):
    """The result of a decision."""

    NOTHING = "nothing to do"
    ACT = "act"
    UNKNOWN = "unknown"     # the decision needs a node that is unreachable


@dataclass(frozen=True, slots=True)
class Decision:
    """Whether to run a step on one node."""

    node: str
    verdict: DecisionKind
    because: str
    """It does not name ``node``."""
    consulted: tuple[tuple[str, str, str], ...] = ()
    """The observations behind it, as in ``Evaluation``."""
    is_tentative: bool = False
    """Whether the step is only planned because its need is unknown until it is reached."""


def candidates(step: Step) -> tuple[str, ...]:
    """The nodes on which the step may run, in the order of ``do``. A FIRST step runs on one of them."""
    nodes = tuple(step.do)
    return nodes[1:] if step.on is On.REST else nodes


def decide(step: Step, snapshot: Snapshot) -> tuple[Decision, ...]:
    """One decision per node of the step, in the order in which to run them.

    A FIRST step gets a single decision: nothing to do if any candidate is done, else the first candidate
    whose precondition holds, else the first candidate. A ROLLING step takes unhealthy members before healthy
    ones, and within each group first those whose precondition holds.
    """
    decisions = [decide_for(step, node, snapshot) for node in candidates(step)]
    if step.on is On.FIRST and decisions:
        return (_choose_one(step, decisions, snapshot),)
    if step.on is On.ROLLING and step.until is not None:
        healthy = step.until.holds
        decisions.sort(key=lambda each: (healthy.evaluate(snapshot, each.node).truth is True,
                                         not precondition_holds(step, each, snapshot)))
    return tuple(decisions)


def decide_for(step: Step, node: str, snapshot: Snapshot) -> Decision:
    """The decision for one node, regardless of the others."""
    if step.unless is None:
        if node in snapshot.gone:
            return Decision(node, DecisionKind.UNKNOWN, str(snapshot.gone[node]))
        return Decision(node, DecisionKind.ACT, "runs every time")
    evaluation = step.unless.evaluate(snapshot, node)
    because, consulted = evaluation.because_for(node), evaluation.consulted
    if evaluation.truth is None and cannot_reach(evaluation, snapshot):
        return Decision(node, DecisionKind.UNKNOWN, because, consulted)
    if evaluation.truth is None:
        return Decision(node, DecisionKind.ACT, because, consulted, is_tentative=True)
    return Decision(node, DecisionKind.NOTHING if evaluation.truth else DecisionKind.ACT, because, consulted)


def _choose_one(step: Step, decisions: Sequence[Decision], snapshot: Snapshot) -> Decision:
    consulted = tuple(dict.fromkeys(fact for decision in decisions for fact in decision.consulted))

    def because_of(decision: Decision) -> Decision:
        return replace(decision, consulted=consulted)

    for verdict in (DecisionKind.NOTHING, DecisionKind.UNKNOWN):
        for decision in decisions:
            if decision.verdict is verdict:
                return because_of(decision)
    for decision in decisions:
        if step.only_if is not None and precondition_holds(step, decision, snapshot):
            return because_of(decision)
    return because_of(decisions[0])


def precondition_holds(step: Step, decision: Decision, snapshot: Snapshot) -> bool:
    """Whether it is known to hold on the decision's node."""
    return step.only_if is None or step.only_if.evaluate(snapshot, decision.node).truth is True


def cannot_reach(evaluation: Evaluation, snapshot: Snapshot) -> tuple[str, ...]:
    """The unreachable nodes that an evaluation would have needed."""
    return tuple(dict.fromkeys(node for node, _, _ in evaluation.consulted if node in snapshot.gone))


def still_needed(requests: Sequence[Request], snapshot: Snapshot, node: str) -> tuple[Request, ...]:
    """The requests, without the packages, directories and files that are up to date."""
    kept: list[Request] = []
    for request in requests:
        match request:
            case InstallPackages(names):
                if missing := missing_packages(snapshot, node, names):
                    kept.append(replace(request, names=missing))
            case WriteFile() | MakeDirectory():
                if drift(request, snapshot, node):
                    kept.append(request)
            case _:
                kept.append(request)
    return tuple(kept)


def drift(request: WriteFile | MakeDirectory, snapshot: Snapshot, node: str) -> str:
    """How the path differs from the request's result, or an empty string."""
    return PathState.of_request(request).drift_from(file_state(snapshot, node, request.path))


def precondition_now(predicate: Predicate, snapshot: Snapshot, node: str) -> str:
    """The precondition and its current state, in one line."""
    evaluation = predicate.evaluate(snapshot, node)
    now = "holds" if evaluation.truth else f"not yet: {evaluation.because_for(node)}"
    return f"{predicate} ({now})"
