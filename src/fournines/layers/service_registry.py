"""The lists in which Nova, Cinder and Neutron record their daemons, and a predicate over them.

The api layer reads each list on the controllers. Its value is the set of ``program host`` that are up.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.snapshot import Snapshot

USAGE = "api.hypervisor usage"
"""Its rows have ``USAGE_FIELDS``."""
USAGE_FIELDS = ("hypervisor_hostname", "state", "status", "memory_mb", "memory_mb_used", "vcpus",
                "vcpus_used")
HYPERVISORS, NETWORK_AGENTS = "api.hypervisors", "api.network_agents"


@dataclass(frozen=True, slots=True)
class Registered:
    """The service lists ``program`` as up on the node. Any controller that answers decides it."""

    controllers: tuple[str, ...]
    probe: str
    program: str

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        answers = {each: snapshot.value(each, self.probe) for each in self.controllers}
        lists = [answer for answer in answers.values() if isinstance(answer, frozenset)]
        if not lists:
            return Evaluation(None, f"{self.probe}: {next(iter(answers.values()))}")
        is_up = any(f"{self.program} {node}" in each for each in lists)
        return Evaluation(is_up, f"{node}: {self.program} is {'' if is_up else 'not '}registered as up")

    def __str__(self) -> str:
        return f"{self.program} is registered as up"
