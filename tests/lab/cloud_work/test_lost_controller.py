"""A controller is lost while tenants' jobs run."""

from __future__ import annotations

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
