"""What a layer is told when members depart, and the parts that the layers' steps for that share.

A node departs when it is removed, and also when it is replaced: the others forget the former member, and the
reinstalled node then joins like a new one (``Site.joining``).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.predicate import OnAtLeast, Predicate
from fournines.blueprint.requests import Request
from fournines.blueprint.steps import Gate, Meter, On, Step
from fournines.cluster.topology import Cluster, Node

_SEEN_S = 120.0


@dataclass(frozen=True, slots=True)
class Departure:
    """The nodes that leave the running cluster."""

    before: Cluster
    """The cluster with the nodes and addresses that it had until now. ``Site.cluster`` is what it becomes."""
    names: tuple[str, ...]
    staying: tuple[str, ...]
    """The nodes that remain in the cluster file and have their data."""
    returns: bool
    """The nodes were reinstalled, and join again."""
    running: tuple[str, ...] = ()
    """Those of the removed nodes that answer. Steps and probes may use them."""

    @property
    def nodes(self) -> tuple[Node, ...]:
        """The departing nodes, with their former addresses and roles."""
        return tuple(map(self.before.node, self.names))

    def split(self, members: Iterable[Node]) -> Split:
        """What becomes of a layer's former members."""
        every = tuple(members)
        return Split(tuple(node for node in every if node.name in self.names),
                     tuple(node.name for node in every if node.name in self.staying), len(every))


@dataclass(frozen=True, slots=True)
class Split:
    """The former members of one layer."""

    leaving: tuple[Node, ...]
    staying: tuple[str, ...]
    count: int
    """All former members, including any that wait for another operation."""

    @property
    def names(self) -> tuple[str, ...]:
        """The names of those that leave."""
        return tuple(node.name for node in self.leaving)

    def majority(self, what: str, healthy: Predicate) -> Invariant:
        """The healthy members that stay are a majority of the former ones."""
        needed = self.count // 2 + 1
        return Invariant(
            f"{what} keeps its quorum without {name_list(self.names)}",
            OnAtLeast(needed, self.staying, healthy),
            "bring the other members back first; see fournines status" if len(self.staying) >= needed else
            f"{len(self.staying)} of {self.count} members would remain. Remove fewer nodes at a time; if "
            "most members have lost their data, restore a backup")

    def step(self, name: str, why: str, requests: Callable[[str], tuple[Request, ...]], *, done: Predicate,
             healthy: Predicate, needs: tuple[str, ...] = (), within_s: float = _SEEN_S,
             meter: Meter | None = None) -> Step:
        """A step for any one staying member on which ``healthy`` holds. ``requests`` gets its name."""
        return Step(name, On.FIRST, {node: requests(node) for node in self.staying}, why, unless=done,
                    only_if=healthy, refusal="bring the other members back, then run the command again",
                    until=Gate(done, within_s, meter), needs=needs)
