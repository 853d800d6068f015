"""Evidence: all that a run has recorded, as the judge is given it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from fournines.blueprint.constraints import Precedence
from fournines.drills.checkers.actions import Actions
from fournines.drills.checkers.bank import Books
from fournines.drills.checkers.majorities import View
from fournines.drills.checkers.owners import Sample
from fournines.drills.faults.effects import Sight
from fournines.drills.model.drill import Fault
from fournines.drills.model.operation import History
from fournines.drills.model.schedule import Timeline
from fournines.drills.observe.host_cpu import Reading
from fournines.drills.observe.leftovers import Everywhere


@dataclass(frozen=True, slots=True)
class Evidence:
    """All that was recorded. ``views``: what each node said of its database's component, empty where there
    are none; ``views_apart_s``: how long two may differ. ``rows`` maps each node to what it has in the run's
    table, ``bank`` to its accounts, None where it could not be asked. ``faults`` are all that were made, one
    for each node. ``traces_before`` and ``traces_after`` are what was on the nodes. ``role`` is what made
    each of the ``targets`` one (``held 192.0.2.1``); ``served`` how that was seen before the fault, None
    where only the samples of the address tell. ``effect`` is what was seen of the fault, which ``silences``
    the machines or not; ``whole_again`` whether the cluster converged, None where it was never known not to
    have, and ``convergence`` how that was seen. ``finished`` says whether the clients ended well. ``others``
    are machines that a fault beside the first has hit. ``silent_until_s``: when the targets may speak again
    although nobody has taken the fault away. ``blocks``: nothing may be served meanwhile; ``beyond``: more
    was lost at once than the promise is about; ``said_meanwhile`` is what ``verify`` found while the fault
    was there. ``off_s`` is when Pacemaker had fenced a node. ``elsewhere``: of each other VIP, and of the
    ``volumes``, what was seen of it. ``majorities``: the same as ``views``, of each other group that has one.
    ``actions`` are what Pacemaker did on the ``controllers``, ``orders`` what it had to keep. ``complete`` is
    false for a run of before ``rows``, ``bank`` and the traces were kept."""

    history: History
    timeline: Timeline
    targets: tuple[str, ...]
    address: str
    samples: Mapping[str, Sequence[Sample]]
    views: Mapping[str, Sequence[View]]
    views_apart_s: float
    rows: Mapping[str, Sequence[str] | None]
    bank: Mapping[str, Books | None]
    traces_before: Everywhere
    traces_after: Everywhere
    faults: Sequence[Fault]
    role: str
    served: Sight | None
    effect: Sight
    silences: bool
    whole_again: bool | None
    convergence: str
    finished: bool
    others: frozenset[str] = frozenset()
    silent_until_s: float | None = None
    blocks: bool = False
    beyond: bool = False
    said_meanwhile: Sequence[str] = ()
    off_s: Mapping[str, float] = field(default_factory=dict)
    elsewhere: Mapping[str, Mapping[str, Sequence[Sample]]] = field(default_factory=dict)
    volumes: Sequence[str] = ()
    majorities: Mapping[str, Mapping[str, Sequence[View]]] = field(default_factory=dict)
    actions: Actions = field(default_factory=dict)
    orders: Sequence[Precedence] = ()
    controllers: Sequence[str] = ()
    complete: bool = True
    processors: Sequence[Reading] = ()

    @property
    def target(self) -> str:
        """All of them, in words."""
        return ", ".join(self.targets)
