"""Keeps a node with another Galera cluster's databases from joining: the state transfer would replace them.

A different history alone does not show that, because a manual bootstrap gives this cluster a new one too. So
every member gets a marker file once it has served here.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.predicate import Either, Evaluation, Fact, Predicate
from fournines.blueprint.requests import ReadFile, WriteFile
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import On, Step
from fournines.layers.mariadb import health
from fournines.on_node.mariadb.galera_start import MEMBER_MARKER, ZERO_UUID

MEMBER = "database.member"


@dataclass(frozen=True, slots=True)
class SameHistory:
    """No other member has data with another state UUID than this node's."""

    members: tuple[str, ...]

    def evaluate(self, snapshot: Snapshot, node: str) -> Evaluation:
        found = {each: Fact(health.HISTORY, "uuid").seen(snapshot, each) for each in self.members}
        consulted = tuple((each, f"{health.HISTORY}.uuid", str(uuid)) for each, uuid in found.items())
        if unknown := [f"{each}: {uuid}" for each, uuid in found.items() if not isinstance(uuid, str)]:
            return Evaluation(None, "; ".join(unknown), consulted)
        others = [f"{each} has {uuid}"
                  for each, uuid in found.items() if uuid not in (found[node], ZERO_UUID)]
        if others and found[node] != ZERO_UUID:
            return Evaluation(False, f"{node} has the databases of Galera cluster {found[node]}, but "
                                     f"{', '.join(others)}", consulted)
        return Evaluation(True, f"{node}: {self}", consulted)

    def __str__(self) -> str:
        return "its data are of the same Galera cluster as the other members'"


def may_join(members: tuple[str, ...]) -> Predicate:
    """A state transfer to this node replaces no databases of another cluster."""
    return Either((Fact(MEMBER), health.NOTHING_OWN, SameHistory(members)))


def probe(members: tuple[str, ...]) -> Probe:
    """Whether the node has the marker."""
    return Probe(MEMBER, dict.fromkeys(members, ReadFile(MEMBER_MARKER)), replies.exists)


def mark_step(members: tuple[str, ...], needs: tuple[str, ...]) -> Step:
    """Write the marker on every member that serves."""
    return Step("database: record the members", On.EACH,
                dict.fromkeys(members, (WriteFile(MEMBER_MARKER, b""),)),
                why="a state transfer may replace the data of a member, but not those of another cluster",
                unless=Fact(MEMBER), only_if=health.SERVING,
                refusal="the member is not serving: see fournines status, then apply again", needs=needs)
