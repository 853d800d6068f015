"""Pacemaker moves client-facing resources off a node that reaches no peer, and only in that case."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.formats import cib
from fournines.layers.pacemaker.reach import REACHED

from .scheduler import MEMBERS, configuration, placed, set_attribute, simulate

pytestmark = pytest.mark.tool("crm_simulate", "pacemaker-cli-utils")


def heads(example: str) -> list[str]:
    return [each.resource for each in cib.parse(configuration(example).read_text()).resources.preferences]


def paths(tool: str, state: Path) -> dict[str, str]:
    """Map each resource that runs on exactly one node to that node."""
    return {name: next(iter(nodes)) for name, nodes in placed(tool, state).items() if len(nodes) == 1}


def members_of(example: str, head: str) -> list[str]:
    return next((list(each.members) for each in cib.parse(configuration(example).read_text()).resources.groups
                 if each.id == head), [head])


@pytest.mark.parametrize("example", MEMBERS)
def test_resources_leave_an_isolated_node(tool: str, example: str, running: Path, tmp_path: Path) -> None:
    before = paths(tool, running)
    for head in heads(example):
        lost = before[members_of(example, head)[0]]
        state, after = tmp_path / f"{head}.xml", tmp_path / f"{head}.after.xml"
        state.write_bytes(running.read_bytes())
        set_attribute(state, REACHED, {name: 1 if name == lost else 2 for name in MEMBERS[example]})
        simulate(tool, state, after)
        there = paths(tool, after)
        assert all(there[each] != lost for each in members_of(example, head)), (head, there)
        assert there.keys() == before.keys()   # and everything runs


@pytest.mark.parametrize("example", MEMBERS)
@pytest.mark.parametrize("reached", ["all", "none", "one fewer"])
def test_nothing_moves_if_all_nodes_or_none_are_isolated(
        tool: str, example: str, reached: str, running: Path, tmp_path: Path) -> None:
    """When the switch fails, every node is isolated, and a move would only add an outage."""
    before = paths(tool, running)
    first = before[members_of(example, heads(example)[0])[0]]
    values = {name: {"all": 3, "none": 1, "one fewer": 2 if name == first else 3}[reached]
              for name in MEMBERS[example]}
    set_attribute(running, REACHED, values)
    assert simulate(tool, running, tmp_path / "after.xml") == set()
    assert paths(tool, tmp_path / "after.xml") == before


@pytest.mark.parametrize("example", MEMBERS)
def test_resources_do_not_move_back_after_the_link_returns(
        tool: str, example: str, running: Path, tmp_path: Path) -> None:
    away = tmp_path / "away.xml"
    first = paths(tool, running)[members_of(example, heads(example)[0])[0]]
    set_attribute(running, REACHED, {name: 1 if name == first else 2 for name in MEMBERS[example]})
    simulate(tool, running, away)
    moved = paths(tool, away)
    set_attribute(away, REACHED, dict.fromkeys(MEMBERS[example], 3))
    assert simulate(tool, away, tmp_path / "back.xml") == set()
    assert paths(tool, tmp_path / "back.xml") == moved
