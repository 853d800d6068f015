"""``observed.json``: the evidence that cannot be collected again later.

It has the fault's effect, the writes that were read back, and each node's state before and after. The history
and the samples have their own files. Nodes with equal data share an entry, and the state afterwards is stored
only if it changed. File digests are replaced by numbers, because a digest could be used to guess passwords.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import TypeVar

from fournines.drills.checkers.actions import Action, Actions
from fournines.drills.checkers.bank import BankState
from fournines.drills.checkers.instances import Sighting
from fournines.drills.faults.effects import Observation
from fournines.drills.model.json_fields import Data, items, number, object_, objects
from fournines.drills.model.redundancy import Redundancy, redundancy_from_data
from fournines.drills.model.verdict import truth_of, word
from fournines.drills.observe.host_cpu import Reading
from fournines.drills.observe.leftovers import Everywhere, Traces
from fournines.drills.observe.pacemaker_log import TakeoverStep, step_from_data

Value = TypeVar("Value")


@dataclass(frozen=True, slots=True)
class Observed:
    """The content of ``observed.json``. Fields without a description are those of ``Evidence``."""

    targets: tuple[str, ...]
    effect: Observation
    healthy_again: bool | None
    convergence: str
    finished: bool
    redundancy: Redundancy | None
    """When the cluster was healthy again."""
    rows: Mapping[str, Sequence[str] | None] = field(default_factory=dict)
    bank: Mapping[str, BankState | None] = field(default_factory=dict)
    before: Everywhere = field(default_factory=dict)
    """Each node's state before the fault."""
    after: Everywhere = field(default_factory=dict)
    """Each node's state at the end."""
    steps: tuple[TakeoverStep, ...] = ()
    """The steps of Pacemaker's failover."""
    cpu_load: tuple[Reading, ...] = ()
    actions: Actions = field(default_factory=dict)
    during_status: int | None = None
    """The exit status of the ``--during`` command, if there was one."""
    sightings: tuple[Sighting, ...] = ()
    left: tuple[str, ...] | None = None
    """The run's OpenStack resources that could not be deleted. None if that was not tried."""
    left_out: Mapping[str, str] = field(default_factory=dict)
    """The client paths and jobs that the run left out, with the reason."""
    interrupted: bool = False
    """Whether Ctrl-C ended the watching early."""

    def as_data(self) -> dict[str, object]:
        """Plain data. Equal digests become equal numbers."""
        numbers: dict[str, str] = {}
        before, after = (_numbered(traces, numbers) for traces in (self.before, self.after))
        changed = {node: traces for node, traces in after.items() if node not in before
                   or traces != before[node]}
        return {
            "targets": self.targets, "effect": asdict(self.effect),
            "healthy_again": word(self.healthy_again),
            "convergence": self.convergence, "finished": self.finished, "during_status": self.during_status,
            "redundancy": None if self.redundancy is None else self.redundancy.as_data(),
            "rows": _grouped(self.rows, list), "bank": _grouped(self.bank, asdict),
            "before": _grouped(before, asdict), "after": _grouped(changed, asdict),
            "left": self.left, "left_out": self.left_out, "interrupted": self.interrupted,
            "steps": [step.as_data() for step in self.steps],
            **({"sightings": list(map(asdict, self.sightings))} if self.sightings else {}),
            "cpu_load": list(map(asdict, self.cpu_load)),
            "actions": {node: [asdict(action) for action in done] for node, done in self.actions.items()}}


def observed_from_data(data: Data) -> Observed:
    """The inverse of ``as_data``. Raises KeyError, TypeError or ValueError for other data."""
    before, changed = (_ungrouped(data, key, lambda item: _traces(object_(item, "has")))
                       for key in ("before", "after"))
    return Observed(
        _targets(data), _observation(object_(data, "effect")), truth_of(data["healthy_again"]),
        str(data["convergence"]), data["finished"] is True,
        redundancy_from_data(object_(data, "redundancy")) if data["redundancy"] else None,
        interrupted=data.get("interrupted") is True,
        rows=_ungrouped(data, "rows", lambda item: _texts(item, "has")),
        bank=_ungrouped(data, "bank", lambda item: _bank_state(object_(item, "has"))),
        before=before, after={**before, **changed},
        steps=tuple(map(step_from_data, objects(data, "steps"))),
        cpu_load=tuple(map(_reading, objects(data, "cpu_load"))) if "cpu_load" in data else (),
        actions=_actions(object_(data, "actions")) if "actions" in data else {},
        sightings=tuple(map(_sighting, objects(data, "sightings"))) if "sightings" in data else (),
        left=None if data.get("left") is None else tuple(_texts(data, "left")),
        left_out={what: str(why) for what, why in object_(data, "left_out").items()}
        if "left_out" in data else {},
        during_status=None if data.get("during_status") is None else int(number(data, "during_status")))


def _numbered(everywhere: Everywhere, numbers: dict[str, str]) -> Everywhere:
    """Replace each digest by its number in ``numbers``, adding new ones."""
    return {node: None if traces is None else replace(traces, digests={
        path: None if digest is None else numbers.setdefault(digest, str(len(numbers)))
        for path, digest in traces.digests.items()}) for node, traces in everywhere.items()}


def _grouped(of_nodes: Mapping[str, Value | None],
              plain: Callable[[Value], object]) -> list[dict[str, object]]:
    """``[{"nodes": [...], "has": ...}]``, with null for nodes that could not be read."""
    found: list[tuple[list[str], Value | None]] = []
    for node, value in of_nodes.items():
        alike = next((nodes for nodes, other in found if other == value), None)
        if alike is None:
            found.append(([node], value))
        else:
            alike.append(node)
    return [{"nodes": nodes, "has": None if value is None else plain(value)} for nodes, value in found]


def _ungrouped(data: Data, key: str, read: Callable[[Data], Value]) -> dict[str, Value | None]:
    """The value of each node."""
    return {str(node): None if item["has"] is None else read(item)
            for item in objects(data, key) for node in items(item, "nodes")}


def _targets(data: Data) -> tuple[str, ...]:
    """Old runs have a single ``target``."""
    return tuple(_texts(data, "targets")) if "targets" in data else (str(data["target"]),)


def _observation(data: Data) -> Observation:
    return Observation(data["shown"] is True, str(data["because"]))


def _sighting(data: Data) -> Sighting:
    return Sighting(str(data["node"]), number(data, "lo_s"), number(data, "hi_s"), data["runs"] is True)


def _reading(data: Data) -> Reading:
    reading = Reading(number(data, "at_s"),
                      *(int(number(data, key)) for key in ("idle_ticks", "stolen_ticks", "all_ticks")))
    return replace(reading, pinned_idle=number(data, "pinned_idle")) if "pinned_idle" in data else reading


def _actions(data: Data) -> Actions:
    return {node: tuple(Action(number(item, "at_s"), str(item["verb"]), str(item["resource"]),
                               item["done"] is True) for item in objects(data, node)) for node in data}


def _bank_state(data: Data) -> BankState:
    return BankState([_balance(each) for each in items(data, "balances")], _texts(data, "ledger"))


def _balance(value: object) -> int:
    if not isinstance(value, int):
        raise TypeError(f"{value!r} is not a balance")
    return value


def _traces(data: Data) -> Traces:
    digests = {path: None if digest is None else str(digest)
               for path, digest in object_(data, "digests").items()}
    return Traces(digests, *(tuple(_texts(data, name)) for name in ("left", "failed", "trouble", "full")))


def _texts(data: Data, key: str) -> list[str]:
    return list(map(str, items(data, key)))
