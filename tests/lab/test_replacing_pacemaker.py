"""``node replace`` in the DRBD pair, while the drill's clients work."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("drbd", area="replacing-pacemaker"), pytest.mark.destroys_lab]


def replacing(node: str, *, readdress: tuple[str, str] | None = None) -> tuple[str, ...]:
    edit = [f"sed -i s/{readdress[0]}/{readdress[1]}/ cluster.yaml"] if readdress else []
    return (*edit, f"fournines lab reinstall {node}", f"fournines node replace {node} --yes")


def started(plane: ControlPlane, node: str) -> str:
    """Identifies the running Corosync."""
    return on(plane.lab, node, "systemctl", "show", "--property=InvocationID", "corosync")


def test_each_side_of_the_drbd_pair_is_replaced_in_turn(plane: ControlPlane) -> None:
    """The row survives only if both copies went in the right direction."""
    plane.change(" existing_data: node1,", "")
    first = plane.holder("database")
    second = "node2" if first == "node1" else "node1"
    on(plane.lab, first, "mariadb", "-e", "CREATE TABLE fournines_drill.kept (word CHAR(9) PRIMARY KEY); "
                                          "INSERT INTO fournines_drill.kept VALUES ('original')")

    # node2 has the network's highest address, so moving it would move the lab's clients.
    new_address = {"node1": ("10.0.42.100", "10.0.42.50")}
    for node, survivor in ((first, second), (second, first)):
        corosync = started(plane, survivor)
        plane.under_load(*replacing(node, readdress=new_address.get(node)))
        assert started(plane, survivor) == corosync

    assert plane.holder("database") == first
    assert on(plane.lab, first, "mariadb", "-N", "-e", "SELECT word FROM fournines_drill.kept") == "original"
    plane.assert_no_plan()
