"""What is specific to Debian 13."""

from __future__ import annotations

from pathlib import Path

import pytest

from lab.conftest import on
from lab.controlplane import ControlPlane
from tls_cluster import plain_text

pytestmark = [pytest.mark.on_lab("controllers"),
              pytest.mark.only_on("2026.2", "2025.1"), pytest.mark.quick]


def test_verify_passes_and_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()
    shipped = set(on(plane.lab, "ctl1", "ls", "/usr/lib/fournines").split())
    assert not shipped & {"glance_api.py", "keystone_wsgi.py", "rabbitmq_code.erl", "rabbitmq_leaders.erl"}


def test_plan_refuses_a_file_for_another_release(plane: ControlPlane, release: str, tmp_path: Path) -> None:
    """Without TLS, because Zed's lack of it for the back ends would be refused first."""
    other = ControlPlane(tmp_path / "cluster.yaml")
    other.file.write_text(plain_text(plane.file.read_text()))
    other.change(f"release: {release}", "release: zed")
    other.change(", placement", "")
    said = other.run("plan", other.file)
    assert said.code == 1
    assert "release zed needs Debian 12" in said.out + said.err


def test_no_write_is_lost_when_the_vip_holder_loses_power(plane: ControlPlane) -> None:
    said = plane.run("drill", "run", "power-off-vip-holder", "--watch", "10s", "--json")
    assert said.out, said.err
    rows = {row["path"]: row for row in said.data["rows"]}
    assert {"Placement list", "AMQP publish", "image upload"} <= rows.keys()
    took_effect = said.data["verdicts"][0]
    assert took_effect["truth"] == "true", took_effect
    assert {row["lost"] for row in rows.values() if row["acknowledged"]} == {0}
    plane.wait_healthy()
