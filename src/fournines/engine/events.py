"""The events of an apply or an operation. They are written to the journal and shown as progress."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields, replace
from typing import TypeAlias


@dataclass(frozen=True, slots=True)
class ApplyBegan:
    """The first event."""

    cluster: str
    actions: int
    """The number of planned actions."""
    resumes: str = ""
    """Where the previous apply stopped, or empty if it completed."""


@dataclass(frozen=True, slots=True)
class StepBegan:
    """All steps that this one needs have ended."""

    step: str
    why: str


@dataclass(frozen=True, slots=True)
class ActionBegan:
    """The node is about to be changed."""

    step: str
    node: str
    reason: str


@dataclass(frozen=True, slots=True)
class ActionWaiting:
    """The step is waiting for a condition on the node, and what it finds has changed."""

    step: str
    node: str
    waiting_for: str
    """The expected condition."""
    last_seen: str
    """What was found instead."""
    elapsed_s: float
    timeout_s: float


@dataclass(frozen=True, slots=True)
class ActionDone:
    """The step succeeded on the node."""

    step: str
    node: str
    seconds: float


@dataclass(frozen=True, slots=True)
class ActionSkipped:
    """The step did not run on the node: it was already done, or it failed on an earlier node."""

    step: str
    node: str
    because: str
    already_done: bool = False


@dataclass(frozen=True, slots=True)
class ActionFailed:
    """The step failed on the node."""

    step: str
    node: str
    problem: str
    hint: str
    """What to do about it."""


@dataclass(frozen=True, slots=True)
class StepSkipped:
    """The step was not run because one that it needs failed, or it was stopped after breaking nodes."""

    step: str
    because: str


@dataclass(frozen=True, slots=True)
class StepEnded:
    """The step has nothing more to run, whether or not it succeeded."""

    step: str
    elapsed_s: float
    """Seconds since the apply began."""


@dataclass(frozen=True, slots=True)
class NodeSkipped:
    """A compute-only node is unreachable or has failed. The apply goes on without it."""

    node: str
    because: str


@dataclass(frozen=True, slots=True)
class CheckBegan:
    """All steps have ended, and the final check of the invariants starts."""

    invariants: int


@dataclass(frozen=True, slots=True)
class CheckWaiting:
    """An invariant does not hold yet."""

    last_seen: str
    elapsed_s: float
    timeout_s: float


CARRIED_OUT = ("done", "not whole")
"""The outcomes after which every action is done, so that the next apply has nothing to resume."""


@dataclass(frozen=True, slots=True)
class ApplyEnded:
    """The last event, and the result of the apply."""

    outcome: str
    """``done``, ``partial`` (compute-only nodes were skipped), ``not whole`` (the steps ran, but an invariant
    fails), ``failed`` or ``interrupted``."""
    seconds: float
    done: int
    """The number of actions that succeeded."""
    already: int
    """The number that turned out to be unnecessary."""
    failed: int
    """The number that failed."""
    skipped: int
    """The number that were not started."""
    missing: tuple[str, ...] = ()
    """The required invariants that fail or are unknown, each with its reason."""
    skipped_nodes: tuple[str, ...] = ()
    """The compute-only nodes that were left out."""


@dataclass(frozen=True, slots=True)
class OperationBegan:
    """The first event of an operation."""

    cluster: str
    operation: str
    stages: int
    resumes: str = ""
    """When an unfinished run of it began, as a sentence, or empty if there is none."""


@dataclass(frozen=True, slots=True)
class StageBegan:
    """A stage of an operation starts. If it is a plan, the events of an apply follow."""

    title: str
    number: int
    stages: int


@dataclass(frozen=True, slots=True)
class OperationEnded:
    """The last event of an operation, and its result."""

    operation: str
    outcome: str
    """As in ``ApplyEnded``."""
    seconds: float
    changed: bool
    """Whether there was anything to do."""
    stage: str
    """The title of the stage at which it stopped, or empty if it ran to its end."""
    problem: str
    """Why that stage was refused. A step's failure is in ``ActionFailed`` instead."""
    result: Mapping[str, object]
    """What the operation reports, which depends on the operation."""


Event: TypeAlias = (ApplyBegan | StepBegan | ActionBegan | ActionWaiting | ActionDone | ActionSkipped
                    | ActionFailed | StepSkipped | StepEnded | NodeSkipped | CheckBegan | CheckWaiting
                    | ApplyEnded | OperationBegan | StageBegan | OperationEnded)


def masked(event: Event, mask: Callable[[str], str]) -> Event:
    """The event with ``mask`` applied to all of its text."""
    values = {item.name: getattr(event, item.name) for item in fields(event)}
    texts: dict[str, object] = {name: mask(value) for name, value in values.items() if isinstance(value, str)}
    texts |= {name: tuple(map(mask, value)) for name, value in values.items() if isinstance(value, tuple)}
    return replace(event, **texts)  # type: ignore[arg-type]  # the names are those of this very event
