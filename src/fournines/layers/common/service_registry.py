"""The lists in which Nova, Cinder and Neutron record their daemons, and predicates over them.

The api layer reads each list on the controllers. Its value is the set of ``program host`` that are up, and of
``disabled program host`` for those that are disabled.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import about, overall
from fournines.blueprint.snapshot import Snapshot

USAGE = "api.hypervisor usage"
"""Its rows have ``USAGE_FIELDS``."""
USAGE_FIELDS = ("hypervisor_hostname", "state", "status", "memory_mb", "memory_mb_used", "vcpus",
                "vcpus_used")
HYPERVISORS, NETWORK_AGENTS = "api.hypervisors", "api.network_agents"
DISABLED = "disabled"


def entries(rows: Iterable[Sequence[Any]]) -> frozenset[str]:
    """A list's value, from rows of a program, a host, a state and perhaps a status. Hosts lose their domain.
    One of Cinder's back ends is listed both as ``program`` and as ``program@backend``."""
    found = set()
    for program, location, state, *status in rows:
        host, at, backend = str(location).partition("@")
        for name in (program, program + at + backend):
            entry = f"{name} {host.partition('.')[0]}"
            if state in ("up", True):
                found.add(entry)
            if status == [DISABLED]:
                found.add(f"{DISABLED} {entry}")
    return frozenset(found)


def _is_listed(snapshot: Snapshot, controllers: tuple[str, ...], probe: str, entry: str) -> Evaluation:
    """Whether the list has the entry. Unknown, with the reason, if no controller could read it."""
    for controller in snapshot.in_turn(controllers):
        if isinstance(listed := snapshot.value(controller, probe), frozenset):
            return Evaluation(entry in listed, overall(""))
    return Evaluation(None, overall(f"{probe}: {snapshot.value(controllers[0], probe)}"))


@dataclass(frozen=True, slots=True)
class Registered:
    """The service lists ``program`` as up on the node. The first controller that answers decides it."""

    controllers: tuple[str, ...]
    probe: str
    program: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        up = _is_listed(snapshot, self.controllers, self.probe, f"{self.program} {node}")
        if up.truth is None:
            return up
        state = "registered as up" if up.truth else "not registered as up"
        return Evaluation(up.truth, about(node, f"{self.program} is {state}"))

    def __str__(self) -> str:
        return f"{self.program} is registered as up"


@dataclass(frozen=True, slots=True)
class Enabled:
    """The service does not list ``program`` as disabled on the node."""

    controllers: tuple[str, ...]
    probe: str
    program: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        disabled = _is_listed(snapshot, self.controllers, self.probe, f"{DISABLED} {self.program} {node}")
        if disabled.truth is None:
            return disabled
        state = DISABLED if disabled.truth else "enabled"
        return Evaluation(not disabled.truth, about(node, f"{self.program} is {state}"))

    def __str__(self) -> str:
        return f"{self.program} is enabled"
