"""A cloud is shut down and started with two commands, and a compute's poweroff shuts its guests down."""

from __future__ import annotations

import json
import time
from contextlib import contextmanager

import pytest

from lab.cloud import BOOT_ID, create_instance, host_of, in_guest, openstack
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="power-cut")

WITHIN_S = 3600.0
NEEDS_RECOVERY = 0x4   # in s_feature_incompat of ext4's superblock, from a mount until the unmount
FEATURES = f"sudo od -An -tu4 -j{1024 + 0x60} -N4 /dev/vdb"


@contextmanager
def guest_restarts_cleanly(plane: ControlPlane):
    """Its volume is mounted and has an unflushed write when the block begins."""
    address = create_instance(plane)
    in_guest(plane, address, "sudo umount /mnt; sudo mkfs.ext4 -qF /dev/vdb && "
                             "sudo mount -o commit=7200 /dev/vdb /mnt && echo kept | sudo tee /mnt/file")
    assert int(in_guest(plane, address, FEATURES)) & NEEDS_RECOVERY
    boot = in_guest(plane, address, BOOT_ID)
    yield
    assert in_guest(plane, address, BOOT_ID) != boot
    assert not int(in_guest(plane, address, FEATURES)) & NEEDS_RECOVERY
    assert in_guest(plane, address, "sudo mount /dev/vdb /mnt && cat /mnt/file && sudo umount /mnt") == "kept"
    assert openstack(plane, "server", "show", "test", "-fvalue", "-cstatus").strip() == "ACTIVE"


def ceph(plane: ControlPlane, *words: str):
    return json.loads(on(plane.lab, "ctl1", "ceph", *words, "--format", "json"))


def placement(plane: ControlPlane) -> tuple:
    """Each placement group's OSDs, and when an OSD last went in or out."""
    groups = ceph(plane, "pg", "dump", "pgs_brief")["pg_stats"]
    return {each["pgid"]: each["up"] for each in groups}, ceph(plane, "osd", "dump")["last_in_change"]


def timed(plane: ControlPlane, *words: str) -> str:
    began_s = time.monotonic()
    done = plane.run(*words, plane.file, "--yes", timeout_s=WITHIN_S)
    print(f"{done.out}{done.err}{words[0]} took {time.monotonic() - began_s:.0f} s")
    assert done.code == 0
    return done.out + done.err


def test_the_cloud_is_shut_down_and_started(plane: ControlPlane) -> None:
    with guest_restarts_cleanly(plane):
        before = placement(plane)
        assert "loses its power" not in timed(plane, "shutdown")
        assert not any(machine.power.runs for machine in plane.lab.machines)
        timed(plane, "start")
        assert placement(plane) == before
        assert ceph(plane, "osd", "dump")["crush_node_flags"] == {}
    assert "nothing to do" in timed(plane, "start")
    plane.assert_no_plan()


def test_a_computes_poweroff_shuts_its_guests_down(plane: ControlPlane) -> None:
    with guest_restarts_cleanly(plane):
        compute = plane.lab.machine(host_of(plane))
        on(plane.lab, compute.name, "systemd-run", "--on-active=1", "systemctl", "poweroff")
        eventually(lambda: not compute.power.runs, "it is off", 600.0)
        compute.power_on()
    plane.wait_healthy()
