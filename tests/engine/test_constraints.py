"""The colocations and orderings of single resources, for the active/passive database."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.blueprint.constraints import Precedence, precedences, together
from fournines.blueprint.predicate import All
from fournines.blueprint.resources import (
    RESOURCES,
    Clone,
    Colocation,
    Group,
    Order,
    Placed,
    Placements,
    Resources,
)
from fournines.blueprint.snapshot import Snapshot

NODES = ("node1", "node2")
MYSQL = Resources(
    groups=(Group("g", ("fs", "mysql")),), clones=(Clone("ms", "drbd", promotable=True),),
    colocations=(Colocation("c", "g", "ms", with_role="Promoted"), Colocation("wish", "g", "other", "100")),
    orders=(Order("o", "ms", "g", "promote", "start"),))


def test_orders_are_between_primitives() -> None:
    assert set(precedences(MYSQL)) == {
        Precedence("fs", "start", "mysql"), Precedence("drbd", "promote", "fs"),
        Precedence("drbd", "promote", "mysql")}


@pytest.mark.parametrize("order", [Order("o", "a", "b", kind="Optional"), Order("o", "ms", "b"),
                                   Order("o", "a", "b", symmetrical=False), Order("o", "a", "b", "stop")])
def test_optional_and_asymmetric_orders_are_left_out(order: Order) -> None:
    assert precedences(replace(MYSQL, groups=(), orders=(order,))) == ()


@pytest.mark.parametrize(("promoted", "fs", "mysql", "told"), [
    ("node1", "node1", "node1", ""), ("node1", "node1", "", ""),
    ("node1", "node1", "node2", "node2: runs mysql; node2: does not run fs"),
    ("node2", "node1", "node1", "node1: runs fs; node1: does not run drbd as Promoted")])
def test_a_broken_colocation_is_reported(promoted: str, fs: str, mysql: str, told: str) -> None:
    placed = (*(Placed("drbd", node, "Promoted" if node == promoted else "Unpromoted") for node in NODES),
              Placed("fs", fs, "Started"), Placed("mysql", mysql, "Started"))
    seen = Snapshot({node: {RESOURCES: Placements(True, "node1", NODES, (), placed)} for node in NODES}, {})
    evaluation = All(together(MYSQL, NODES)).evaluate(seen, "")
    assert evaluation.truth is (not told)
    assert not told or evaluation.because == told
