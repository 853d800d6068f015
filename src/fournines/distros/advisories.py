"""The known advisories of the wheels, of Ceph and of Debian 13's engines. See advisories.toml."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import Any

from packaging.specifiers import SpecifierSet

CEPH = "ceph"
COMPARED_DISTRO, OSV_ECOSYSTEM = "debian13", "Debian:13"


@dataclass(frozen=True, slots=True)
class Advisory:
    """One flaw of one project. Nothing is known of a version that is neither affected nor fixed."""

    id: str
    package: str
    """The project's name in a release's lock, ``ceph``, or the name of an ``Engine``."""
    effect: str
    affected: Sequence[str]
    """Ranges of upstream's versions, as in a requirement: ``>=12.1.1,<13``."""
    fixed: Sequence[str] = ()
    aliases: Sequence[str] = ()
    condition: str = ""
    """If settings decide whether a cluster is exposed: a key of ``exposure.CONDITIONS``."""
    protected: str = ""
    """Why every cluster is protected, whatever its settings."""
    unused: str = ""
    """Why no cluster uses the flawed code."""
    reference: str = ""
    """Where the facts are from."""

    def affects(self, version: str) -> bool | None:
        """Whether that version has the flaw. None if that is unknown."""
        if _is_in(version, self.fixed):
            return False
        return True if _is_in(version, self.affected) else None


@dataclass(frozen=True, slots=True)
class Engine:
    """A source package of Debian 13."""

    name: str
    version: str
    """Debian's, at the last comparison."""
    packages: tuple[str, ...]
    """A node has the engine if it is given one of these."""

    @property
    def upstream_version(self) -> str:
        """``10.0.13`` for ``1:10.0.13+ds-0+deb13u1``."""
        without_epoch = self.version.rpartition(":")[2]
        return re.split(r"[-+~]", without_epoch)[0]


def _is_in(version: str, ranges: Sequence[str]) -> bool:
    return any(SpecifierSet(versions).contains(version, prereleases=True) for versions in ranges)


@cache
def _file() -> dict[str, Any]:
    return tomllib.loads(files(__package__).joinpath("advisories.toml").read_text(encoding="utf-8"))


def known() -> list[Advisory]:
    """Those of all releases."""
    return [Advisory(**entry) for entry in _file()["advisory"]]


def engines() -> list[Engine]:
    """Those that were compared with later versions of Debian."""
    return [Engine(name, entry["version"], tuple(entry["packages"]))
            for name, entry in _file()["engines"].items()]


def dismissed(package: str) -> dict[str, str]:
    """An engine's flaws that concern no cluster and are not listed: the reason, by ID."""
    reasons: dict[str, str] = {}
    for entry in _file()["dismissed"]:
        if entry["package"] == package:
            reasons |= dict.fromkeys(entry["ids"], entry["reason"])
    return reasons
