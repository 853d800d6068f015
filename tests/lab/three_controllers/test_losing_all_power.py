"""Everything comes back by itself after no node was left."""

from __future__ import annotations

from fournines.layers.database.node.galera_start import NOBODY
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.three_controllers import NODES


def test_everything_comes_back_after_all_lost_their_power(plane: ControlPlane) -> None:
    lab = plane.lab
    on(lab, "ctl1", "mariadb", "-e",
       "CREATE TABLE fournines_drill.kept (word CHAR(9) PRIMARY KEY); "
       "INSERT INTO fournines_drill.kept VALUES ('blackout')")
    plane.lose_all_power()
    for node in NODES:
        assert on(lab, node, "mariadb", "-N", "-e", "SELECT word FROM fournines_drill.kept") == "blackout"
    on(lab, "ctl1", "mariadb", "-e", "DROP TABLE fournines_drill.kept")
    plane.needs_nothing()


def test_everything_comes_back_after_all_lost_their_power_within_a_ddl(plane: ControlPlane) -> None:
    """For as long as it lasts Galera's own file says of no member what its data are."""
    lab = plane.lab
    on(lab, "ctl1", "mariadb", "fournines_drill", "-e",
       "CREATE TABLE slow (number INT PRIMARY KEY, word CHAR(9)); "
       "INSERT INTO slow SELECT seq, 'blackout' FROM seq_1_to_1000")
    on(lab, "ctl1", "systemd-run", "--quiet", "mariadb", "fournines_drill", "-e",
       "ALTER TABLE slow ADD COLUMN digest CHAR(32) DEFAULT (MD5(REPEAT(word, 1000000)))")
    eventually(lambda: all(NOBODY in on(lab, node, "cat", "/var/lib/mysql/grastate.dat") for node in NODES),
               "all are within the DDL")
    plane.lose_all_power()
    look = "SELECT COUNT(*), SUM(word = 'blackout') FROM slow; SHOW COLUMNS FROM slow"
    (table,) = {on(lab, node, "mariadb", "fournines_drill", "-N", "-e", look) for node in NODES}
    assert table.startswith("1000\t1000\n")
    on(lab, "ctl1", "mariadb", "-e", "DROP TABLE fournines_drill.slow")
    plane.needs_nothing()


def test_who_was_absent_when_somebody_made_a_new_cluster_takes_over_its_data(plane: ControlPlane) -> None:
    """It comes with writes that the others gave up, under numbers that theirs have borne since."""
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
    plane.become_whole()
    look = "SELECT word FROM fournines_drill.kept ORDER BY word"
    (kept,) = {on(lab, node, "mariadb", "-N", "-e", look) for node in NODES}
    assert len(kept.split()) == 20
    on(lab, "ctl1", "mariadb", "-e", "DROP TABLE fournines_drill.kept")
    plane.needs_nothing()


def test_everything_comes_back_after_all_were_shut_down_in_order(plane: ControlPlane) -> None:
    """Nobody has crashed: no view to come back to, and no broker that is known to run."""
    lab = plane.lab
    for machine in lab.machines:
        on(lab, machine.name, "systemctl", "--no-block", "poweroff")
    eventually(lambda: all(machine.power == "off" for machine in lab.machines), "all have shut down")
    for machine in lab.machines:
        machine.power_on()
    for machine in lab.machines:
        machine.wait_up()
    plane.become_whole()
    plane.needs_nothing()
