"""Work is lost although no controller is gone: it is resumed, or named and then repaired."""

from __future__ import annotations

import time

import pytest

from lab.cloud_work.owner import assert_fails_and_frees, build_at_a_conductor, owner_of_project
from lab.cloud_work.tenant import member, sql
from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-loss")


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


def test_a_deletion_that_the_api_never_sent_is_resumed(plane: ControlPlane) -> None:
    """The first row is what an API leaves that dies after its first write. The second is a reset's."""
    with owner_of_project(plane) as owner:
        lost, reset = owner.volumes(2)
        change = "UPDATE cinder.volumes SET status = 'deleting', updated_at = @then"
        sql(plane, f"""SET @then = UTC_TIMESTAMP() - INTERVAL 2 MINUTE;
            {change} WHERE id = '{reset}'; {change}, terminated_at = @then WHERE id = '{lost}'""")

        owner.wait_for("volume", None, lost)

        assert owner.statuses("volume") == {reset: "deleting"}
        sql(plane, f"UPDATE cinder.volumes SET status = 'available' WHERE id = '{reset}'")


def test_a_build_whose_conductor_crashes_ends_in_error(plane: ControlPlane) -> None:
    with owner_of_project(plane) as owner:
        (volume,) = owner.volumes(1)
        with build_at_a_conductor(plane, owner, volume) as (server, host):
            on(plane.lab, host, "systemctl", "kill", "--signal=KILL", "nova-conductor")

        assert_fails_and_frees(owner, server, volume)


def test_work_that_no_dead_daemon_had_claimed_is_named_and_can_be_deleted(plane: ControlPlane) -> None:
    """The rows are those of requests that were lost before a daemon had recorded them, and of a restore whose
    end could not be recorded."""
    with owner_of_project(plane) as owner:
        unscheduled, unclaimed, source, target = owner.volumes(4)
        lost, restored = owner.backup_of(source), owner.backup_of(target)
        changes = {
            unscheduled: ("volumes", "status = 'creating', host = NULL"),
            unclaimed: ("volumes", "status = 'creating'"),
            source: ("volumes", "status = 'backing-up'"),
            lost: ("backups", "status = 'creating', host = NULL"),
            target: ("volumes", "status = 'restoring-backup'"),
            restored: ("backups", f"status = 'restoring', host = 'ctl1', restore_volume_id = '{target}'")}
        for resource, (table, change) in changes.items():
            sql(plane, f"UPDATE cinder.{table} SET {change}, updated_at = UTC_TIMESTAMP() - INTERVAL 7 HOUR"
                       f" WHERE id = '{resource}'")
        before = owner.statuses("volume"), owner.statuses("backup")

        on(plane.lab, "ctl3", "systemctl", "kill", "--signal=KILL", "cinder-scheduler")
        time.sleep(30)

        assert (owner.statuses("volume"), owner.statuses("backup")) == before
        assert {each["id"] for each in plane.run("status", "--json").data["stuck"]} >= set(changes)
        owner.send("DELETE", "volume", f"/{unscheduled}").ok()
        on(plane.lab, "ctl1", "rbd", "--id=cinder", "--pool=volumes", "remove", f"volume-{unscheduled}")
        repaired = plane.run("repair", "--yes")
        assert owner.statuses("volume") == {unclaimed: "error", source: "available",
                                            target: "error_restoring"}, repaired.out + repaired.err
        assert owner.statuses("backup") == {lost: "error", restored: "available"}
