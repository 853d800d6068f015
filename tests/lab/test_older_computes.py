"""The cloud of a release gets the maintained Ceph and the computes' narrow rights while an instance writes.

The tests run in this order on one lab. It is named as the lab ``cloud``, so that with KEEP_LAB the areas
compute-rights and compute-rotation can follow.
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from fournines.layers.common import backends
from lab.ceph import assert_runs_the_locked_release
from lab.cloud import create_instance, in_guest, writing_instance
from lab.conftest import on
from lab.controlplane import ControlPlane, changed, removed_afterwards
from lab.instance_checks import assert_migrates_live_and_has_a_console, assert_resizes_onto_another_compute
from lab.test_takeover import released, unpack_release
from opt_outs import keep_as_it_is

COMMIT, ARCHIVE, MARK = "2f9b2338", "upgraded.tar.age", "written-before-the-backup"


@pytest.fixture(scope="module")
def plane(can_host, tmp_path_factory):
    kept = os.environ.get("KEEP_LAB")
    folder = Path(kept or tmp_path_factory.mktemp("older")).resolve()
    made = ControlPlane(folder / "cluster.yaml")
    is_built = (folder / "applied").exists()
    if not is_built:
        example = (unpack_release(folder, COMMIT) / "cloud.yaml").read_text()
        made.file.write_text(changed(example, {"cluster: cloud": "cluster: cloudtest"}))
    with removed_afterwards(made, keep=bool(kept)):
        if not is_built:
            released(folder, "lab", "up", made.file, timeout_s=3600)
            create_instance(made)
            (folder / "applied").touch()
        yield made


def test_apply_and_upgrade_lose_no_write(plane):
    if "external_clients" not in plane.file.read_text():
        assert "external_clients" in plane.run("apply", plane.file, "--yes").err
        plane.change("firewall: {", "firewall: {external_clients: [], ")
        plane.change("messaging: {}", "messaging: {rpc_virtual_host: services}")
        keep_as_it_is(plane.file)

    with writing_instance(plane):
        plane.succeed("apply", "--yes")
        plane.succeed("upgrade", "--no-refresh", "--yes")

    assert_runs_the_locked_release(plane)
    assert f":{backends.OVN_RELAY_PORT}" in on(plane.lab, "cmp1", "ss", "-Htn", "state", "established")
    assert "ms_client_mode = secure" in on(plane.lab, "cmp1", "cat", backends.CEPH_CONFIG)
    plane.assert_no_plan()


def test_the_instance_then_migrates_live_and_has_a_console(plane):
    assert_migrates_live_and_has_a_console(plane)


def test_the_instance_is_then_resized(plane):
    assert_resizes_onto_another_compute(plane)


def test_its_controllers_are_then_restored(plane):
    address = create_instance(plane)
    in_guest(plane, address, f"echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
    (plane.file.parent / ARCHIVE).unlink(missing_ok=True)
    plane.succeed("backup", "--output", ARCHIVE)
    plane.reinstall_but_keep_osds("ctl1", "ctl2", "ctl3")

    plane.succeed("restore", ARCHIVE, "--yes")

    assert in_guest(plane, address, "sudo head -n 1 /dev/vdb") == MARK
    assert_runs_the_locked_release(plane)
    plane.wait_healthy()
    plane.assert_no_plan()
