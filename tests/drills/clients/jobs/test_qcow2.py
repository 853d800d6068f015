"""The qcow2 reader, on files that qemu-img has written."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from fournines.drills.clients.jobs.life_cycles import disk_of
from fournines.drills.clients.jobs.qcow2 import read_start

DISK = disk_of("random", 1 << 20) + b"compressible " * 20000 + bytes(1 << 18) + b"the end"


@pytest.mark.skipif(shutil.which("qemu-img") is None, reason="needs qemu-utils")
@pytest.mark.parametrize("options", [(), ("-c",), ("-o", "compat=0.10"), ("-c", "-o", "cluster_size=4096")])
def test_it_reads_what_qemu_img_converted(tmp_path: Path, options: tuple[str, ...]) -> None:
    with (tmp_path / "raw").open("wb") as raw:
        raw.write(DISK)
        raw.truncate(1 << 30)
    subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", "qcow2", *options, "raw", "qcow2"],
                   cwd=tmp_path, check=True)
    assert read_start((tmp_path / "qcow2").read_bytes(), 4 << 20) == DISK.ljust(4 << 20, b"\0")


@pytest.mark.parametrize("file", [b"", b"QFI\xfb", bytes(512)])
def test_another_file_is_refused(file: bytes) -> None:
    with pytest.raises(ValueError, match="qcow2"):
        read_start(file, 512)
