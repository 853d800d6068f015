"""The Ceph release of the daemons: packages of a later Debian, which scripts/ceph_lock pins in ceph.lock."""

from __future__ import annotations

import hashlib
import re
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import NamedTuple

NAME, MAJOR = "tentacle", 20
SUITE, MACHINE = "forky", "x86_64"
MIRROR = "http://deb.debian.org/debian"
ARCHIVE = "https://snapshot.debian.org/file"
"""Has every package that a mirror has dropped, under its SHA-1."""


class Package(NamedTuple):
    """One line of the lock."""

    name: str
    version: str
    path: str
    """Its place on a mirror."""
    sha256: str
    sha1: str


@dataclass(frozen=True, slots=True)
class Lock:
    """Ceph's packages, with all that they depend on."""

    packages: tuple[Package, ...]
    version: str
    """Upstream's: ``20.2.4``."""
    tree: str
    """The name of the directory with the unpacked packages. It changes with any of them."""


@cache
def lock() -> Lock:
    """That of this version of Fournines."""
    lines = files(__package__).joinpath("ceph.lock").read_text(encoding="utf-8").splitlines()
    packages = tuple(Package(*line.split()) for line in lines if not line.startswith("#"))
    version = next(re.split(r"[+-]", each.version)[0] for each in packages if each.name == "ceph-mon")
    digest = hashlib.sha256("".join(each.sha256 for each in packages).encode()).hexdigest()[:8]
    return Lock(packages, version, f"{version}-{digest}")


def version_of(tree: str) -> tuple[int, ...]:
    """The numbers in a ``Lock.tree``."""
    return tuple(map(int, re.findall(r"\d+", tree.partition("-")[0])))
