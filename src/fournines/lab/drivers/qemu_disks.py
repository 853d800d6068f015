"""The SCSI disks of a QEMU machine. The system disk is attached first, so its kernel calls it /dev/sda."""

from __future__ import annotations

import json
import re
import secrets
import shutil
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from fournines.blueprint.hardware import Disk
from fournines.durable import write_durably
from fournines.errors import LabError
from fournines.lab.image import builder, rootfs
from fournines.lab.image.rootfs import OwnFile
from fournines.lab.paths import NodePaths

SYSTEM = Disk("/dev/sda", 32 << 10)   # the file is sparse
LABEL = "root"
_KERNEL_NAME = re.compile(r"/dev/sd[a-z]+")


@dataclass(frozen=True, slots=True)
class Drive:
    """One disk."""

    path: str
    """Its path in the cluster file. The kernel may give it another name."""
    file: str
    serial: str
    attached: bool = True

    def blockdev(self) -> dict[str, object]:
        """The arguments of QEMU's ``blockdev-add``. The lab host keeps its power, so flushes are skipped."""
        cache = {"discard": "unmap", "cache": {"no-flush": True}}
        return {"driver": "raw", "node-name": self.serial, **cache,
                "file": {"driver": "file", "filename": self.file, **cache}}

    def device(self, slot: int) -> dict[str, object]:
        """The arguments of QEMU's ``device_add``."""
        return {"driver": "scsi-hd", "id": self.serial, "drive": self.serial, "serial": self.serial,
                "scsi-id": slot}


def check_names(node: str, disks: Sequence[Disk]) -> None:
    """Raises ``LabError`` for a name of the kernel's that the disk in that slot will not get."""
    for slot, disk in enumerate(disks, start=1):
        expected = f"/dev/sd{chr(ord('a') + slot)}"
        if _KERNEL_NAME.fullmatch(disk.path) and disk.path != expected:
            raise LabError(f"{node} has the disk {disk.path}, which is {expected} in a lab",
                           hint="list /dev/sdb, /dev/sdc and so on, or paths below /dev/disk/by-id")


def blank(paths: NodePaths, number: int, disk: Disk) -> Drive:
    """Create an empty disk with a new serial number. The system disk has the number 0."""
    file = paths.data(number)
    file.unlink(missing_ok=True)
    with file.open("wb") as opened:
        opened.truncate(disk.size_mib << 20)
    return Drive(disk.path, str(file), f"DISK{number}-{secrets.token_hex(4).upper()}")


def prepare(paths: NodePaths, image: Path, files: Sequence[OwnFile], disks: Sequence[Disk]) -> None:
    """Create the machine's disks, and write the image with its own ``files`` to the first."""
    drives = [blank(paths, number, disk) for number, disk in enumerate((SYSTEM, *disks))]
    rootfs.write(paths, (*files, *_own_files(disks)))
    builder.write_ext4(Path(drives[0].file), image, paths.upper, paths.work, paths.root, label=LABEL)
    for directory in (paths.upper, paths.work, paths.root, paths.srv):
        shutil.rmtree(directory)
    write_drives(paths, drives)


def read_drives(paths: NodePaths) -> list[Drive]:
    """The machine's disks, in the order of their slots."""
    return [Drive(**each) for each in json.loads(paths.drives.read_text())]


def write_drives(paths: NodePaths, drives: Sequence[Drive]) -> None:
    """For ``read_drives``."""
    write_durably(paths.drives, json.dumps([asdict(each) for each in drives], indent=1).encode())


def _own_files(disks: Sequence[Disk]) -> tuple[OwnFile, ...]:
    """Paths that the kernel does not create become links, by serial number."""
    rules = "".join(f'SUBSYSTEM=="block", ENV{{DEVTYPE}}=="disk", ENV{{ID_SERIAL}}=="*DISK{number}-*", '
                    f'SYMLINK+="{disk.path.removeprefix("/dev/")}"\n'
                    for number, disk in enumerate(disks, start=1) if not _KERNEL_NAME.fullmatch(disk.path))
    return (OwnFile("etc/fstab", f"LABEL={LABEL} / ext4 noinit_itable 0 0\n".encode()),
            OwnFile("etc/udev/rules.d/61-lab-disks.rules", rules.encode()))
