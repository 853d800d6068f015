"""Fetches the User-Mode Linux kernel of a later Debian release, where processes start two to three times
faster than with Debian 12's, which also fails on CPUs with AMX. The lab host's apt downloads it from its
usual mirror and installs nothing.

The kernel needs a newer C library than the host has. ``uml_start.py`` mounts that over the host's, in the
machine's mount namespace only.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

from fournines.errors import CommandFailed, LabError
from fournines.lab.image.apt_sources import Archive
from fournines.lab.process import run

SUITES = ("trixie", "forky")   # the newest version in any of them is used
PACKAGES = ("user-mode-linux", "libc6", "libgcc-s1")   # libgcc lets its threads exit at a reboot
FETCH_TIMEOUT_S = 600.0


@dataclass(frozen=True, slots=True)
class Kernel:
    """The packages, unpacked at ``root``."""

    root: Path

    @property
    def program(self) -> Path:
        return self.root / "usr/bin/linux.uml"

    @property
    def libraries(self) -> Path:
        """The C library and its loader, under the same names as on the lab host."""
        return self.root / "usr/lib/x86_64-linux-gnu"

    @property
    def modules(self) -> Path:
        """The module directory, named after the kernel's release."""
        found, = (self.root / "usr/lib/uml/modules").iterdir()
        return found


def fetch(root: Path, mirrors: Sequence[Archive]) -> Kernel:
    """Unpack the newest kernel into the new directory ``root``. ``mirrors`` are the lab host's sources for
    another release. Raises ``LabError`` if they have none of ``SUITES``."""
    root.mkdir(parents=True)
    with TemporaryDirectory(dir=root.parent) as directory:
        for package in _packages(Path(directory), mirrors):
            run(["dpkg-deb", "--extract", str(package), str(root)], timeout_s=FETCH_TIMEOUT_S)
    return Kernel(root)


def _packages(work: Path, mirrors: Sequence[Archive]) -> list[Path]:
    """Download the packages with an apt whose sources, lists and state are in ``work``."""
    for directory in ("lists/partial", "archives/partial"):
        (work / directory).mkdir(parents=True)
    (work / "status").touch()   # ignore the packages installed on the lab host
    (work / "sources.list").write_text("".join(f"{source}\n" for source in sources(mirrors)))
    apt = ("apt-get", "-qq", *(f"-oDir::{name}={work / place}" for name, place in (
        ("Etc::SourceList", "sources.list"), ("Etc::SourceParts", "none"), ("Etc::Preferences", "none"),
        ("Etc::PreferencesParts", "none"), ("State::Lists", "lists"), ("State::Status", "status"),
        ("Cache", "."))), "-oAPT::Sandbox::User=root")
    try:
        run([*apt, "update"], timeout_s=FETCH_TIMEOUT_S, accept=None)   # a mirror may lack one of the suites
        run(["env", f"--chdir={work / 'archives'}", *apt, "download", *PACKAGES], timeout_s=FETCH_TIMEOUT_S)
    except CommandFailed as failed:
        raise LabError(f"apt finds no User-Mode Linux in Debian {' or '.join(SUITES)}: {failed.tail}",
                       hint="the lab host's apt mirror must carry one of these suites") from None
    return list((work / "archives").glob("*.deb"))


def sources(mirrors: Sequence[Archive]) -> tuple[Archive, ...]:
    """The later suites of the same mirrors."""
    return tuple(replace(mirror, suite=suite, components=("main",)) for mirror in mirrors for suite in SUITES)
