"""A daemon or a controller is back before its peers take it for dead."""

from __future__ import annotations

import pytest

from fournines.layers.api.tenant_work import watchdog
from lab.cloud_work.tenant import PATIENCE_S, member, sql
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-loss")


def test_work_that_no_daemon_had_claimed_is_settled(plane: ControlPlane) -> None:
    def lose_request(volume: str) -> None:
        sql(plane, "UPDATE cinder.volumes SET status = 'creating', "
                   f"updated_at = UTC_TIMESTAMP() - INTERVAL 1 MINUTE WHERE id = '{volume}'")

    def await_log(text: str) -> None:
        eventually(lambda: text in on(plane.lab, "ctl3", "journalctl", "--unit", watchdog.UNIT), text,
                   PATIENCE_S)

    with member(plane) as tenant:
        first, second = (tenant.create("volume create --size 1 lost") for _ in range(2))
        tenant.wait_for("volume", ["available"] * 2)

        lose_request(first)
        on(plane.lab, "ctl3", "systemctl", "kill", "--signal=KILL", "cinder-scheduler")
        await_log(f"cinder-scheduler.service has crashed: volume {first}")

        machine = plane.lab.machine("ctl3")
        machine.power_off()
        machine.power_on()
        machine.wait_up()
        lose_request(second)
        await_log(f"this node was not shut down: volume {second}")
        assert tenant.statuses("volume") == ["error"] * 2
