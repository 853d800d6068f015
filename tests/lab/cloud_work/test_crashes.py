"""A daemon or a controller is back before its peers take it for dead."""

from __future__ import annotations

import time

import pytest

from fournines.layers.api.tenant_work import watchdog
from fournines.layers.node.database_outages import SHORTEST_S
from lab.cloud_work.tenant import PATIENCE_S, member, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-loss")


def await_log(plane: ControlPlane, node: str, text: str) -> None:
    eventually(lambda: text in on(plane.lab, node, "journalctl", "--unit", watchdog.UNIT), text, PATIENCE_S)


def test_work_whose_end_could_not_be_recorded_is_settled(plane: ControlPlane) -> None:
    """The rows are those that a restore and a deletion leave if they fail without a database."""
    with member(plane) as tenant:
        restored, deleted = (tenant.create("volume create --size 1 lost") for _ in range(2))
        tenant.wait_for("volume", ["available"] * 2)
        backup = tenant.create(f"volume backup create {restored}")
        tenant.wait_for("volume backup", ["available"])
        sql(plane, f"""USE cinder;
            UPDATE backups SET status = 'restoring', host = 'ctl1', restore_volume_id = '{restored}'
                WHERE id = '{backup}';
            UPDATE volumes SET status = 'restoring-backup' WHERE id = '{restored}';
            UPDATE volumes SET status = 'deleting' WHERE id = '{deleted}';
            INSERT INTO workers (updated_at, deleted, resource_type, resource_id, status, service_id)
                SELECT UTC_TIMESTAMP(), 0, 'Volume', '{deleted}', 'deleting', id FROM services
                WHERE deleted = 0 AND host LIKE 'ctl1@%'""")

        machine = plane.lab.machine("ctl1")
        machine.cut("management")
        time.sleep(SHORTEST_S + 20)
        machine.heal("management")

        await_log(plane, "ctl1", f"this node had no database: backup {backup}")
        tenant.wait_for("volume", ["error_restoring"])
        assert tenant.statuses("volume backup") == ["available"]


def test_a_deletion_that_was_lost_without_a_crash_is_resumed(plane: ControlPlane) -> None:
    """The rows are those that cinder-volume leaves if it cannot take its lock."""
    with member(plane) as tenant:
        lost, _ = (tenant.create("volume create --size 1 lost") for _ in range(2))
        tenant.wait_for("volume", ["available"] * 2)

        sql(plane, f"""USE cinder;
            UPDATE volumes SET status = 'deleting', updated_at = UTC_TIMESTAMP() WHERE id = '{lost}';
            INSERT INTO workers (updated_at, deleted, resource_type, resource_id, status)
                VALUES (UTC_TIMESTAMP(6), 0, 'Volume', '{lost}', 'deleting')""")

        tenant.wait_for("volume", ["available"])


def test_work_that_no_daemon_had_claimed_is_settled(plane: ControlPlane) -> None:
    def lose_request(volume: str) -> None:
        sql(plane, "UPDATE cinder.volumes SET status = 'creating', "
                   f"updated_at = UTC_TIMESTAMP() - INTERVAL 1 MINUTE WHERE id = '{volume}'")

    with member(plane) as tenant:
        first, second = (tenant.create("volume create --size 1 lost") for _ in range(2))
        tenant.wait_for("volume", ["available"] * 2)

        lose_request(first)
        on(plane.lab, "ctl3", "systemctl", "kill", "--signal=KILL", "cinder-scheduler")
        await_log(plane, "ctl3", f"cinder-scheduler.service has crashed: volume {first}")

        machine = plane.lab.machine("ctl3")
        machine.power_off()
        machine.power_on()
        machine.wait_up()
        lose_request(second)
        await_log(plane, "ctl3", f"this node was not shut down: volume {second}")
        assert tenant.statuses("volume") == ["error"] * 2
