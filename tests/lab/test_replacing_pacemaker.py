"""``node replace`` in the active-passive examples, while the drill's clients work."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied

CLUSTERS = {"guide-two-node-zed": "guide", "two-node-arbitrator": "arbitrated"}


@pytest.fixture
def plane(can_host: None, request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[ControlPlane]:
    name = CLUSTERS[request.param]
    with up_and_applied(tmp_path, EXAMPLE.with_name(f"{request.param}.yaml"),
                        {f"cluster: {name}": f"cluster: test-replace-{name}"}) as made:
        yield made


def holder(plane: ControlPlane, singleton: str) -> str:
    singletons = plane.run("status", "--json").data["seats"]
    assert isinstance(singletons, list)
    ((found,),) = (each["holders"] for each in singletons if each["name"] == singleton)
    return str(found)


def replacing(node: str, *, readdress: tuple[str, str] | None = None) -> tuple[str, ...]:
    edit = [f"sed -i s/{readdress[0]}/{readdress[1]}/ cluster.yaml"] if readdress else []
    return (*edit, f"fournines lab reinstall {node}", f"fournines node replace {node} --yes")


def started(plane: ControlPlane, node: str) -> str:
    """Identifies the running Corosync."""
    return on(plane.lab, node, "systemctl", "show", "--property=InvocationID", "corosync")


@pytest.mark.parametrize("plane", ["guide-two-node-zed"], indirect=True)
def test_each_side_of_the_drbd_pair_is_replaced_in_turn(plane: ControlPlane) -> None:
    """The row survives only if both copies went in the right direction."""
    first = holder(plane, "database")
    second = "node2" if first == "node1" else "node1"
    on(plane.lab, first, "mariadb", "-e", "CREATE TABLE fournines_drill.kept (word CHAR(9) PRIMARY KEY); "
                                          "INSERT INTO fournines_drill.kept VALUES ('original')")

    plane.under_load(*replacing(first))
    corosync = started(plane, first)
    address = str(plane.lab.status().machines[int(second[-1]) - 1].addresses["replication"])
    plane.under_load(*replacing(second, readdress=(f"'{address}}}'", "'10.0.42.50}'")))

    assert holder(plane, "database") == first
    assert on(plane.lab, first, "mariadb", "-N", "-e", "SELECT word FROM fournines_drill.kept") == "original"
    assert started(plane, first) == corosync
    plane.assert_no_plan()


@pytest.mark.parametrize("plane", ["two-node-arbitrator"], indirect=True)
def test_a_member_and_the_arbitrator_are_replaced(plane: ControlPlane) -> None:
    """This example serves nothing that clients could use."""
    corosync = started(plane, "node2")
    for node, old, new in (("node1", "42.81,", "42.81,"), ("arbiter", "42.83,", "42.50,")):
        plane.change(old, new)
        assert plane.run("lab", "reinstall", node).code == 0
        replaced = plane.run("node", "replace", node, "--yes")
        assert replaced.code == 0, replaced.out + replaced.err

    plane.wait_healthy()
    assert started(plane, "node2") == corosync
    plane.assert_no_plan()
