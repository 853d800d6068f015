"""The complete analysis: single points of failure with their remedies, and failing pairs in groups."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from fournines.audit.spof.cuts import Cut, cuts
from fournines.audit.spof.model import Component, DependencyModel, model_of
from fournines.audit.spof.remedy import Remedy, remedy
from fournines.audit.spof.state import Impact
from fournines.cluster.topology import Cluster


@dataclass(frozen=True, slots=True)
class Single:
    """A single point of failure, and the cheapest change that removes it."""

    cut: Cut
    remedy: Remedy | None

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {**_data(self.cut), "remedy": self.remedy.what if self.remedy else "",
                "cures": self.remedy.cured if self.remedy else 0}


@dataclass(frozen=True, slots=True)
class Pairs:
    """Pairs of failures with one impact: any two components from different ``lines``."""

    lines: tuple[tuple[Component, ...], ...]
    outcome: Impact
    services: tuple[str, ...]

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"lines": [list(map(str, line)) for line in self.lines], "outcome": self.outcome.value,
                "services": list(self.services)}


@dataclass(frozen=True, slots=True)
class WeakPoints:
    """The result for one cluster. ``unsaid`` are failure domains that no node declares."""

    model: DependencyModel
    singles: tuple[Single, ...]
    pairs: tuple[Pairs, ...]
    unsaid: tuple[str, ...]

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--json``."""
        return {"components": [str(each) for each in self.model.components],
                "services": [service.name for service in self.model.services],
                "one": [single.as_data() for single in self.singles],
                "two": [pairs.as_data() for pairs in self.pairs], "unsaid": list(self.unsaid)}


def weak_points(cluster: Cluster) -> WeakPoints:
    """Evaluate every failure of one and of two components."""
    model = model_of(cluster)
    found = cuts(model)
    singles = tuple(Single(cut, remedy(cluster, cut, found)) for cut in found if len(cut.components) == 1)
    unsaid = tuple(kind for kind in ("rack", "power")
                   if not any(node.domains.get(kind) for node in cluster.nodes))
    return WeakPoints(model, singles, tuple(_pairs([cut for cut in found if len(cut.components) == 2])),
                      unsaid)


def _pairs(found: Sequence[Cut]) -> list[Pairs]:
    """Group the pairs with equal impact. Components with the same partners share a line."""
    ends: dict[tuple[Impact, tuple[str, ...]], list[Cut]] = {}
    for cut in found:
        ends.setdefault((cut.outcome, cut.services), []).append(cut)
    told = []
    for (outcome, services), same in ends.items():
        partners: dict[Component, set[Component]] = {}
        for cut in same:
            one, other = cut.components
            partners.setdefault(one, set()).add(other)
            partners.setdefault(other, set()).add(one)
        lines: dict[frozenset[Component], list[Component]] = {}
        for component in sorted(partners):
            lines.setdefault(frozenset(partners[component]), []).append(component)
        whole = {each: set(partners) - set(line) for partner, line in lines.items() for each in line}
        if all(partners[component] == whole[component] for component in partners):
            told.append(Pairs(tuple(map(tuple, lines.values())), outcome, services))
            continue
        said: set[tuple[Component, Component]] = set()
        for partner, line in lines.items():   # not all lines combine, so list them in pairs
            rest = tuple(each for each in sorted(partner) if (each, line[0]) not in said)
            said |= {(each, other) for each in line for other in rest}
            if rest:
                told.append(Pairs((tuple(line), rest), outcome, services))
    return told


def _data(cut: Cut) -> dict[str, object]:
    return {"components": list(map(str, cut.components)), "outcome": cut.outcome.value,
            "services": list(cut.services)}
