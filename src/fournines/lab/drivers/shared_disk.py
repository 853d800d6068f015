"""Disks that several containers share, like LUNs of a storage array.

A disk is one file. Each machine has its own loop device on it, so that they share no page cache, and its own
hard link to it, which shows whose device is which.

A machine gets its devices through a bind-mounted directory. The Filesystem resource agent would unmount a
device that is bind-mounted by itself, because it takes every mount that names the device for its own.
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import stat
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from fournines.blueprint.hardware import Disk
from fournines.errors import LabError
from fournines.lab.drivers.pids import ProcessId
from fournines.lab.paths import NodePaths
from fournines.lab.process import run

SHUT_DOWN = 0x8004587D          # FS_IOC_SHUTDOWN of linux/fs.h, originally XFS's
WITHOUT_LOG = (2).to_bytes(4, "little")
THAW = 0xC0045878               # FITHAW of linux/fs.h
GONE_TIMEOUT_S, POLL_S = 20.0, 0.05
DEVICES = Path("/dev")   # allows device nodes, whatever the options of other mounts


def prepare(nodes: Mapping[str, NodePaths], disks: Mapping[str, Sequence[Disk]]) -> None:
    """Create one file for each disk, with a hard link for each node that has it. Existing ones stay."""
    links = [(disk, paths.data(number)) for node, paths in nodes.items()
             for number, disk in enumerate(disks[node]) if disk.shared]
    made = {disk.path: link for disk, link in links if link.exists()}
    for disk, link in links:
        if disk.path not in made:
            with link.open("wb") as file:
                file.truncate(disk.size_mib << 20)
            made[disk.path] = link
        elif not link.exists():
            link.hardlink_to(made[disk.path])


def attach(paths: NodePaths, disks: Sequence[Disk]) -> Mapping[str, Path]:
    """Create a machine's loop devices. Returns the host directory to bind at each path inside. A device
    directly in /dev is bound by itself."""
    found: dict[str, Path] = {}
    for number, disk in enumerate(disks):
        if disk.shared:
            inside = Path(disk.path)
            folder = _devices(paths) / inside.parent.relative_to("/")
            folder.mkdir(parents=True, exist_ok=True)
            device = run(["losetup", "--find", "--show", str(paths.data(number))]).output.strip()
            os.mknod(folder / inside.name, stat.S_IFBLK | 0o600, os.stat(device).st_rdev)
            alone = inside.parent == DEVICES
            found[str(inside if alone else inside.parent)] = folder / inside.name if alone else folder
    return found


def _devices(paths: NodePaths) -> Path:
    lab = paths.directory.parents[1].name
    return DEVICES / f"fournines-{lab}-{paths.directory.name}"


def detach(paths: NodePaths) -> None:
    """Detach a dead machine's devices. Waits while the kernel still unmounts them."""
    end = time.monotonic() + GONE_TIMEOUT_S
    while devices := attached(paths):
        for device in devices:
            run(["losetup", "--detach", device], accept=None)
        if time.monotonic() > end:
            raise LabError(f"{', '.join(devices)} of {paths.directory.name} are still in use",
                           hint="see losetup and /proc/mounts")
        time.sleep(POLL_S)
    shutil.rmtree(_devices(paths), ignore_errors=True)


def attached(paths: NodePaths) -> tuple[str, ...]:
    """This machine's loop devices. Does not call losetup for a machine without disks."""
    if not paths.data(0).exists():
        return ()
    listed = run(["losetup", "--list", "--json", "--output", "NAME,BACK-FILE"]).output
    found = json.loads(listed)["loopdevices"] if listed.strip() else []
    return tuple(each["name"] for each in found
                 if Path(each["back-file"] or "/").parent == paths.directory)


def lose_what_is_not_written(paths: NodePaths, init: ProcessId) -> None:
    """Simulate a power loss on the machine's shared disks: discard unwritten data and flush no log. Otherwise
    the host's kernel would unmount them cleanly when the last process exits."""
    numbers = {f"{os.major(status.st_rdev)}:{os.minor(status.st_rdev)}"
               for status in (os.stat(device) for device in attached(paths))}
    if not numbers:
        return
    with suppress(FileNotFoundError):   # it has exited meanwhile, and its mounts are gone
        for line in Path(f"/proc/{init.pid}/mountinfo").read_text().splitlines():
            words = line.split()
            if words[2] in numbers:
                shut_down(Path(f"/proc/{init.pid}/root") / words[4].lstrip("/"))


def shut_down(mount: Path) -> None:
    """Shut a file system down at once, and thaw it if it is frozen. Blocked writes then fail.

    A process that waits for a frozen file system cannot be killed. After the shutdown, no file on it can be
    opened to thaw it, so both use one descriptor.
    """
    descriptor = os.open(mount, os.O_RDONLY | os.O_DIRECTORY)
    try:
        fcntl.ioctl(descriptor, SHUT_DOWN, WITHOUT_LOG)
        with suppress(OSError):   # it was not frozen
            fcntl.ioctl(descriptor, THAW, 0)
    finally:
        os.close(descriptor)
