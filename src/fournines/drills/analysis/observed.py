"""``observed.json``: the evidence that cannot be collected again later.

It has the fault's effect, the writes that were read back, and each node's state before and after. The history
and the samples have their own files. Nodes with equal data share an entry, and the state afterwards is stored
only if it changed. File digests are replaced by numbers, because a digest could be used to guess passwords.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from fournines.drills.checkers.actions import Actions
from fournines.drills.checkers.bank import BankState
from fournines.drills.checkers.instances import Sighting
from fournines.drills.faults.effects import Observation
from fournines.drills.model.stored import Data, dump, parse, parse_key
from fournines.drills.model.verdict import Redundancy, Truth
from fournines.drills.observe.host_cpu import Reading
from fournines.drills.observe.leftovers import Everywhere
from fournines.drills.observe.pacemaker_log import TakeoverStep

_GROUPED = ("rows", "bank", "before", "after")


@dataclass(frozen=True, slots=True)
class Observed:
    """The content of ``observed.json``. Fields without a description are those of ``Evidence``."""

    targets: tuple[str, ...]
    effect: Observation
    healthy_again: Truth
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
        data = dump(replace(self, before=before, after=changed))
        if not self.sightings:
            del data["sightings"]
        return data | {key: _grouped(data[key]) for key in _GROUPED}


@dataclass(frozen=True, slots=True)
class _Group:
    """Nodes with equal data, which is None if they could not be read."""

    nodes: list[str]
    has: Any


def observed_from_data(data: Data) -> Observed:
    """The inverse of ``as_data``. Raises like ``parse_key``."""
    by_node: dict[str, dict[str, object]] = {key: {} for key in _GROUPED}
    for key, values in by_node.items():
        for group in parse_key(list[_Group], data, key):
            values.update(dict.fromkeys(group.nodes, group.has))
    by_node["after"] = by_node["before"] | by_node["after"]
    return parse(Observed, {**data, **by_node})


def _numbered(everywhere: Everywhere, numbers: dict[str, str]) -> Everywhere:
    """Replace each digest by its number in ``numbers``, adding new ones."""
    numbered = dict(everywhere)
    for node, traces in everywhere.items():
        if traces is not None:
            digests = {path: None if digest is None else numbers.setdefault(digest, str(len(numbers)))
                       for path, digest in traces.digests.items()}
            numbered[node] = replace(traces, digests=digests)
    return numbered


def _grouped(of_nodes: Data) -> list[Data]:
    groups: list[_Group] = []
    for node, value in of_nodes.items():
        alike = next((group for group in groups if group.has == value), None)
        if alike is None:
            groups.append(_Group([node], value))
        else:
            alike.nodes.append(node)
    return list(map(dump, groups))
