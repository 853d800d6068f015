"""The colocation and ordering that groups and constraints impose on single resources.

Only mandatory constraints count: scores below INFINITY and optional orders are preferences. Source: Pacemaker
Explained 2.1, resource constraints and groups.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise, product

from fournines.blueprint.predicate import Either, Not, OnEvery
from fournines.blueprint.resources import Runs
from fournines.formats.pacemaker import Resources


@dataclass(frozen=True, slots=True)
class Precedence:
    """``then`` starts after ``first`` has started or been promoted, and stops before that is undone."""

    first: str
    verb: str
    """The action on ``first``: start or promote."""
    then: str


def primitives_of(asked: Resources, name: str) -> tuple[str, ...]:
    """The primitives of a clone, group or primitive, in order."""
    name = next((clone.of for clone in asked.clones if clone.id == name), name)
    return next((group.members for group in asked.groups if group.id == name), (name,))


def together(asked: Resources, nodes: tuple[str, ...]) -> tuple[OnEvery, ...]:
    """One predicate per colocation: wherever the dependent resource runs, so does its anchor."""
    pairs = [(Runs(later, nodes), Runs(earlier, nodes))
             for group in asked.groups for earlier, later in pairwise(group.members)]
    pairs += [(Runs(primitives_of(asked, each.resource)[0], nodes, each.role),
               Runs(primitives_of(asked, each.with_resource)[0], nodes, each.with_role))
              for each in asked.colocations if each.score == "INFINITY"]
    return tuple(OnEvery(nodes, Either((Not(dependent), anchor))) for dependent, anchor in pairs)


def precedences(asked: Resources) -> tuple[Precedence, ...]:
    """The mandatory orderings, except those after a clone's start, which any instance satisfies."""
    clones = {clone.id for clone in asked.clones}
    found = [Precedence(earlier, "start", later)
             for group in asked.groups for earlier, later in pairwise(group.members)]
    for order in asked.orders:
        verb = order.first_action or "start"
        binds = order.kind == "Mandatory" and order.symmetrical and (order.then_action or verb) == "start"
        if binds and (verb == "promote" or (verb == "start" and order.first not in clones)):
            found += [Precedence(first, verb, then) for first, then in
                      product(primitives_of(asked, order.first), primitives_of(asked, order.then))]
    return tuple(found)
