"""Minimal cut sets: the smallest sets of components whose failure affects a service."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import combinations

from fournines.audit.spof.model import MOST_FAILURES, Component, DependencyModel
from fournines.audit.spof.state import Impact, outcomes


@dataclass(frozen=True, slots=True)
class Cut:
    """The failure of ``components``, and of no subset of them, has this impact on ``services``."""

    components: tuple[Component, ...]
    outcome: Impact
    services: tuple[str, ...]

    @property
    def key(self) -> frozenset[Component]:
        return frozenset(self.components)


def cuts(model: DependencyModel, most: int = MOST_FAILURES) -> tuple[Cut, ...]:
    """All minimal cuts of up to ``most`` components, smallest and worst first."""
    harm: dict[tuple[str, Impact], set[frozenset[Component]]] = {}
    for size in range(1, most + 1):
        for chosen in combinations(model.components, size):
            failed = frozenset(chosen)
            for service, outcome in outcomes(model, failed).items():
                if outcome is not Impact.UP and not _known(harm, service, outcome, failed):
                    harm.setdefault((service, outcome), set()).add(failed)
    return tuple(sorted(_joined(model, harm), key=lambda cut: (len(cut.components), -cut.outcome.rank,
                                                               cut.components)))


def _known(harm: Mapping[tuple[str, Impact], set[frozenset[Component]]], service: str, outcome: Impact,
           failed: frozenset[Component]) -> bool:
    """Whether a subset of ``failed`` has at least this impact on the service."""
    subsets = [frozenset(part) for size in range(1, len(failed)) for part in combinations(failed, size)]
    return any(subset in harm.get((service, worse), ()) for worse in Impact if worse.rank >= outcome.rank
               for subset in subsets)


def _joined(model: DependencyModel,
            harm: Mapping[tuple[str, Impact], set[frozenset[Component]]]) -> Iterator[Cut]:
    """Merge the services on which one failure has the same impact, in the model's order."""
    order = [service.name for service in model.services]
    together: dict[tuple[frozenset[Component], Impact], list[str]] = {}
    for (service, outcome), sets in harm.items():
        for failed in sets:
            together.setdefault((failed, outcome), []).append(service)
    for (failed, outcome), services in together.items():
        yield Cut(tuple(sorted(failed)), outcome, tuple(sorted(services, key=order.index)))
