"""What can be checked of a QEMU machine without booting it."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from fournines import api
from fournines.blueprint.hardware import Disk, Hardware
from fournines.errors import LabError
from fournines.lab.drivers import qemu_disks, qemu_start
from fournines.lab.drivers.qemu import QemuMachine
from fournines.lab.drivers.qemu_program import has_nested_kvm
from fournines.lab.image import rootfs
from fournines.lab.layout import Driver, choose, machines_of
from fournines.lab.network.bridges import LabLinks
from fournines.lab.paths import LabPaths

EXAMPLE = Path(__file__).parents[3] / "examples" / "production-lab.yaml"
OSD = Disk("/dev/sdb", 1)


def frame(tag=b"", csum_start=34):
    return (qemu_start.HEADER.pack(1, 1, csum_start + 20, 1448, csum_start, 16) + b"dstmacsrcmac" + tag
            + b"\x08\x00payload")


def test_the_example_mixes_containers_and_virtual_machines():
    opened = api.load(EXAMPLE)
    made = machines_of(opened.cluster, opened.hardware())
    assert [each.driver for each in made.values()] == [Driver.NSPAWN] * 3 + [Driver.QEMU] * 2
    assert made["vm1"].interfaces == {"management": "bond0.10", "tunnel": "bond0.20", "external": "bond0.40",
                                      "physnet2": "eno3"}
    assert [disk.path for disk in made["vm1"].disks] == ["/dev/sdb"]
    text = rootfs.interfaces(opened.cluster, opened.cluster.node("vm1"))
    assert text.index("bond-slaves bond0p1 bond0p2") < text.index("iface bond0.10 inet static")
    assert "iface bond0.40 inet manual" in text


def test_a_disk_name_that_the_kernel_will_not_give_is_refused():
    with pytest.raises(LabError, match="/dev/sdc, which is /dev/sdb"):
        choose(Hardware("vm1", ("sd_mod",), (Disk("/dev/sdc"),)))


def test_a_tag_moves_the_offsets_for_offloading():
    assert qemu_start.tagged(frame(), 10) == frame(b"\x81\x00\x00\x0a", 38)
    assert qemu_start.untagged(frame(b"\x81\x00\x00\x0a", 38)) == frame()


@pytest.mark.parametrize(("vlan", "to", "expected"), [
    (10, 10, frame()), (0, 0, frame()), (100, 0, qemu_start.tagged(frame(), 100))])
def test_a_frame_reaches_the_network_of_its_vlan(vlan, to, expected):
    pipes = {0: os.pipe(), 10: os.pipe()}
    qemu_start.from_machine({each: pipe[1] for each, pipe in pipes.items()},
                            qemu_start.tagged(frame(), vlan) if vlan else frame())
    for reading, writing in pipes.values():
        os.close(writing)
        with open(reading, "rb") as file:
            assert file.read() == (expected if reading == pipes[to][0] else b"")


def test_disks_are_swapped_pulled_and_inserted(tmp_path):
    lab = LabPaths(tmp_path)
    paths = lab.node("vm1")
    paths.directory.mkdir(parents=True)
    first = [qemu_disks.blank(paths, number, disk) for number, disk in enumerate((qemu_disks.SYSTEM, OSD))]
    qemu_disks.write_drives(paths, first)
    machine = QemuMachine("small", "vm1", {}, lab, LabLinks("small", (), ()), tmp_path, (OSD,))

    machine.swap_disks("/dev/sda", "/dev/sdb")
    assert qemu_disks.read_drives(paths) == first[::-1]
    with pytest.raises(LabError, match="still has the disk"):
        machine.insert_disk("/dev/sdb")
    machine.pull_disk("/dev/sdb")
    machine.insert_disk("/dev/sdb")

    new, system = qemu_disks.read_drives(paths)
    assert (system, new.file, new.attached) == (first[0], first[1].file, True)
    assert new.serial != first[1].serial


@pytest.mark.parametrize(("flags", "nested", "expected"), [
    ("fpu svm", "1", True), ("fpu vmx", "N", False), ("fpu", "1", False)])
def test_kvm_is_used_only_if_it_can_be_nested(tmp_path, flags, nested, expected):
    files = {"proc/cpuinfo": f"flags : {flags}\n", "sys/module/kvm_amd/parameters/nested": nested,
             "dev/kvm": ""}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)
    assert has_nested_kvm(tmp_path) is expected
