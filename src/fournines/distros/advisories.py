"""The known advisories of what is installed from a lock. They are in advisories.toml."""

from __future__ import annotations

import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from importlib.resources import files

from packaging.specifiers import SpecifierSet


@dataclass(frozen=True, slots=True)
class Advisory:
    """One flaw of one project. Nothing is known of a version that is neither affected nor fixed."""

    id: str
    package: str
    """The project's name in a release's lock, or ``ceph``."""
    effect: str
    affected: Sequence[str]
    """Ranges of versions, as in a requirement: ``>=12.1.1,<13``."""
    fixed: Sequence[str] = ()
    aliases: Sequence[str] = ()
    condition: str = ""
    """If settings decide whether a cluster is exposed: a key of ``api.checking.exposure.CONDITIONS``, or
    for Ceph one that ``api.checking.ceph_exposure`` knows."""

    def affects(self, version: str) -> bool | None:
        """Whether that version has the flaw. None if that is unknown."""
        if _is_in(version, self.fixed):
            return False
        return True if _is_in(version, self.affected) else None


def _is_in(version: str, ranges: Sequence[str]) -> bool:
    return any(SpecifierSet(versions).contains(version, prereleases=True) for versions in ranges)


@cache
def known() -> tuple[Advisory, ...]:
    """Those of all releases."""
    text = files(__package__).joinpath("advisories.toml").read_text(encoding="utf-8")
    return tuple(Advisory(**entry) for entry in tomllib.loads(text)["advisory"])
