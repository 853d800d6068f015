"""A disk that containers share: all see the same data, and a power loss discards unsynced writes."""

from __future__ import annotations

import fcntl
import os
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from fournines.blueprint.hardware import Disk, Hardware
from fournines.errors import CommandFailed
from fournines.lab.drivers.shared_disk import THAW, shut_down
from fournines.lab.lab import Lab
from fournines.lab.requirements import findings
from lab.conftest import lab_with, on

DISK = Disk("/dev/san/mysql", 400, shared=True)
NAME = f"test-shared-{os.getpid()}"


@pytest.fixture(scope="module")
def sharing(can_host: None) -> Iterator[Lab]:
    """ctl1 and ctl2 share a disk, ctl3 has none."""
    hardware = {name: Hardware(name, disks=(DISK,)) for name in ("ctl1", "ctl2")}
    with lab_with(NAME, hardware, findings(shared_disks=True)) as made:
        yield made


def test_only_the_sharing_nodes_see_the_disk(sharing: Lab) -> None:
    assert [machine.driver for machine in sharing.status().machines] == ["nspawn"] * 3
    on(sharing, "ctl1", "mkfs.xfs", "-q", DISK.path)
    told = [on(sharing, name, "blkid", "--probe", "--output", "value", "--match-tag", "UUID", DISK.path)
            for name in ("ctl1", "ctl2")]
    assert told[0] == told[1] != ""
    with pytest.raises(CommandFailed):
        on(sharing, "ctl3", "stat", DISK.path)


def test_the_device_is_not_a_bind_mount(sharing: Lab) -> None:
    """The Filesystem resource agent unmounts every mount that names its device."""
    assert DISK.path not in on(sharing, "ctl1", "cat", "/proc/mounts")
    on(sharing, "ctl1", "mount", DISK.path, "/mnt")
    assert [line.split()[1] for line in on(sharing, "ctl1", "cat", "/proc/mounts").splitlines()
            if DISK.path in line] == ["/mnt"]
    on(sharing, "ctl1", "umount", "/mnt")


def test_a_power_loss_keeps_what_was_synced_and_loses_what_was_not(sharing: Lab) -> None:
    on(sharing, "ctl1", "mount", "-t", "xfs", DISK.path, "/mnt")
    on(sharing, "ctl1", "sh", "-c", "echo kept > /mnt/synced; sync -f /mnt; echo lost > /mnt/unsynced")
    sharing.machine("ctl1").power_off()

    on(sharing, "ctl2", "mount", "-t", "xfs", DISK.path, "/mnt")
    assert on(sharing, "ctl2", "ls", "/mnt") == "synced"
    assert on(sharing, "ctl2", "cat", "/mnt/synced") == "kept"
    on(sharing, "ctl2", "umount", "/mnt")

    sharing.machine("ctl1").power_on()
    sharing.machine("ctl1").wait_up()
    on(sharing, "ctl1", "mount", "-t", "xfs", DISK.path, "/mnt")
    assert on(sharing, "ctl1", "cat", "/mnt/synced") == "kept"


def test_a_writer_blocked_on_a_frozen_file_system_exits_after_shutdown(
        can_host: None, tmp_path: Path) -> None:
    """Otherwise its machine could not be powered off, and the mount would stay until the host reboots."""
    def run(*argv: object) -> None:
        subprocess.run(list(map(str, argv)), check=True, timeout=60)

    image, mount = tmp_path / "image", tmp_path / "mount"
    mount.mkdir()
    run("truncate", "--size=16M", image)
    run("mkfs.ext4", "-q", image)
    run("mount", "-o", "loop", image, mount)
    rescue = os.open(mount, os.O_RDONLY)
    try:
        run("fsfreeze", "--freeze", mount)
        with subprocess.Popen(["touch", mount / "late"], stderr=subprocess.DEVNULL) as waiting:
            try:
                with pytest.raises(subprocess.TimeoutExpired):
                    waiting.wait(0.5)
                shut_down(mount)
                assert waiting.wait(10) == 1
            finally:
                with suppress(OSError):
                    fcntl.ioctl(rescue, THAW, 0)
    finally:
        os.close(rescue)
        run("umount", mount)


def test_a_second_mount_is_refused(sharing: Lab) -> None:
    """The host's kernel already has the file system mounted. Real servers would not notice."""
    with pytest.raises(CommandFailed):
        on(sharing, "ctl2", "mount", "-t", "xfs", DISK.path, "/mnt")
