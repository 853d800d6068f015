"""The disks of User-Mode Linux machines: one shared system, cached beside the node image, and each machine's
own files.

The system is a kernel (``uml_kernel.py``) and an ext4 disk with the image's tree, the kernel's modules and
``uml_files``. Machines write to copy-on-write files.
"""

from __future__ import annotations

import hashlib
import io
import os
import shutil
import tarfile
import time
from collections.abc import Mapping, Sequence
from importlib import resources
from pathlib import Path

from fournines.blueprint.hardware import Disk
from fournines.durable import write_durably
from fournines.lab.drivers.uml import Disks
from fournines.lab.drivers.uml_kernel import PACKAGES, SUITES, Kernel, fetch
from fournines.lab.events import Event, Progress
from fournines.lab.image import builder
from fournines.lab.image.apt_sources import Archive
from fournines.lab.image.rootfs import OwnFile
from fournines.lab.paths import NodePaths

FORMAT = 2   # raise it when ``_make`` builds something different from the same image
SYSTEM_GIB = 16   # the apparent size; the file is sparse
BUILD_TIMEOUT_S = 900.0
UNFINISHED = ".system-"
DISK = "disk.ext4"
OWNED = "usr/lib/fournines-lab"
PROGRAM = 0o755
# Units that are useless under UML, and would take a third of the boot time or fail.
UNWANTED = (
    "dev-hugepages.mount", "getty.target", "ifupdown-pre.service", "ifupdown-wait-online.service",
    "modprobe@.service", "proc-sys-fs-binfmt_misc.automount",
    "proc-sys-fs-binfmt_misc.mount", "sys-kernel-debug.mount", "sys-kernel-tracing.mount",
    "systemd-binfmt.service", "systemd-firstboot.service", "systemd-hwdb-update.service",
    "systemd-random-seed.service", "systemd-remount-fs.service", "systemd-sysusers.service",
    "systemd-update-utmp-runlevel.service", "systemd-update-utmp.service",
)
DROP_INS = {
    # Disks need their names in /dev. Nothing waits for the hundreds of other devices.
    "systemd-udev-trigger": "[Service]\nExecStart=\n"
                            "ExecStart=udevadm trigger --type=devices --action=add --subsystem-match=block\n",
    # Pacemaker starts two resources at once per CPU. On a single CPU each start then takes twice as long, and
    # the resource that is needed first is ready no sooner than the rest.
    "pacemaker": "[Service]\nEnvironment=PCMK_node_action_limit=1\n",
}
# softdog stands in for a hardware watchdog, because UML's own needs a program on the host. By default softdog
# resets the kernel within an interrupt, which can crash UML.
WATCHDOG = {"modules-load.d": "softdog\n", "modprobe.d": "options softdog nowayout=0 soft_reboot_cmd=reset\n",
            "tmpfiles.d": "L+ /dev/watchdog - - - - watchdog1\n"}


def ensure(made: Path, mirrors: Sequence[Archive], progress: Progress) -> Path:
    """Return the UML system of the image at ``made``, building it if needed. For ``mirrors``, see
    ``fetch``."""
    system = made / f"system-{_key()}"
    with builder.alone(made, progress):
        if not system.exists():
            started = time.monotonic()
            progress(Event("image", "building the system disk for User-Mode Linux"))
            for left in made.glob(f"{UNFINISHED}*"):
                shutil.rmtree(left)
            _make(made, mirrors, system)
            progress(Event("image", f"disk built in {time.monotonic() - started:.0f} s"))
    return system


def kernel_of(system: Path) -> Kernel:
    """The kernel in a system that ``ensure`` returned."""
    return Kernel(system / "kernel")


def prepare(paths: NodePaths, files: Sequence[OwnFile], disks: Sequence[Disk]) -> None:
    """Write one machine's seed archive and create its empty data disks."""
    paths.directory.mkdir(parents=True, mode=0o755, exist_ok=True)
    write_durably(paths.seed, archive((*files, *disk_names(disks))))
    for number, disk in enumerate(disks):
        with paths.data(number).open("wb") as file:
            file.truncate(disk.size_mib << 20)


def disks_of(paths: NodePaths, system: Path, disks: Sequence[Disk]) -> Disks:
    """The paths of one machine's disks."""
    return Disks(system / DISK, paths.own, paths.seed, tuple(paths.data(n) for n in range(len(disks))))


