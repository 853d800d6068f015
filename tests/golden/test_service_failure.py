"""When one of several colocated services fails, Pacemaker restarts only that one. When it is banned from its
node, all of them move."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path

import pytest
from lxml import etree

from fournines.formats import cib

from .scheduler import configuration, placed, simulate

EXAMPLE = "three-node-active-passive-zed"
RESOURCES = cib.parse(configuration(EXAMPLE).read_text()).resources
COLOCATED: dict[str, list[str]] = {}
for each in RESOURCES.colocations:
    COLOCATED.setdefault(each.with_resource, [each.with_resource]).append(each.resource)
MEMBERS = [(anchor, name) for anchor, names in COLOCATED.items() for name in names]
pytestmark = pytest.mark.tool("crm_simulate", "pacemaker-cli-utils")


@pytest.fixture
def example() -> str:
    return EXAMPLE


def where(tool: str, state: Path, names: Collection[str]) -> str:
    """The one node on which all of them run."""
    there = placed(tool, state)
    (node,) = {node for name in names for node in there[name]}
    assert [there[name] for name in names] == [{node: "Started"}] * len(names)
    return node


def test_services_are_colocated_with_their_vip_and_agents_with_the_l2_agent() -> None:
    assert {anchor: len(names) for anchor, names in COLOCATED.items()} == {
        "p_ip_api": 6, "p_neutron-linuxbridge-agent": 4}


@pytest.mark.parametrize(("anchor", "name"), [item for item in MEMBERS if item[1] != "p_ip_api"])
def test_only_the_failed_service_is_restarted(
        tool: str, anchor: str, name: str, running: Path, tmp_path: Path) -> None:
    node = where(tool, running, (name,))
    (monitor,) = (each for primitive in RESOURCES.primitives if primitive.id == name
                  for each in primitive.operations if each.name == "monitor")
    failed = f"{name}_monitor_{monitor.interval_s * 1000:.0f}@{node}=1"
    after = tmp_path / "after.xml"
    assert simulate(tool, running, after, "--op-inject", failed) == {name}
    assert where(tool, after, COLOCATED[anchor]) == node


def test_a_failed_vip_restarts_its_services(tool: str, running: Path, tmp_path: Path) -> None:
    """They are bound to it."""
    (monitor,) = (each for primitive in RESOURCES.primitives if primitive.id == "p_ip_api"
                  for each in primitive.operations if each.name == "monitor")
    failed = f"p_ip_api_monitor_{monitor.interval_s * 1000:.0f}@{where(tool, running, ('p_ip_api',))}=7"
    assert simulate(tool, running, tmp_path / "after.xml", "--op-inject", failed) == {*COLOCATED["p_ip_api"]}


@pytest.mark.parametrize(("anchor", "name"), MEMBERS)
def test_a_banned_service_moves_all_colocated_services(
        tool: str, anchor: str, name: str, running: Path, tmp_path: Path) -> None:
    """As when its failures reach migration-threshold."""
    node = where(tool, running, (name,))
    state = etree.parse(running)
    (constraints,) = state.iter("constraints")
    etree.SubElement(constraints, "rsc_location", id="barred", rsc=name, node=node, score="-INFINITY")
    state.write(running)
    simulate(tool, running, tmp_path / "after.xml")
    assert where(tool, tmp_path / "after.xml", COLOCATED[anchor]) != node
