"""Checks that no two parts of a quorum group considered themselves the majority at the same time."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import combinations

from fournines.drills.model.verdict import Verdict

DATABASE, BROKERS, COROSYNC = "database", "brokers", "corosync"   # node_sampler.py has a copy
QUESTIONS = {DATABASE: "the database is never in two primary components",
             BROKERS: "the brokers never have two majorities",
             COROSYNC: "Corosync never has two partitions with quorum"}
APART_S = 3.0   # for groups that count votes: delay cannot create two majorities, but a poll may fail


@dataclass(frozen=True, slots=True)
class View:
    """One sample of a node's membership view, taken between ``lo_s`` and ``hi_s``."""

    lo_s: float
    hi_s: float
    view: str
    """The view's name. Empty if the node is not in a majority."""
    members: frozenset[str] = frozenset()
    """Empty if the node did not report them."""


def one_majority(group: str, views: Mapping[str, Sequence[View]], apart_s: float) -> Verdict:
    """Whether the group never had two majorities. ``views`` has each node's samples.

    Two majorities are views without a common member. Names do not tell: both halves of a split continue from
    the same view number, and a node that hung keeps its old view, which included the others. Names are
    compared only if the members are unknown.

    Nodes notice a change at different times, so the overlap must exceed ``apart_s``. For the database, that
    is Galera's eviction time.
    """
    question = QUESTIONS[group]
    if not any(views.values()):
        return Verdict(question, None, "no node reported its membership")
    held = [holding for node, of_node in views.items()
            for holding in _stays(node, of_node, apart_s)]
    for one, other in combinations(held, 2):
        together_s = min(one.end_s, other.end_s) - max(one.start_s, other.start_s)
        if _two(one, other) and together_s > apart_s:
            return Verdict(question, False, f"{one.node} was in {one.view} and {other.node} in {other.view} "
                                            f"for {together_s:.1f} s")
    return Verdict(question, True, f"at a resolution of {apart_s:g} s")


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
