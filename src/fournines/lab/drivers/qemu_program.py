"""QEMU as Debian 13 packages it, unpacked in the lab's cache. Nothing is installed on the lab host, whose own
QEMU may be too old to emulate a CPU on which KVM runs."""

from __future__ import annotations

import hashlib
import os
from dataclasses import dataclass
from pathlib import Path

from fournines.distros.debian13 import DISTRIBUTION as DEBIAN13
from fournines.lab.events import Event, Progress
from fournines.lab.image import builder
from fournines.lab.image.apt_sources import archives

PACKAGES = ("qemu-system-x86",)
# QEMU emulates AMD's virtualization, so the machine has a working /dev/kvm in both cases.
EMULATED = ("-accel", "tcg", "-cpu", "EPYC,+svm,+npt", "-smp", "1")
ACCELERATED = ("-accel", "kvm", "-cpu", "host", "-smp", "2")


@dataclass(frozen=True, slots=True)
class Program:
    """The packages, unpacked at ``root``."""

    root: Path

    def argv(self) -> tuple[str, ...]:
        """The start of a command line. QEMU runs with its own C library."""
        libraries = self.root / "usr/lib/x86_64-linux-gnu"
        return ("env", f"QEMU_MODULE_DIR={libraries / 'qemu'}", str(libraries / "ld-linux-x86-64.so.2"),
                "--library-path", str(libraries), str(self.root / "usr/bin/qemu-system-x86_64"),
                "-L", str(self.root / "usr/share/qemu"), "-L", str(self.root / "usr/share/seabios"),
                *(ACCELERATED if has_nested_kvm() else EMULATED))


def has_nested_kvm(root: Path = Path("/")) -> bool:
    """Whether the lab host's CPU can run a machine that runs instances in its turn."""
    flags = {flag for line in (root / "proc/cpuinfo").read_text().splitlines() if line.startswith("flags")
             for flag in line.split()}
    nested = [path.read_text().strip() for path in root.glob("sys/module/kvm_*/parameters/nested")]
    return bool(flags & {"vmx", "svm"} and {"1", "Y"} & set(nested)) and os.access(root / "dev/kvm", os.W_OK)


def program_in(image: Path) -> Program:
    """The program that ``ensure`` keeps beside a node image."""
    return Program(builder.root_of(image / "qemu" / hashlib.sha256(str(PACKAGES).encode()).hexdigest()[:12]))


def ensure(image: Path, progress: Progress) -> None:
    """Download and unpack QEMU unless it is cached. Raises ``CommandFailed`` if that fails."""
    def build(directory: Path) -> None:
        progress(Event("image", "fetching QEMU"))
        builder.bootstrap(directory, DEBIAN13.codename, list(map(str, archives(DEBIAN13.codename))), progress,
                          ["--variant=extract", '--aptopt=APT::Install-Recommends "false"',
                           f"--include={','.join(PACKAGES)}"])

    builder.cached(program_in(image).root.parent, build, progress)
