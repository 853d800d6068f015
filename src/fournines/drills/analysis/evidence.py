"""The input of the evaluation: everything that a run recorded."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TypeVar

from fournines.blueprint.constraints import Precedence
from fournines.drills.checkers.actions import Actions
from fournines.drills.checkers.bank import BankState
from fournines.drills.checkers.instances import Sighting
from fournines.drills.checkers.majorities import View
from fournines.drills.checkers.owners import Sample
from fournines.drills.faults.effects import Observation
from fournines.drills.model.drill import Fault
from fournines.drills.model.operation import History
from fournines.drills.model.schedule import Timeline
from fournines.drills.observe.host_cpu import Reading
from fournines.drills.observe.leftovers import Everywhere

Sampled = TypeVar("Sampled", Sample, View)


@dataclass(frozen=True, slots=True)
class Evidence:
    """Everything that a run recorded."""

    history: History
    timeline: Timeline
    targets: tuple[str, ...]
    """The nodes that got the main fault."""
    address: str
    """The service VIP."""
    samples: Mapping[str, Sequence[Sample]]
    """Each node's samples of that VIP."""
    views: Mapping[str, Sequence[View]]
    """Each node's Galera views. Empty without Galera."""
    views_apart_s: float
    """How long two Galera views may differ."""
    rows: Mapping[str, Sequence[str] | None]
    """The run's table on each node, or None if it could not be read."""
    bank: Mapping[str, BankState | None]
    """The bank's tables, likewise."""
    traces_before: Everywhere
    traces_after: Everywhere
    faults: Sequence[Fault]
    """All faults, one entry for each affected node."""
    role: str
    """What made the nodes targets, such as ``held 192.0.2.1``."""
    served: Observation | None
    """How that was confirmed before the fault. None if the VIP's samples must show it."""
    effect: Observation
    """The observed effect of the fault."""
    silences: bool
    """Whether the fault stops the targets' samples."""
    healthy_again: bool | None
    """Whether the cluster became healthy again. None if that is unknown."""
    convergence: str
    """The reason for ``healthy_again``."""
    finished: bool
    """Whether the client process ended normally."""
    others: frozenset[str] = frozenset()
    """The nodes that got a simultaneous second fault."""
    silent_until_s: float | None = None
    """When the targets may be back, even before the undo."""
    blocks: bool = False
    """The cluster must not serve during the fault."""
    beyond: bool = False
    """It was more than a single failure."""
    said_meanwhile: Sequence[str] = ()
    """The errors that ``verify`` found during the fault."""
    off_s: Mapping[str, float] = field(default_factory=dict)
    """When Pacemaker fenced each node."""
    elsewhere: Mapping[str, Mapping[str, Sequence[Sample]]] = field(default_factory=dict)
    """The samples of every other VIP and of each volume."""
    volumes: Sequence[str] = ()
    """The keys of ``elsewhere`` that are volumes."""
    majorities: Mapping[str, Mapping[str, Sequence[View]]] = field(default_factory=dict)
    """The views of every other quorum group."""
    actions: Actions = field(default_factory=dict)
    """Pacemaker's actions on the controllers."""
    orders: Sequence[Precedence] = ()
    """Pacemaker's ordering constraints."""
    controllers: Sequence[str] = ()
    complete: bool = True
    """False for an old run without ``rows``, ``bank`` and the traces."""
    cpu_load: Sequence[Reading] = ()
    """The lab host's CPU readings."""
    injected: bool = True
    """False if there was no fault, but a planned operation that may have changed or rebooted any node."""
    instance_within_s: float = 0.0
    """The recovery target of the drill's instance, if the fault restarts that."""
    sightings: Sequence[Sighting] = ()
    """Where that instance ran."""
    outside: bool = False
    """Whether the run had only a tenant's credentials. The checks of the nodes are then left out."""

    @property
    def target(self) -> str:
        """The targets, separated by commas."""
        return ", ".join(self.targets)

    def until_undo(self) -> Evidence:
        """With only the requests, samples and views that were complete before the undo."""
        undo_s = self.timeline.healed_s

        def before(by_node: Mapping[str, Sequence[Sampled]]) -> dict[str, list[Sampled]]:
            return {node: [item for item in seen if item.hi_s < undo_s] for node, seen in by_node.items()}

        ended = tuple(item for item in self.history.operations
                      if item.done_s is not None and item.done_s < undo_s)
        return replace(
            self, history=History(ended), timeline=replace(self.timeline, ended_s=undo_s),
            samples=before(self.samples), views=before(self.views),
            elsewhere={what: before(samples) for what, samples in self.elsewhere.items()},
            majorities={group: before(views) for group, views in self.majorities.items()})
