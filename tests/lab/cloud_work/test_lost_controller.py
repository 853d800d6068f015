"""A controller is lost while tenants' jobs run."""

from __future__ import annotations

import time

import pytest

from fournines.drills.checkers.jobs import LATER_SUCCEED
from fournines.layers.openstack.tenant_work.description import DEAD_S
from lab.cloud_work.owner import assert_fails_and_frees, build_at_a_conductor, copies_held, owner_of_project
from lab.cloud_work.tenant import CONTROLLERS, PATIENCE_S, job_verdicts, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.rest import GLANCE

pytestmark = pytest.mark.on_lab("cloud", area="cloud-loss")
CEPH_PORTS = "{ 3300, 6789, 6800-7568 }"
CUT_OFF = ("table inet cut_off { chain in { type filter hook input priority -5; iif lo accept; "
           f"tcp sport {CEPH_PORTS} accept; tcp dport {CEPH_PORTS} accept; meta l4proto != icmp drop; }}; "
           "chain out { type filter hook output priority -5; oif lo accept; "
           f"tcp sport {CEPH_PORTS} accept; tcp dport {CEPH_PORTS} accept; meta l4proto != icmp drop; }}; }}")


def test_jobs_settle_while_the_controller_is_off_and_later_ones_succeed(plane: ControlPlane) -> None:
    verdicts = job_verdicts(plane, "power-off-vip-holder", "--watch", "2m")
    assert LATER_SUCCEED in verdicts
    assert any("interrupted settle" in question for question in verdicts)


def test_what_it_had_claimed_settles_while_it_is_off(plane: ControlPlane) -> None:
    """The upload is real. The other rows are those of a snapshot's deletion and of a backup from a clone."""
    def claims() -> list[str]:
        return sql(plane, "SELECT s.id, s.host FROM cinder.workers w JOIN cinder.services s"
                          f" ON s.id = w.service_id WHERE w.resource_id = '{uploaded}'")

    with owner_of_project(plane) as owner:
        uploaded, source, clone = owner.volumes(3)
        backup, snapshot = owner.backup_of(source), owner.create("snapshot", volume_id=source)
        owner.wait_for("snapshot", "available", snapshot)
        upload = {"os-volume_upload_image": {"image_name": "lost", "disk_format": "raw"}}
        image = owner.send("POST", "volume", f"/{uploaded}/action", upload).ok()["os-volume_upload_image"]
        eventually(claims, "a daemon has claimed the upload")
        service, host = claims()[0].removesuffix("@ceph").split()
        plane.lab.machine(host).power_off()
        peer = next(node for node in CONTROLLERS if node != host)
        time.sleep(30)
        sql(plane, f"""USE cinder;
            UPDATE backups SET status = 'creating', host = '{host}', temp_volume_id = '{clone}'
                WHERE id = '{backup}';
            UPDATE volumes SET status = 'backing-up' WHERE id IN ('{source}', '{clone}');
            UPDATE snapshots SET status = 'deleting' WHERE id = '{snapshot}';
            INSERT INTO workers (updated_at, deleted, resource_type, resource_id, status, service_id)
                VALUES (UTC_TIMESTAMP(), 0, 'Snapshot', '{snapshot}', 'deleting', {service})""", peer)
        assert owner.statuses("volume")[uploaded] == "uploading"

        owner.wait_for("volume", "available", uploaded, source)
        owner.wait_for("backup", "error", backup)
        owner.wait_for("snapshot", None, snapshot)
        owner.wait_for("volume", None, clone)
        owner.user.send("DELETE", GLANCE, f"/v2/images/{image['image_id']}").ok()


def test_a_build_that_its_conductor_had_ends_in_error_while_it_is_off(plane: ControlPlane) -> None:
    with owner_of_project(plane) as owner:
        (volume,) = owner.volumes(1)
        with build_at_a_conductor(plane, owner, volume) as (server, host):
            plane.lab.machine(host).power_off()
        time.sleep(30)

        assert_fails_and_frees(owner, server, volume)


def test_a_cut_off_controller_ends_its_restore_before_the_others_settle_it(plane: ControlPlane) -> None:
    """The controller reaches only Ceph, so it could go on writing."""
    def writers() -> str:
        return on(plane.lab, host, "sh", "-c", "pgrep -f 'bin/rbd [i]mport-diff' || true")

    def status() -> list[str]:
        return sql(plane, f"SELECT status FROM cinder.volumes WHERE id = '{target}'", peer)

    with owner_of_project(plane) as owner:
        source, target = owner.volumes(2)
        backup = owner.backup_of(source)
        with copies_held(plane):
            owner.send("POST", "backup", f"/{backup}/restore", {"restore": {"volume_id": target}}).ok()
            (host,) = sql(plane, f"SELECT host FROM cinder.backups WHERE id = '{backup}'")
            peer = next(node for node in CONTROLLERS if node != host)
            eventually(writers, "the restore runs")
            on(plane.lab, host, "nft", CUT_OFF)
            try:
                eventually(lambda: not writers(), "the restore is ended", DEAD_S)
                assert status() == ["restoring-backup"]
                eventually(lambda: status() == ["error_restoring"], "the restore is settled", PATIENCE_S)
            finally:
                on(plane.lab, host, "nft", "delete table inet cut_off")

        plane.wait_healthy()
        assert owner.statuses("volume") == {source: "available", target: "error_restoring"}
        assert owner.statuses("backup") == {backup: "available"}
