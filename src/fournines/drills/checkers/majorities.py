"""Did two sides of a group ever both take themselves for its majority? From what each node said. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations

from fournines.drills.model.groups import BROKERS, COROSYNC, DATABASE
from fournines.drills.model.verdict import Verdict

QUESTIONS = {DATABASE: "the database is never in two primary components",
             BROKERS: "the brokers never have two majorities",
             COROSYNC: "Corosync never has two partitions with quorum"}
APART_S = 3.0   # for groups whose members count votes: lateness cannot make two of those, and a look may fail


@dataclass(frozen=True, slots=True)
class View:
    """At some moment in [lo_s, hi_s] the node said that it was in this view of a majority; empty: in
    none. ``members`` are those of the view, where it told them."""

    lo_s: float
    hi_s: float
    view: str
    members: frozenset[str] = frozenset()


def one_majority(group: str, views: Mapping[str, Sequence[View]], apart_s: float) -> Verdict:
    """Whether the group never had two. ``views``: node -> what it said. Two have no member in common: both
    halves of a split count their views on from the same number, and one that was hung goes on in its old
    view, of which the others were members. Where members were not told, two views count. Nodes notice a
    change at different moments, so both must certainly have been held for longer than ``apart_s``: of the
    database, what Galera may take to give a member up."""
    question = QUESTIONS[group]
    if not any(views.values()):
        return Verdict(question, None, "no node said in which component it was")
    held = [holding for node, of_node in views.items()
            for holding in _stays(node, of_node, apart_s)]
    for one, other in combinations(held, 2):
        together_s = min(one.end_s, other.end_s) - max(one.start_s, other.start_s)
        if _two(one, other) and together_s > apart_s:
            return Verdict(question, False, f"{one.node} was in {one.view} and {other.node} in {other.view} "
                                            f"for {together_s:.1f} s")
    return Verdict(question, True, f"seen to within {apart_s:g} s")


@dataclass(frozen=True, slots=True)
class _Stay:
    node: str
    view: str
    members: frozenset[str]
    start_s: float
    end_s: float


def _two(one: _Stay, other: _Stay) -> bool:
    if one.members and other.members:
        return not one.members & other.members
    return one.view != other.view


def _stays(node: str, views: Sequence[View], apart_s: float) -> list[_Stay]:
    found: list[_Stay] = []
    for item in sorted(views, key=lambda each: each.lo_s):
        last = found[-1] if found else None
        if (last and (last.view, last.members) == (item.view, item.members)
                and item.lo_s - last.end_s <= apart_s):
            found[-1] = replace(last, end_s=item.lo_s)
        else:
            found.append(_Stay(node, item.view, item.members, item.hi_s, item.lo_s))
    return [stay for stay in found if stay.view]
