"""``reboot`` and ``upgrade`` of a Pacemaker cluster, and ``node remove`` of its members."""

from __future__ import annotations

from pathlib import Path

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.package_updates import installed_version, offer_rebuilds
from lab.test_active_passive import NODES
from lab.test_backup import succeed
from lab.test_replacing_pacemaker import started

pytestmark = pytest.mark.on_lab("pacemaker")
STOP_BY_KILL = r"[Service]\nExecStop=\nKillSignal=SIGKILL\n"
TWO_MORE = """\
  - {name: node4, management: 192.168.42.84, replication: 10.0.42.104, rack: r4, power: pdu-d}
  - {name: node5, management: 192.168.42.85, replication: 10.0.42.105, rack: r5, power: pdu-e}
"""


def restarts_every_member_without_fencing(plane: ControlPlane, command: str) -> None:
    actions, before = plane.lab.bmc.actions(), {started(plane, node) for node in NODES}
    succeed(plane, command, "--yes")
    assert before.isdisjoint(started(plane, node) for node in NODES)
    assert plane.lab.bmc.actions() == actions
    plane.assert_no_plan()


def test_a_rolling_reboot(plane: ControlPlane) -> None:
    restarts_every_member_without_fencing(plane, "reboot")


def test_an_upgrade_of_corosync_and_pacemaker(plane: ControlPlane, tmp_path: Path) -> None:
    versions = offer_rebuilds(plane.lab.machines, tmp_path, ("corosync", "pacemaker"))
    restarts_every_member_without_fencing(plane, "upgrade")
    for machine in plane.lab.machines:
        assert {package: installed_version(machine, package) for package in versions} == versions


@pytest.mark.destroys_lab
def test_two_members_are_added_and_removed(plane: ControlPlane) -> None:
    actions = plane.lab.bmc.actions()
    plane.change("\nlayers:", f"{TWO_MORE}\nlayers:")
    succeed(plane, "apply")
    assert "node4 member" in on(plane.lab, "node1", "crm_node", "--list")

    # Without node5's leave message, the others count it as a member until the token timeout.
    drop_in = "/run/systemd/system/corosync.service.d"
    on(plane.lab, "node5", "sh", "-c", f"mkdir -p {drop_in} && printf '{STOP_BY_KILL}' >{drop_in}/kill.conf")
    on(plane.lab, "node5", "systemctl", "daemon-reload")
    plane.change(TWO_MORE, "")
    succeed(plane, "node", "remove", "node4", "node5", "--yes")

    assert "node4" not in on(plane.lab, "node1", "cibadmin", "--query", "--scope=configuration")
    assert plane.lab.bmc.actions() == actions
    plane.assert_no_plan()
