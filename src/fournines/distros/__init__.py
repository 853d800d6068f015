"""The supported platforms, one file each. ``DISTROS`` is the only registration; the newest comes first."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from fournines.distros.debian12 import DEBIAN12
from fournines.distros.debian13 import DEBIAN13
from fournines.distros.distro import Distro, Patch

__all__ = ["DISTROS", "Distro", "Patch", "distros_with"]

DISTROS: Mapping[str, Distro] = MappingProxyType({distro.name: distro for distro in (DEBIAN13, DEBIAN12)})


def distros_with(release: str) -> tuple[Distro, ...]:
    """The platforms that ship an OpenStack release. The first is the default."""
    return tuple(distro for distro in DISTROS.values() if distro.release == release)
