"""The cluster recovers by itself after all nodes were down."""

from __future__ import annotations

import pytest

from fournines.on_node.mariadb.galera_start import ZERO_UUID
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.three_controllers import NODES
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.on_lab("controllers", area="controllers-faults"),
              pytest.mark.only_on(*ONE_PER_DEBIAN)]


def test_recovery_after_a_total_power_loss(plane: ControlPlane) -> None:
    lab = plane.lab
    on(lab, "ctl1", "mariadb", "-e",
       "CREATE TABLE fournines_drill.kept (word CHAR(9) PRIMARY KEY); "
       "INSERT INTO fournines_drill.kept VALUES ('blackout')")
    plane.lose_all_power()
    for node in NODES:
        assert on(lab, node, "mariadb", "-N", "-e", "SELECT word FROM fournines_drill.kept") == "blackout"
    on(lab, "ctl1", "mariadb", "-e", "DROP TABLE fournines_drill.kept")
    plane.assert_no_plan()


def test_recovery_after_a_total_power_loss_during_ddl(plane: ControlPlane) -> None:
    """During DDL, no member's grastate.dat identifies its data."""
    lab = plane.lab
    on(lab, "ctl1", "mariadb", "fournines_drill", "-e",
       "CREATE TABLE slow (number INT PRIMARY KEY, word CHAR(9)); "
       "INSERT INTO slow SELECT seq, 'blackout' FROM seq_1_to_1000")
    on(lab, "ctl1", "systemd-run", "--quiet", "mariadb", "fournines_drill", "-e",
       "ALTER TABLE slow ADD COLUMN digest CHAR(32) DEFAULT (MD5(REPEAT(word, 1000000)))")
    eventually(lambda: all(ZERO_UUID in on(lab, node, "cat", "/var/lib/mysql/grastate.dat")
                           for node in NODES),
               "all are within the DDL")
    plane.lose_all_power()
    query = "SELECT COUNT(*), SUM(word = 'blackout') FROM slow; SHOW COLUMNS FROM slow"
    (table,) = {on(lab, node, "mariadb", "fournines_drill", "-N", "-e", query) for node in NODES}
    assert table.startswith("1000\t1000\n")
    on(lab, "ctl1", "mariadb", "-e", "DROP TABLE fournines_drill.slow")
    plane.assert_no_plan()


def test_a_member_absent_at_a_manual_bootstrap_takes_the_new_clusters_data(plane: ControlPlane) -> None:
    """It returns with writes that the others discarded, under sequence numbers that they have reused."""
    lab, write = plane.lab, "INSERT INTO fournines_drill.kept VALUES (UUID()); "
    on(lab, "ctl1", "mariadb", "-e", "CREATE TABLE fournines_drill.kept (word CHAR(36) PRIMARY KEY)")
    for node in NODES[:2]:
        on(lab, node, "systemctl", "stop", "mariadb")
    on(lab, "ctl3", "mariadb", "-e", write * 2)
    lab.machine("ctl3").power_off()
    for node in NODES[:2]:
        on(lab, node, "systemctl", "--no-block", "start", "mariadb")
    on(lab, "ctl2", "galera_new_cluster")
    on(lab, "ctl2", "mariadb", "-e", write * 20)   # so that the group is past what the absent one has
    lab.machine("ctl3").power_on()
    lab.machine("ctl3").wait_up()
    plane.wait_healthy()
    query = "SELECT word FROM fournines_drill.kept ORDER BY word"
    (kept,) = {on(lab, node, "mariadb", "-N", "-e", query) for node in NODES}
    assert len(kept.split()) == 20
    on(lab, "ctl1", "mariadb", "-e", "DROP TABLE fournines_drill.kept")
    plane.assert_no_plan()


def test_recovery_after_a_graceful_shutdown_of_all_nodes(plane: ControlPlane) -> None:
    """Without a crash, Galera has no view to restore, and no broker is known to run."""
    lab = plane.lab
    for machine in lab.machines:
        on(lab, machine.name, "systemctl", "--no-block", "poweroff")
    eventually(lambda: all(machine.power == "off" for machine in lab.machines), "all have shut down")
    for machine in lab.machines:
        machine.power_on()
    for machine in lab.machines:
        machine.wait_up()
    plane.wait_healthy()
    plane.assert_no_plan()
