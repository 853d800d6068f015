#!/usr/bin/python3 -IS
"""Keep the local disks that nova-compute deletes at its start, because their instances were evacuated.

    keep_disks.py hold DIRECTORY      before that start: make a hard link to every instance's disks
    keep_disks.py release DIRECTORY   after it: drop the links to the disks that Nova still has

DIRECTORY is Nova's instances_path. Links take neither time nor space, and Nova ignores other names there
than its instances'. Each command may be repeated.
"""

from __future__ import annotations

import os
import re
import shutil
import struct
import sys
import time
from pathlib import Path

from fournines.on_node.lib.files import sync_directory

HELD, KEPT, BASE = "fournines-held", "fournines-evacuated", ".base"
_INSTANCE = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(_resize)?")
_DISK = re.compile(r"disk(\.local|\.eph\d+)?")
_QCOW2 = struct.Struct(">4s4xQI")   # the magic, and the offset and length of the backing file's name


def disks_in(folder: Path) -> list[Path]:
    """The root and ephemeral disks. An instance that boots from a volume may have none."""
    return [each for each in folder.iterdir() if _DISK.fullmatch(each.name)]


def base_of(disk: Path, cache: Path) -> Path | None:
    """The disk's backing file, which Nova removes from its cache once no instance uses it."""
    with disk.open("rb") as file:
        magic, offset, length = _QCOW2.unpack(file.read(_QCOW2.size).ljust(_QCOW2.size, b"\0"))
        if magic != b"QFI\xfb" or not 0 < offset < 1 << 21:   # the name is in the first cluster
            return None
        file.seek(offset)
        name = os.fsdecode(file.read(min(length, 1023))).rpartition("/")[2]
    return next((each for each in cache.glob("*") if each.name == name), None)


def is_in_use(held: Path, instances: Path) -> bool:
    """Whether Nova still has every one of these disks."""
    own = instances / held.name
    return all((own / disk.name).exists() and disk.samefile(own / disk.name) for disk in disks_in(held))


def keep_deleted(instances: Path) -> None:
    """The time is in the name, because an instance can come back and be evacuated again."""
    for held in sorted((instances / HELD).glob("*")):
        if not is_in_use(held, instances):
            (instances / KEPT).mkdir(0o700, exist_ok=True)
            held.rename(instances / KEPT / f"{held.name}.{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}")


def hold(instances: Path) -> None:
    """An interrupted run may have left links to disks that have been deleted since."""
    keep_deleted(instances)
    (instances / HELD).mkdir(0o700, exist_ok=True)
    for folder in instances.iterdir():
        for disk in disks_in(folder) if _INSTANCE.fullmatch(folder.name) else ():
            held = instances / HELD / folder.name
            held.mkdir(exist_ok=True)
            for name, source in ((disk.name + BASE, base_of(disk, instances / "_base")), (disk.name, disk)):
                if source and not (held / name).exists():
                    os.link(source, held / name)
            sync_directory(held)
    sync_directory(instances / HELD)
    sync_directory(instances)


def release(instances: Path) -> None:
    """Only the disks that Nova has deleted stay."""
    keep_deleted(instances)
    if (instances / HELD).exists():
        shutil.rmtree(instances / HELD)


if __name__ == "__main__":
    {"hold": hold, "release": release}[sys.argv[1]](Path(sys.argv[2]))
