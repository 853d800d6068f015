"""Plan: the actions of an apply, as a value that can be shown, saved and compared."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal

from fournines.blueprint.steps import On
from fournines.findings import Finding, Severity


@dataclass(frozen=True, slots=True)
class OptionChange:
    """An option of an INI file whose value changes. Secrets are masked, so both values may read the same."""

    section: str
    name: str
    old: tuple[str, ...]
    """The value of each line that sets the option. Empty if it is not set."""
    new: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Interruption:
    """What a step does to a running service."""

    act: str
    """restart, reload or stop."""
    service: str
    """A systemd unit or a Pacemaker resource."""


@dataclass(frozen=True, slots=True)
class FileChange:
    """A file or directory that will be written."""

    path: str
    drift: str
    """How it differs from the desired state, such as ``has mode 0644, expected 0640``."""
    diff: str = ""
    """A unified diff with secrets masked. Empty for a new file, a key, or options with secrets."""
    secret: bool = False
    """The file holds secrets."""
    rewrites: bool = False
    """The file exists already."""
    options: tuple[OptionChange, ...] = ()
    unmanaged: bool = False
    """Fournines did not write the present content, which is usually a package's default."""
    kind: Literal["new", "content", "other"] = "other"
    """What differs. ``other`` is its type, mode or owner, or unknown in a plan of an earlier version."""


@dataclass(frozen=True, slots=True)
class Words:
    """An action's fields of the same names, without probe names and digests."""

    reason: str
    precondition: str = ""
    gate: str = ""
    unmet: str = ""
    """What was found instead, if the precondition does not hold yet."""


@dataclass(frozen=True, slots=True)
class Action:
    """One step on one node."""

    step: str
    node: str
    reason: str
    """Why the node needs it."""
    does: tuple[str, ...]
    """One line per request."""
    changes: tuple[FileChange, ...] = ()
    precondition: str = ""
    """The precondition and its current state, if there is one."""
    gate: str = ""
    """The condition to wait for afterwards, if there is one."""
    words: Words | None = None
    """None in a plan that an earlier version saved."""
    is_tentative: bool = False
    """Whether its need is unknown, and is checked again when the step runs."""


@dataclass(frozen=True, slots=True)
class PlannedStep:
    """A step that has at least one action."""

    name: str
    on: On
    why: str
    actions: tuple[Action, ...]
    """In the order in which they start."""
    batch: int = 0
    """For a rolling step: the most compute-only nodes that it changes at once. 0 if it changes none."""
    interruptions: tuple[Interruption, ...] = ()
    notice: str = ""
    """What tenants notice of the step, if anything."""


@dataclass(frozen=True, slots=True)
class Wave:
    """Steps that do not depend on one another."""

    steps: tuple[PlannedStep, ...]


@dataclass(frozen=True, slots=True)
class Plan:
    """What an apply would do."""

    cluster: str
    blueprint: str
    """The fingerprint of the blueprint that it was made from."""
    waves: tuple[Wave, ...]
    blocking: tuple[Finding, ...] = ()
    """The reasons why it may not be applied, if any."""
    relied_on: tuple[tuple[str, str, str], ...] = ()
    """The observations that it was made from, as (node, fact, value)."""
    skipped: tuple[tuple[str, str], ...] = ()
    """The unreachable compute-only nodes, as (node, reason). It has no actions for them."""
    preflight: tuple[Finding, ...] = ()
    """The warnings of the preflight. Its errors are in ``blocking``."""
    disruptive: tuple[Finding, ...] = ()
    """The changes of the cluster file that users will notice."""

    def after_preflight(self, findings: Sequence[Finding]) -> Plan:
        """This plan with the findings of the preflight."""
        errors = tuple(each for each in findings if each.severity is Severity.ERROR)
        return replace(self, blocking=(*self.blocking, *errors),
                       preflight=tuple(each for each in findings if each not in errors))

    @property
    def steps(self) -> tuple[PlannedStep, ...]:
        """All steps, wave by wave."""
        return tuple(step for wave in self.waves for step in wave.steps)

    @property
    def actions(self) -> tuple[Action, ...]:
        """All actions, wave by wave."""
        return tuple(action for step in self.steps for action in step.actions)

    @property
    def exit_code(self) -> int:
        """1 if blocked, else 2 with changes, else 1 with skipped nodes, else 0."""
        return 1 if self.blocking else 2 if self.waves else 1 if self.skipped else 0


@dataclass(frozen=True, slots=True)
class PlannedStage:
    """One stage of an operation."""

    title: str
    plan: Plan | None
    """None if the stage is not a plan, or cannot be planned before it is reached."""

    @property
    def is_idle(self) -> bool:
        """Whether it is known to have nothing to do."""
        return self.plan is not None and not self.plan.waves and not self.plan.blocking


@dataclass(frozen=True, slots=True)
class Preview:
    """What an operation would do."""

    cluster: str
    operation: str
    stages: tuple[PlannedStage, ...]
    destroys: tuple[str, ...] = ()
    """What would be lost for good."""

    @property
    def exit_code(self) -> int:
        """1 if it would be refused, else 2 with changes, else 0."""
        if any(stage.plan is not None and stage.plan.blocking for stage in self.stages):
            return 1
        return 0 if all(stage.is_idle for stage in self.stages) else 2
