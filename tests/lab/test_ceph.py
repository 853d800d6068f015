"""Ceph on three nodes with file-backed OSDs."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.ceph import assert_runs_the_locked_release, ceph
from lab.conftest import on
from lab.controlplane import ControlPlane, kill_once, one_at_a_time

pytestmark = pytest.mark.on_lab("ceph")


ACCESS = ("python3", "/usr/lib/fournines/ceph_query.py", "access")


@pytest.fixture(autouse=True)
def _without_images(plane: ControlPlane) -> Iterator[None]:
    yield
    for name in on(plane.lab, "ctl1", "timeout", "60", "rbd", "ls", "volumes").split():
        on(plane.lab, "ctl1", "rbd", "--no-progress", "rm", f"volumes/{name}")


def write_image(plane: ControlPlane, node: str, name: str) -> str:
    """Import 16 MiB of random data as an RBD image, and return their digest."""
    return on(plane.lab, node, "sh", "-ec", "head -c 16M /dev/urandom >/tmp/image; "
              f"rbd --id tester --no-progress import /tmp/image volumes/{name}; sha256sum </tmp/image")


def read_image(plane: ControlPlane, node: str, name: str) -> str:
    export = f"rbd --id tester --no-progress export volumes/{name} -"
    return on(plane.lab, node, "sh", "-c", f"{export} | sha256sum")


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_the_daemons_run_the_locked_release_and_leave_nothing_to_upgrade(plane: ControlPlane) -> None:
    assert_runs_the_locked_release(plane)
    assert "nothing to do" in plane.run("upgrade", "--no-refresh", "--dry-run").out


def test_a_user_has_only_the_access_that_was_requested(plane: ControlPlane) -> None:
    assert '"ok": true' in on(plane.lab, "ctl2", *ACCESS, "tester:volumes:write", "tester:images:read")
    assert "cannot write pool images" in on(plane.lab, "ctl2", *ACCESS, "tester:images:write")


def test_a_changed_configuration_restarts_one_node_at_a_time(plane: ControlPlane) -> None:
    plane.change("recover_within: 30s", "recover_within: 28s")
    said = plane.run("apply", "--json")
    assert said.code == 0, said.out + said.err
    for daemon in ("mon", "osd", "mgr"):
        assert one_at_a_time(said.events, f"ceph: restart ceph-{daemon}.target")
    for daemon in ("mon.ctl3", "osd.0"):
        assert '"9"' in on(plane.lab, "ctl1", "ceph", "tell", daemon, "config", "get", "osd_heartbeat_grace")


def test_a_monitor_that_lost_its_store_joins_the_existing_cluster(plane: ControlPlane) -> None:
    digest = write_image(plane, "ctl2", "before-wipe")
    on(plane.lab, "ctl1", "sh", "-ec", "systemctl stop ceph-mon@ctl1; rm -r /var/lib/ceph/mon/ceph-ctl1")
    said = plane.run("apply", "--json")
    assert said.code == 0, said.out + said.err
    assert "ceph: create the first monitor" not in {event.get("step") for event in said.events}
    assert read_image(plane, "ctl1", "before-wipe") == digest


def test_io_continues_without_the_leading_monitor_and_data_survive_a_full_outage(plane: ControlPlane) -> None:
    plane.lab.machine("ctl1").power_off()
    digest = write_image(plane, "ctl2", "degraded")
    assert plane.run("verify").code == 1
    plane.lab.machine("ctl1").power_on()
    plane.lab.machine("ctl1").wait_up()
    plane.lose_all_power()
    assert read_image(plane, "ctl1", "degraded") == digest
    plane.assert_no_plan()


def test_a_restore_rebuilds_the_monitors_from_the_osds(plane: ControlPlane, tmp_path: Path) -> None:
    archive = tmp_path / "ceph.tar.age"
    written = write_image(plane, "ctl1", "backed-up")
    key = on(plane.lab, "ctl1", "ceph", "auth", "get-or-create-key", "client.mirror", "mon", "profile rbd")
    assert plane.run("backup", "--output", archive).code == 0
    plane.reinstall_but_keep_osds("ctl1", "ctl2", "ctl3")
    assert "there are OSDs on" in plane.run("restore", archive, "--yes", "--empty-ceph").err

    said = plane.run("restore", archive, "--yes")

    assert said.code == 0, said.out + said.err
    assert read_image(plane, "ctl2", "backed-up") == written
    assert on(plane.lab, "ctl3", "ceph", "auth", "get-key", "client.mirror") == key
    assert_runs_the_locked_release(plane)
    plane.assert_no_plan()


def test_a_restore_without_the_osds_must_be_told_so(plane: ControlPlane, tmp_path: Path) -> None:
    archive = tmp_path / "ceph.tar.age"
    assert plane.run("backup", "--output", archive).code == 0
    plane.lab.reinstall(("ctl1", "ctl2", "ctl3"))
    assert "no storage node has an OSD" in plane.run("restore", archive, "--yes").err

    said = plane.run("restore", archive, "--yes", "--empty-ceph")

    assert said.code == 0, said.out + said.err
    assert on(plane.lab, "ctl1", "rbd", "ls", "volumes") == ""


def test_every_key_is_rotated_although_the_command_is_killed_twice(plane: ControlPlane) -> None:
    def keys() -> set[str]:
        users = (*ceph(plane, "auth ls")["auth_dump"], *ceph(plane, "auth get mon."))
        return {user["key"] for user in users}

    digest, before = write_image(plane, "ctl1", "kept"), keys()
    rotate = ("rotate", "ceph-keys", "--yes")
    for step in ("switch to the administrator's new key", "stop the OSDs of ctl2 and replace their keys"):
        done = {"event": "ActionDone", "step": f"ceph: {step}"}
        kill_once(plane.start(*rotate, "--json"), lambda event, done=done: done.items() <= event.items())
    plane.succeed(*rotate)

    assert keys() & before == set()
    assert "noout" not in ceph(plane, "osd dump")["flags"]
    plane.assert_no_plan()
    plane.lose_all_power()
    assert read_image(plane, "ctl3", "kept") == digest
