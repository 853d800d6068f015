"""The watchdog and repair leave alone what is queued or slow, and owners can delete what was lost."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from fournines.layers.openstack.tenant_work import watchdog
from lab.cloud_work.owner import Owner, copies_held, on_running, owner_of_project
from lab.cloud_work.tenant import CONTROLLERS, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-live-work")
COMPUTES = ("cmp1", "cmp2")
OFF_S = 300
DROP_IN = "/run/systemd/system/cinder-backup.service.d"


@pytest.fixture
def one_backup_at_a_time(plane: ControlPlane) -> Iterator[None]:
    def restart_after(command: str) -> None:
        on_running(plane, CONTROLLERS, "sh", "-c",
                   f"{command} && systemctl daemon-reload && systemctl restart cinder-backup")
        # A daemon first reports its back end as down. For a live host, this unit only has all report again.
        time.sleep(20)
        live = next(node for node in CONTROLLERS if plane.lab.machine(node).power.runs)
        on(plane.lab, live, "systemctl", "start", watchdog.DIVERT_UNIT.format(live))
        time.sleep(5)

    restart_after(f"mkdir -p {DROP_IN} && printf '[Service]\\nEnvironment=%s\\n' "
                  f"OS_DEFAULT__BACKUP_MAX_OPERATIONS=1 > {DROP_IN}/test.conf")
    yield
    restart_after(f"rm -rf {DROP_IN}")


def hosts_of(plane: ControlPlane, owner: Owner) -> dict[str, str]:
    """By backup."""
    rows = sql(plane, f"SELECT id, host FROM cinder.backups WHERE project_id = '{owner.user.project}'")
    return dict(row.split() for row in rows)


def queue_backups(plane: ControlPlane, owner: Owner) -> dict[str, str]:
    """Twelve backups, with the volume of each."""
    volumes = {owner.create("backup", volume_id=volume): volume for volume in owner.volumes(12)}
    eventually(lambda: "NULL" not in hosts_of(plane, owner).values(), "each backup has a host")
    time.sleep(10)
    return volumes


def assert_keep_waiting(owner: Owner, volumes: dict[str, str], off_at: float) -> None:
    time.sleep(30)   # the APIs' own failover is not the subject
    while time.monotonic() < off_at + OFF_S:
        of_backups, of_volumes = owner.statuses("backup"), owner.statuses("volume")
        seen = [(of_backups[backup], of_volumes[volume]) for backup, volume in volumes.items()]
        assert set(seen) == {("creating", "backing-up")}, f"after {time.monotonic() - off_at:.0f} s: {seen}"
        time.sleep(3)


@pytest.mark.usefixtures("one_backup_at_a_time")
def test_queued_backups_outlast_a_drained_controller_that_is_off(plane: ControlPlane) -> None:
    machine = plane.lab.machine("ctl3")
    drained = plane.run("node", "drain", "ctl3", "--yes")
    assert drained.code == 0, drained.out + drained.err
    try:
        with owner_of_project(plane) as owner:
            with copies_held(plane):
                volumes = queue_backups(plane, owner)
                assert set(hosts_of(plane, owner).values()) == {"ctl1", "ctl2"}
                machine.shut_down()
                assert_keep_waiting(owner, volumes, time.monotonic())
            owner.wait_for("backup", "available", *volumes)
            owner.wait_for("volume", "available", *volumes.values())
    finally:
        if not machine.power.runs:
            machine.power_on()
            machine.wait_up()
        resumed = plane.run("node", "resume", "ctl3", "--yes")
    assert resumed.code == 0, resumed.out + resumed.err


@pytest.mark.usefixtures("one_backup_at_a_time")
def test_queued_backups_outlast_the_power_loss_of_another_controller(plane: ControlPlane) -> None:
    with owner_of_project(plane) as owner:
        with copies_held(plane):
            volumes = queue_backups(plane, owner)
            hosts = hosts_of(plane, owner)
            victim = hosts[next(iter(volumes))]
            lost = {backup: volumes.pop(backup) for backup, host in hosts.items() if host == victim}
            assert len(volumes) > 2, "too few backups wait on the other controllers"
            plane.lab.machine(victim).power_off()
            assert_keep_waiting(owner, volumes, time.monotonic())
            assert {owner.statuses("backup")[backup] for backup in lost} == {"error"}
            assert {owner.statuses("volume")[volume] for volume in lost.values()} == {"available"}
        owner.wait_for("backup", "available", *volumes)
        owner.wait_for("volume", "available", *volumes.values())


def test_repair_changes_nothing_of_slow_jobs_or_a_shelved_server(plane: ControlPlane) -> None:
    """The request to unshelve waits in the queue of a compute whose daemon is stopped."""
    def states() -> list[object]:
        tasks = sql(plane, "SELECT uuid, task_state FROM nova.instances WHERE deleted = 0 ORDER BY uuid")
        return [tasks, *(owner.statuses(kind) for kind in ("backup", "volume", "server"))]

    with owner_of_project(plane) as owner:
        source, target, copied, *roots = owner.volumes(5)
        restored = owner.backup_of(source)
        shelved, returning = (owner.shelved_server(root) for root in roots)
        with copies_held(plane):
            owner.send("POST", "backup", f"/{restored}/restore", {"restore": {"volume_id": target}}).ok()
            slow = owner.create("backup", volume_id=copied)
            on_running(plane, COMPUTES, "systemctl", "stop", "nova-compute")
            try:
                owner.act("server", returning, "unshelve")
                time.sleep(75)
                before = states()
                repaired = plane.run("repair", "--older-than", "1m", "--yes")
                after = states()
            finally:
                on_running(plane, COMPUTES, "systemctl", "start", "nova-compute")
        print(repaired.out, repaired.err)

        assert (repaired.code, after) == (0, before)
        for resource in (f"backup {restored}", f"backup {slow}", f"server {returning}"):
            assert f"not repaired: {resource}" in repaired.err
        assert shelved not in repaired.err
        owner.wait_for("backup", "available", restored, slow)
        owner.wait_for("volume", "available", target, copied)
        owner.wait_for("server", "ACTIVE", returning)
        owner.act("server", shelved, "unshelve")
        owner.wait_for("server", "ACTIVE", shelved)
