"""The distributions and the OpenStack releases, one module each. ``PLATFORMS`` is the only registration."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from fournines.distros import (
    debian12,
    debian13,
    openstack_2025_1,
    openstack_2026_1,
    openstack_2026_2,
    openstack_zed,
)
from fournines.distros.distribution import Distribution, Layout, Patch
from fournines.distros.distro import Distro, Platform
from fournines.distros.release import Release

__all__ = ["DISTROS", "PLATFORMS", "Distribution", "Distro", "Layout", "Patch", "Platform", "Release",
           "distros_with", "platform_of"]

# The newest release comes first, and is the default. So is the first of one release's distributions.
PLATFORMS = (
    Platform(debian13.DISTRIBUTION, openstack_2026_2.RELEASE),
    Platform(debian13.DISTRIBUTION, openstack_2026_1.RELEASE),
    Platform(debian13.DISTRIBUTION, openstack_2025_1.RELEASE),
    Platform(debian12.DISTRIBUTION, openstack_zed.RELEASE),
)

DISTROS: Mapping[str, Distro] = MappingProxyType({each.distribution.name: each.distro for each in PLATFORMS})
"""Each distribution with its oldest release. A cluster's own is ``cluster.platform``."""


def platform_of(release: str, distro: str = "") -> Platform:
    """A release on that distribution, or on its default one. Raises KeyError."""
    for each in PLATFORMS:
        if each.release.name == release and distro in ("", each.distribution.name):
            return each
    raise KeyError((release, distro))


def distros_with(release: str) -> tuple[Distro, ...]:
    """The platforms that have an OpenStack release. The first is the default."""
    return tuple(each.distro for each in PLATFORMS if each.release.name == release)
