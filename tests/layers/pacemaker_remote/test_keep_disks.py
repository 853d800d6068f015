"""keep_disks.py on a real directory, from which the tests delete as Nova does."""

from __future__ import annotations

import shutil
import struct
import subprocess
import sys
from pathlib import Path

import pytest

from fournines.blueprint import scripts
from fournines.on_node.pacemaker_remote import keep_disks

EVACUATED, STAYS, FROM_VOLUME = (f"{digit * 8}-aaaa-4bbb-8ccc-{digit * 12}" for digit in "123")
PROGRAM = scripts.source("pacemaker_remote", "keep_disks.py")


def qcow2(base: Path, data: bytes) -> bytes:
    name = bytes(base)
    return struct.pack(">4sIQI", b"QFI\xfb", 3, 112, len(name)).ljust(112, b"\0") + name + data


@pytest.fixture
def instances(tmp_path: Path) -> Path:
    files = {"_base/abc": b"the image", f"{STAYS}/disk": qcow2(tmp_path / "_base/abc", b"stays"),
             f"{EVACUATED}/disk": qcow2(tmp_path / "_base/abc", b"root"), f"{EVACUATED}/disk.eph0": b"data",
             f"{EVACUATED}/disk.info": b"{}", f"{FROM_VOLUME}/console.log": b"", "compute_nodes": b"{}"}
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_bytes(content)
    return tmp_path


def run(command: str, instances: Path) -> None:
    subprocess.run([sys.executable, "-IS", "-c", PROGRAM, command, instances], check=True)


def kept(instances: Path) -> dict[tuple[str, str], bytes]:
    return {(each.parent.stem, each.name): each.read_bytes()
            for each in (instances / keep_disks.KEPT).glob("*/*")}


@pytest.mark.parametrize("afterwards", [("release",), ("hold", "release", "release")])
def test_only_the_disks_that_nova_deletes_are_kept_with_their_backing_file(instances, afterwards):
    root = (instances / EVACUATED / "disk").read_bytes()
    run("hold", instances)
    run("hold", instances)
    for name in (EVACUATED, FROM_VOLUME, "_base"):
        shutil.rmtree(instances / name)
    for command in afterwards:
        run(command, instances)
    assert kept(instances) == {(EVACUATED, "disk"): root, (EVACUATED, "disk.base"): b"the image",
                               (EVACUATED, "disk.eph0"): b"data"}
    assert (instances / STAYS / "disk").stat().st_nlink == 1
    assert not (instances / keep_disks.HELD).exists()


def test_a_disk_is_kept_if_a_new_one_has_its_name(instances):
    run("hold", instances)
    (instances / EVACUATED / "disk.eph0").unlink()
    (instances / EVACUATED / "disk.eph0").write_bytes(b"rebuilt")
    run("release", instances)
    assert kept(instances)[EVACUATED, "disk.eph0"] == b"data"


def test_a_damaged_header_links_nothing_outside_novas_cache(instances):
    (instances / EVACUATED / "disk").write_bytes(qcow2(instances / "_base/../compute_nodes", b""))
    (instances / STAYS / "disk").write_bytes(b"QFI")
    run("hold", instances)
    assert list((instances / keep_disks.HELD).glob("*/*.base")) == []
