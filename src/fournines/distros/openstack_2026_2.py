"""OpenStack 2026.2 (Hibiscus), from upstream's wheels. It states what differs from 2026.1."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from fournines.distros import openstack_2026_1, services
from fournines.distros.environment import Wheel
from fournines.distros.release import Release

_ENVIRONMENT = replace(
    openstack_2026_1.ENVIRONMENT, release="2026.2", library_series={},
    parts=services.parts("2026.1", "2026.2"), series=services.series("2026.2"))


@cache
def _release(pins: tuple[Wheel, ...]) -> Release:
    before = openstack_2026_1.release_in(replace(_ENVIRONMENT, pins=pins))
    release = replace(
        before, name="2026.2", aliases=("hibiscus",), options="Hibiscus", oslo_messaging=(18, 3),
        pinned=_release,
        renamed={**before.renamed, ("oslo_policy", "enforce_scope"): ""},   # scopes are always enforced
        upgrades_from={"2026.1": openstack_2026_1.RELEASE.projects})
    return services.with_services(release, inherits=("2026.1",))


RELEASE = _release(())
