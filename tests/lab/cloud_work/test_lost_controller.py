"""A controller is lost while tenants' jobs run."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from fournines.drills.checkers.jobs import LATER_SUCCEED
from fournines.layers.api.services.work.description import DEAD_S
from fournines.layers.api.tenant_work import watchdog
from lab.cloud_work.tenant import CONTROLLERS, PATIENCE_S, job_verdicts, member, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-loss")
CEPH_PORTS = "{ 3300, 6789, 6800-7568 }"
CUT_OFF = ("table inet cut_off { chain in { type filter hook input priority -5; iif lo accept; "
           f"tcp sport {CEPH_PORTS} accept; tcp dport {CEPH_PORTS} accept; meta l4proto != icmp drop; }}; "
           "chain out { type filter hook output priority -5; oif lo accept; "
           f"tcp sport {CEPH_PORTS} accept; tcp dport {CEPH_PORTS} accept; meta l4proto != icmp drop; }}; }}")
RBD = "rbd --id cinder --pool volumes"


def test_jobs_settle_while_the_controller_is_off_and_later_ones_succeed(plane: ControlPlane) -> None:
    verdicts = job_verdicts(plane, "power-off-vip-holder", "--watch", "2m")
    assert LATER_SUCCEED in verdicts
    assert any("interrupted settle" in question for question in verdicts)


def leave_half_done(plane: ControlPlane, host: str, volumes: list[str], backup: str) -> None:
    """The rows that a controller has while it backs up, creates, deletes and uploads one volume each."""
    claim = ("INSERT INTO cinder.workers (created_at, updated_at, deleted, resource_type, resource_id,"
             " status, service_id, race_preventer) SELECT UTC_TIMESTAMP(), UTC_TIMESTAMP(), 0, 'Volume',"
             f" '{{}}', '{{}}', id, 0 FROM cinder.services WHERE host = '{host}@ceph'")
    statements = [f"UPDATE cinder.backups SET status = 'creating', host = '{host}' WHERE id = '{backup}'"]
    for volume, status in zip(volumes, ("backing-up", "creating", "deleting", "uploading"), strict=True):
        statements.append(f"UPDATE cinder.volumes SET status = '{status}' WHERE id = '{volume}'")
        if status in ("creating", "deleting"):
            statements.append(claim.format(volume, status))
    sql(plane, "; ".join(statements))


def test_its_work_is_settled_and_twelve_backups_complete_two_minutes_later(plane: ControlPlane) -> None:
    def back_up(volume: str) -> str:
        return tenant.create(f"volume backup create {volume}")

    def statuses(table: str, ids: list[str]) -> list[str]:
        return [sql(plane, f"SELECT status FROM cinder.{table} WHERE id = '{one}'")[0] for one in ids]

    with member(plane) as tenant, ThreadPoolExecutor(3) as clients:
        created = list(clients.map(tenant.create, ["volume create --size 1 data"] * 16))
        half_done, volumes = created[:4], created[4:]
        tenant.wait_for("volume", ["available"] * 16)
        running = back_up(half_done[0])
        tenant.wait_for("volume backup", ["available"])
        leave_half_done(plane, "ctl3", half_done, running)
        # Only ctl3 gets the deletion of this one, which waits in its queue when it loses power.
        queued = back_up(volumes[0])
        eventually(lambda: statuses("backups", [queued]) == ["available"], "it is written", PATIENCE_S)
        on(plane.lab, "ctl3", "systemctl", "kill", "--signal=STOP", "cinder-backup")
        others = "UPDATE cinder.services SET disabled = {} WHERE topic = 'cinder-backup' AND host <> 'ctl3'"
        sql(plane, others.format(1))
        try:
            tenant.run(f"volume backup delete {queued}")
        finally:
            sql(plane, others.format(0))
        plane.lab.machine("ctl3").power_off()
        time.sleep(120)

        later = list(clients.map(back_up, volumes))

        eventually(lambda: statuses("backups", later) == ["available"] * 12, "all complete", PATIENCE_S)
        print(*(on(plane.lab, node, "journalctl", "--unit=fournines-work*", "--unit=fournines-divert*",
                   "--since=-10min") for node in ("ctl1", "ctl2")))
        assert statuses("backups", [running, queued]) == ["error", "deleted"]
        assert statuses("volumes", half_done) == ["available", "error", "deleted", "available"]
        tenant.delete_everything()


def test_a_restore_on_a_cut_off_controller_leaves_no_half_written_volume(plane: ControlPlane) -> None:
    """The controller reaches only Ceph. Its writer is held, as if the volume were large."""
    def digest(volume: str, node: str) -> str:
        return on(plane.lab, node, "sh", "-c", f"{RBD} export volume-{volume} - | head -c 256M | sha256sum")

    def status(node: str) -> list[str]:
        return sql(plane, f"SELECT status FROM cinder.volumes WHERE id = '{target}' AND deleted = 0", node)

    with member(plane) as tenant:
        source, target = (tenant.create(f"volume create --size 1 {name}") for name in ("source", "target"))
        tenant.wait_for("volume", ["available"] * 2)
        on(plane.lab, "ctl1", "sh", "-c",
           f"{RBD} bench --io-type write --io-size 1M --io-total 256M volume-{source}")
        backup = tenant.create(f"volume backup create {source}")
        tenant.wait_for("volume backup", ["available"])
        hold = ("for i in $(seq 3000); do pid=$(pgrep -f '^rbd import-diff') && kill -STOP $pid && "
                "echo $pid && exit; test -e /run/restoring-elsewhere && exit; sleep 0.01; done")
        with ThreadPoolExecutor(3) as watchers:
            held = {node: watchers.submit(on, plane.lab, node, "sh", "-c", hold) for node in CONTROLLERS}
            tenant.run(f"volume backup restore --force {backup} {target}")
            (host,) = sql(plane, f"SELECT host FROM cinder.backups WHERE id = '{backup}'")
            writer = held[host].result()
            for node in CONTROLLERS:
                on(plane.lab, node, "touch", "/run/restoring-elsewhere")
        peer = next(node for node in CONTROLLERS if node != host)
        for node in CONTROLLERS:
            on(plane.lab, node, "rm", "/run/restoring-elsewhere")

        on(plane.lab, host, "nft", CUT_OFF)
        try:
            eventually(lambda: f"volume {target} may still be open" in
                       on(plane.lab, peer, "journalctl", "--unit", watchdog.UNIT),
                       "the watchdog waits", 4 * DEAD_S)
            assert status(peer) == ["restoring-backup"]
            assert tenant.attempt(f"volume delete {target}").code != 0
        finally:
            on(plane.lab, host, "kill", "-CONT", writer)
            on(plane.lab, host, "nft", "delete table inet cut_off")

        plane.wait_healthy()
        eventually(lambda: status(peer) != ["restoring-backup"], "the restore has ended", PATIENCE_S)
        print("the volume is", status(peer))
        assert status(peer) == ["error_restoring"] or digest(target, peer) == digest(source, peer)
        tenant.wait_for("volume backup", ["available"])
