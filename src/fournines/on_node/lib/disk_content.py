"""Inspect a block device without writing to it, and create a file system on a blank one."""

from __future__ import annotations

import json
import mmap
import os
import stat
import time
from collections.abc import Iterator

from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused

MKFS_TIMEOUT_S = 900.0
BLOCK = 4096
PIECE = 1 << 20         # the read size for a full scan
EDGE = 1 << 20          # read in full at both ends, where file systems, LVM, RAID and DRBD keep labels
SAMPLES = 256           # blocks sampled in between


def offsets(size: int) -> Iterator[int]:
    """The offsets of the sampled blocks: all blocks near both ends, and evenly spaced ones between."""
    blocks, edge = size // BLOCK, EDGE // BLOCK
    if blocks <= 2 * edge + SAMPLES:
        yield from (number * BLOCK for number in range(blocks))
        return
    yield from (number * BLOCK for number in range(edge))
    step = (blocks - 2 * edge) // SAMPLES
    yield from ((edge + number * step) * BLOCK for number in range(SAMPLES))
    yield from (number * BLOCK for number in range(blocks - edge, blocks))


class Disk:
    """A block device opened with O_DIRECT. The page cache would hide what DRBD writes underneath it."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._descriptor = os.open(path, os.O_RDONLY | os.O_DIRECT)
        self.size = os.lseek(self._descriptor, 0, os.SEEK_END)
        self._buffer = mmap.mmap(-1, PIECE)

    def __enter__(self) -> Disk:
        return self

    def __exit__(self, *error: object) -> None:
        os.close(self._descriptor)

    def block(self, offset: int, size: int = BLOCK) -> bytes:
        """Read ``size`` bytes, or fewer at the end of the disk. ``size`` is at most ``PIECE``."""
        count = os.preadv(self._descriptor, [memoryview(self._buffer)[:size]], offset)
        return self._buffer[:count]

    def first_data(self, size: int | None = None) -> int | None:
        """The offset of a sampled block that is not all zeros, within the first ``size`` bytes; or None."""
        blank = bytes(BLOCK)
        sampled = offsets(self.size if size is None else size)
        return next((offset for offset in sampled if self.block(offset) != blank), None)

    def is_zero(self, within_s: float) -> bool:
        """Whether every byte is zero. Also False if the scan takes longer than ``within_s``."""
        blank, deadline = bytes(PIECE), time.monotonic() + within_s
        for offset in range(0, self.size, PIECE):
            piece = self.block(offset, PIECE)
            if piece != blank[:len(piece)] or time.monotonic() > deadline:
                return False
        return True


def signatures(path: str) -> list[str]:
    """The signatures that wipefs finds, such as ``ext4`` or ``LVM2_member``."""
    found = json.loads(run("wipefs", "--no-act", "--json", path) or "{}").get("signatures", [])
    return [str(each.get("type")) for each in found]


def holds(path: str) -> str:
    """``blank``, ``DRBD metadata``, or a description of other content."""
    if not stat.S_ISBLK(os.stat(path).st_mode):
        return f"{path} is no block device"
    found = signatures(path)
    if "drbd" in found:
        return "DRBD metadata"
    if found:
        return f"data: {', '.join(found)}"
    with Disk(path) as disk:
        where = disk.first_data()
    return "blank" if where is None else f"data: something at byte {where}"


def file_system(path: str) -> str:
    """``xfs``, an empty string if the first block is blank, or ``unknown``."""
    with Disk(path) as disk:
        block = disk.block(0)
    if block.startswith(b"XFSB"):
        return "xfs"
    return "unknown" if any(block) else ""


def xfs_bytes(path: str) -> int:
    """The size of the XFS file system on a device: sb_blocksize times sb_dblocks (xfs_format.h)."""
    with Disk(path) as disk:
        block = disk.block(0)
    return int.from_bytes(block[4:8], "big") * int.from_bytes(block[8:16], "big")


def in_use(path: str) -> str:
    """The error of an exclusive open, or an empty string. It fails while the device is mounted or is part of
    another device."""
    try:
        os.close(os.open(path, os.O_RDONLY | os.O_EXCL))
    except OSError as error:
        return str(error)
    return ""


def make_file_system(path: str, kind: str, *options: str) -> None:
    """Create a file system, after checking once more that the device is blank."""
    found = holds(path)
    if found != "blank":
        raise Refused(f"{path} holds {found}: no file system was made")
    print(f"{path} is blank: making {kind}")
    # -K: discarding a large LUN first takes longer than formatting it, and the disk is blank anyway.
    run(f"mkfs.{kind}", "-q", "-K", *options, path, timeout_s=MKFS_TIMEOUT_S)
