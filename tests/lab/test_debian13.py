"""The active/active layers on Debian 13 with OpenStack 2025.1. One lab serves all tests, in this order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from lab.conftest import on
from lab.controlplane import EXAMPLE, ControlPlane, up_and_applied
from lab.ordinary_clients import VIP, assert_unharmed, run_cases
from lab.slow_upload import uploaded_slowly

CHANGES = {"cluster: demo": "cluster: trixie", "release: zed": "release: 2025.1",
           "[keystone, glance]": "[keystone, glance, placement], workers: 1"}


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with up_and_applied(tmp_path_factory.mktemp("trixie"), EXAMPLE, CHANGES) as made:
        yield made


def test_verify_passes_and_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.become_whole()
    plane.needs_nothing()
    shipped = set(on(plane.lab, "ctl1", "ls", "/usr/lib/fournines").split())
    assert not shipped & {"glance_api.py", "keystone_wsgi.py", "rabbitmq_code.erl", "rabbitmq_leaders.erl"}


def test_plan_refuses_a_file_for_another_release(plane: ControlPlane) -> None:
    before = plane.file.read_text()
    plane.change("release: 2025.1", "release: zed")
    plane.change(", placement", "")
    try:
        said = plane.say("plan")
    finally:
        plane.file.write_text(before)
    assert said.code == 1
    assert "release zed needs Debian 12" in said.out + said.err


def test_default_clients_work_and_all_rpc_queues_are_replicated(plane: ControlPlane) -> None:
    reports = run_cases(plane)
    assert_unharmed(reports)
    queues = reports["rpc"]["queues"]
    assert any(name.startswith("reply_") for name in queues)
    assert any("_fanout_" in name for name in queues)
    assert set(queues.values()) == {"quorum"}


def test_an_upload_is_synced_on_every_brick(plane: ControlPlane) -> None:
    """Counts the calls, because a container's power loss does not drop the page cache."""
    profile = ("gluster", "volume", "profile", "images")
    on(plane.lab, "ctl1", *profile, "start")
    try:
        on(plane.lab, "ctl1", *profile, "info", "clear")
        assert uploaded_slowly(plane.lab, VIP, plane.secrets(), lambda image: None) == "active"
        calls = on(plane.lab, "ctl1", *profile, "info", "cumulative")
    finally:
        on(plane.lab, "ctl1", *profile, "stop")
    assert calls.split().count("FSYNC") == 3, calls


def test_no_write_is_lost_when_the_vip_holder_loses_power(plane: ControlPlane) -> None:
    said = plane.say("drill", "run", "power-off-vip-holder", "--watch", "10s", "--json")
    assert said.out, said.err
    rows = {row["path"]: row for row in said.data["rows"]}
    assert {"Placement list", "AMQP publish", "image upload"} <= rows.keys()
    assert said.data["verdicts"][0]["truth"] == "true"   # the fault took effect
    assert {row["lost"] for row in rows.values() if row["acknowledged"]} == {0}
    plane.become_whole()
