"""The kernel of machines that have one of their own: User-Mode-Linux as Debian's later releases have it, for
there processes start two to three times as fast as with Debian 12's. This computer's apt fetches it, from the
mirror that it uses anyway, and nothing is installed.

It comes with the C library that it is linked with, which is newer than this computer's. Only the kernel sees
that: ``uml_start.py`` lays it over this computer's in the machine's own mount namespace.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

from fournines.errors import CommandFailed, LabError
from fournines.lab.image.apt_sources import Archive
from fournines.lab.process import run

SUITES = ("trixie", "forky")   # the newest that one of them has
PACKAGES = ("user-mode-linux", "libc6", "libgcc-s1")   # the last for its threads to end, at a reboot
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
        """The C library and its loader, by the names that they have on this computer."""
        return self.root / "usr/lib/x86_64-linux-gnu"

    @property
    def modules(self) -> Path:
        """Named as the kernel calls itself."""
        found, = (self.root / "usr/lib/uml/modules").iterdir()
        return found


def fetch(root: Path, mirrors: Sequence[Archive]) -> Kernel:
    """Unpack the newest at ``root``, which is not there yet. ``mirrors`` are where this computer gets another
    release. Raises ``LabError`` when they have none of ``SUITES``."""
    root.mkdir(parents=True)
    with TemporaryDirectory(dir=root.parent) as directory:
        for package in _packages(Path(directory), mirrors):
            run(["dpkg-deb", "--extract", str(package), str(root)], timeout_s=FETCH_TIMEOUT_S)
    return Kernel(root)


def _packages(work: Path, mirrors: Sequence[Archive]) -> list[Path]:
    """Downloaded by an apt whose sources, lists and state are in ``work``."""
    for directory in ("lists/partial", "archives/partial"):
        (work / directory).mkdir(parents=True)
    (work / "status").touch()   # what is installed here says nothing about what to fetch
    (work / "sources.list").write_text("".join(f"{source}\n" for source in sources(mirrors)))
    apt = ("apt-get", "-qq", *(f"-oDir::{name}={work / place}" for name, place in (
        ("Etc::SourceList", "sources.list"), ("Etc::SourceParts", "none"), ("Etc::Preferences", "none"),
        ("Etc::PreferencesParts", "none"), ("State::Lists", "lists"), ("State::Status", "status"),
        ("Cache", "."))), "-oAPT::Sandbox::User=root")
    try:
        run([*apt, "update"], timeout_s=FETCH_TIMEOUT_S, accept=None)   # a mirror may lack one of the suites
        run(["env", f"--chdir={work / 'archives'}", *apt, "download", *PACKAGES], timeout_s=FETCH_TIMEOUT_S)
    except CommandFailed as failed:
        raise LabError(f"apt finds no kernel for machines in Debian's {' or '.join(SUITES)}: {failed.tail}",
                       hint="the mirror that apt uses here has to have one of these suites") from None
    return list((work / "archives").glob("*.deb"))


def sources(mirrors: Sequence[Archive]) -> tuple[Archive, ...]:
    """The later suites of the same mirrors."""
    return tuple(replace(mirror, suite=suite, components=("main",)) for mirror in mirrors for suite in SUITES)
