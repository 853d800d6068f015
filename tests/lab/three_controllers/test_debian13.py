"""What is specific to Debian 13."""

from __future__ import annotations

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.only_on("2026.1", "2025.1"), pytest.mark.quick]


def test_verify_passes_and_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()
    shipped = set(on(plane.lab, "ctl1", "ls", "/usr/lib/fournines").split())
    assert not shipped & {"glance_api.py", "keystone_wsgi.py", "rabbitmq_code.erl", "rabbitmq_leaders.erl"}


def test_plan_refuses_a_file_for_another_release(plane: ControlPlane, release: str) -> None:
    before = plane.file.read_text()
    plane.change(f"release: {release}", "release: zed")
    plane.change(", placement", "")
    try:
        said = plane.run("plan")
    finally:
        plane.file.write_text(before)
    assert said.code == 1
    assert "release zed needs Debian 12" in said.out + said.err


def test_no_write_is_lost_when_the_vip_holder_loses_power(plane: ControlPlane) -> None:
    said = plane.run("drill", "run", "power-off-vip-holder", "--watch", "10s", "--json")
    assert said.out, said.err
    rows = {row["path"]: row for row in said.data["rows"]}
    assert {"Placement list", "AMQP publish", "image upload"} <= rows.keys()
    assert said.data["verdicts"][0]["truth"] == "true"   # the fault took effect
    assert {row["lost"] for row in rows.values() if row["acknowledged"]} == {0}
    plane.wait_healthy()