def disk_names(disks: Sequence[Disk]) -> tuple[OwnFile, ...]:
    """The udev rules that give the data disks their names from the cluster file. The first is ``ubdc``."""
    rules = "".join(f'KERNEL=="ubd{chr(ord("c") + number)}", SYMLINK+="{disk.path.removeprefix("/dev/")}"\n'
                    for number, disk in enumerate(disks))
    return (OwnFile("etc/udev/rules.d/60-lab-disks.rules", rules.encode()),) if rules else ()


def archive(files: Sequence[OwnFile]) -> bytes:
    """A tar archive of the files and their directories, owned by root. Root's home is private."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.PAX_FORMAT) as tar:
        directories: set[Path] = set()
        for file in files:
            for above in reversed(Path(file.path).parents[:-1]):
                if above not in directories:
                    directories.add(above)
                    tar.addfile(_entry(str(above), 0o700 if above.parts[0] == "root" else PROGRAM,
                                       tarfile.DIRTYPE))
            entry = _entry(file.path, file.mode, tarfile.REGTYPE)
            entry.size = len(file.content)
            tar.addfile(entry, io.BytesIO(file.content))
    return packed.getvalue()


def _entry(path: str, mode: int, kind: bytes) -> tarfile.TarInfo:
    entry = tarfile.TarInfo(path)
    entry.mode, entry.type, entry.mtime = mode, kind, int(time.time())
    return entry


def _key() -> str:
    """The hash of what is added to the image. A newer kernel package does not change it."""
    digest = hashlib.sha256(f"{FORMAT} {SYSTEM_GIB} {UNWANTED} {DROP_INS} {WATCHDOG} "
                            f"{PACKAGES} {SUITES}".encode())
    for name, content in sorted(_files().items()):
        digest.update(f"{name}\n{content}".encode())
    return digest.hexdigest()[:12]


def _files() -> Mapping[str, str]:
    return {entry.name: entry.read_text()
            for entry in resources.files("fournines.lab.drivers").joinpath("uml_files").iterdir()
            if entry.is_file()}


def _make(made: Path, mirrors: Sequence[Archive], system: Path) -> None:
    work = made / f"{UNFINISHED}{os.getpid()}"
    upper, merged, unfinished = work / "upper", work / "merged", work / "system"
    try:
        for directory in (upper, work / "work", merged):
            directory.mkdir(parents=True)
            directory.chmod(PROGRAM)
        kernel = fetch(kernel_of(unfinished).root, mirrors)
        release = kernel.modules.name
        _add(upper, kernel.modules)
        with (unfinished / DISK).open("wb") as disk:
            disk.truncate(SYSTEM_GIB << 30)
        builder.write_ext4(unfinished / DISK, builder.root_of(made), upper, work / "work", merged,
                           prepare=("depmod", release))
        builder.publish(unfinished, system)
    finally:
        shutil.rmtree(work, ignore_errors=True)


def _add(upper: Path, modules: Path) -> None:
    (upper / "usr/lib/modules").mkdir(parents=True)
    shutil.move(modules, upper / "usr/lib/modules")
    owned = upper / OWNED
    owned.mkdir(parents=True)
    for name, content in _files().items():
        (owned / name).write_text(content)
    (owned / "init").chmod(PROGRAM)
    units = upper / "etc/systemd/system"
    (units / "multi-user.target.wants").mkdir(parents=True)
    (units / "multi-user.target.wants/lab-door.service").symlink_to(f"/{OWNED}/door.service")
    (units / "lab-door.service").symlink_to(f"/{OWNED}/door.service")
    for unit in UNWANTED:
        (units / unit).symlink_to("/dev/null")
    settings = {units / f"{unit}.service.d/lab.conf": text for unit, text in DROP_INS.items()}
    settings |= {upper / "usr/lib" / place / "lab-watchdog.conf": text for place, text in WATCHDOG.items()}
    for path, content in settings.items():
        path.parent.mkdir()
        path.write_text(content)
    fstab = upper / "etc/fstab"
    fstab.write_text("# The kernel mounts the only file system.\n")
    for directory in [upper, *(entry for entry in upper.rglob("*") if entry.is_dir())]:
        directory.chmod(PROGRAM)
