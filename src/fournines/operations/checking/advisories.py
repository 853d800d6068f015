"""The advisories that concern a cluster's wheels, Ceph and engines. It reaches no node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from fournines.distros import PLATFORMS, ceph
from fournines.distros.advisories import (
    CEPH,
    COMPARED_DISTRO,
    OSV_ECOSYSTEM,
    Advisory,
    Engine,
    dismissed,
    engines,
    known,
)
from fournines.engine.environment import install
from fournines.errors import FourninesError
from fournines.operations.checking.exposure import Exposure, Status, by_ceph_version, by_settings

if TYPE_CHECKING:
    from fournines.cluster.topology import Cluster
    from fournines.engine.compile import Blueprint
    from fournines.operations.context import Opened


@dataclass(frozen=True, slots=True)
class Assessment:
    """What one advisory means for the cluster."""

    id: str
    aliases: tuple[str, ...]
    package: str
    version: str
    """That of the lock, of the cluster's pin, or of Debian's package at the last comparison."""
    effect: str
    status: Status
    reason: str = ""
    remedy: str = ""
    affected: tuple[str, ...] = ()
    fixed: tuple[str, ...] = ()
    source: str = "release"
    """``release`` or ``osv``."""
    reference: str = ""


@dataclass(frozen=True, slots=True)
class Advisories:
    """The most urgent come first."""

    release: str
    is_locked: bool
    """If not, the distribution's packages bring the fixes, and OpenStack's are not listed."""
    advisories: tuple[Assessment, ...] = ()
    osv_asked: bool = False
    osv_error: str = ""
    covers_engines: bool = False
    """Whether Fournines has a list for the engines of the cluster's distribution."""

    def having(self, status: Status) -> list[Assessment]:
        """Those with that status."""
        return [assessment for assessment in self.advisories if assessment.status is status]


def advisories(opened: Opened, *, osv_url: str = "") -> Advisories:
    """The known advisories of the wheels, of Ceph and of the engines, without those that are fixed.

    With ``osv_url``, also those that this OSV server has for the cluster's wheels and engines."""
    cluster, blueprint = opened.cluster, opened.blueprint_with_placeholders()
    assessments, osv_asked, osv_error = _recorded(cluster, blueprint), False, ""
    if osv_url and osv_covers(cluster):
        try:
            assessments += _of_osv(osv_url, cluster, blueprint, assessments)
            osv_asked = True
        except FourninesError as problem:
            osv_error = problem.message
    assessments.sort(key=lambda assessment: list(Status).index(assessment.status))
    is_locked = cluster.platform.release.environment is not None
    return Advisories(cluster.release, is_locked, tuple(assessments), osv_asked, osv_error,
                      covers_engines=cluster.distro == COMPARED_DISTRO)


def osv_covers(cluster: Cluster) -> bool:
    """Whether Fournines knows the version of anything that the cluster has."""
    return cluster.distro == COMPARED_DISTRO or cluster.platform.release.environment is not None


def mention(cluster: Cluster, blueprint: Blueprint) -> str:
    """One line about the advisories to which the cluster is exposed, or an empty string."""
    exposed = [f"{assessment.id} ({assessment.package})" for assessment in _recorded(cluster, blueprint)
               if assessment.status is Status.EXPOSED]
    if not exposed:
        return ""
    return (f"on release {cluster.release}, this cluster is exposed to {', '.join(exposed)}; "
            "see fournines advisories")


def _recorded(cluster: Cluster, blueprint: Blueprint) -> list[Assessment]:
    return [*_of_release(cluster, blueprint), *_of_ceph(cluster, blueprint), *_of_engines(cluster, blueprint)]


def _assessment(advisory: Advisory, package: str, version: str, exposure: Exposure) -> Assessment:
    return Assessment(advisory.id, tuple(advisory.aliases), package, version, advisory.effect, *exposure,
                      tuple(advisory.affected), tuple(advisory.fixed), reference=advisory.reference)


def _of_release(cluster: Cluster, blueprint: Blueprint) -> Iterator[Assessment]:
    environment = cluster.platform.release.environment
    if environment is None:
        return
    installed = install.wheels_of(blueprint.steps)
    for advisory in known():
        if advisory.package not in environment.locked:
            continue
        wheel = environment.wheel(advisory.package)
        is_affected = advisory.affects(wheel.version)
        if is_affected is False:
            continue
        if wheel.file:   # a patched wheel may keep its version
            is_affected = None
        if wheel not in installed:
            exposure = Exposure(Status.UNUSED, f"no node has {wheel.name}")
        else:
            exposure = by_settings(cluster, blueprint, advisory)
        if exposure.status is Status.EXPOSED and is_affected is None:
            exposure = Exposure(Status.UNKNOWN, "Fournines does not know whether the pin has the fix",
                                "look for the advisory in that wheel's changes")
        elif exposure.status is Status.EXPOSED and not exposure.remedy:
            exposure = exposure._replace(remedy=_remedy(cluster, advisory))
        yield _assessment(advisory, wheel.name, wheel.version, exposure)


def _of_ceph(cluster: Cluster, blueprint: Blueprint) -> Iterator[Assessment]:
    if "ceph" not in cluster.layers:
        return
    version = ceph.lock().version if cluster.has_own_ceph else "(external)"
    for advisory in known():
        if advisory.package == CEPH:
            exposure = by_settings(cluster, blueprint, advisory)
            if exposure.status is Status.EXPOSED:
                exposure = by_ceph_version(cluster, advisory)
            yield _assessment(advisory, CEPH, version, exposure)


def _installed_engines(cluster: Cluster, blueprint: Blueprint) -> list[Engine]:
    if cluster.distro != COMPARED_DISTRO:
        return []
    installed: set[str] = set().union(*blueprint.packages.values())
    return [engine for engine in engines() if installed.intersection(engine.packages)]


def _of_engines(cluster: Cluster, blueprint: Blueprint) -> Iterator[Assessment]:
    installed = {engine.name: engine for engine in _installed_engines(cluster, blueprint)}
    for advisory in known():
        engine = installed.get(advisory.package)
        if engine is None:
            continue
        is_affected = advisory.affects(engine.upstream_version)
        if is_affected is False:
            continue
        exposure = by_settings(cluster, blueprint, advisory)
        if exposure.status is Status.EXPOSED and is_affected is None:
            exposure = Exposure(Status.UNKNOWN, "Fournines does not know whether this version has the flaw",
                                exposure.remedy)
        yield _assessment(advisory, engine.name, engine.version, exposure)


def _remedy(cluster: Cluster, advisory: Advisory) -> str:
    """Names a release only if its lock has the fix, and the cluster can upgrade to it."""
    remedy = "pin a wheel that has the fix"
    for platform in PLATFORMS:
        release, environment = platform.release, platform.release.environment
        if environment is None or advisory.package not in environment.locked:
            continue
        if advisory.affects(environment.wheel(advisory.package).version) is not False:
            continue
        if release.name == cluster.release:
            return f"remove wheels.pins.{advisory.package}"
        if cluster.release in release.upgrades_from:
            remedy += f", or upgrade to release {release.name}"
    return remedy


def _of_osv(url: str, cluster: Cluster, blueprint: Blueprint,
            listed: Sequence[Assessment]) -> list[Assessment]:
    """OSV has some flaws twice, under names that are aliases of each other."""
    from fournines.operations.checking import osv  # imported late: httpx loads slowly

    packages = [osv.Package(osv.PYPI, wheel.name, wheel.version)
                for wheel in install.wheels_of(blueprint.steps)]
    seen = {(assessment.package, name) for assessment in listed
            for name in (assessment.id, *assessment.aliases)}
    for engine in _installed_engines(cluster, blueprint):
        packages.append(osv.Package(OSV_ECOSYSTEM, engine.name, engine.version))
        seen |= {(engine.name, name) for name in dismissed(engine.name)}
    assessments = []
    for package, name, aliases, summary, has_fix in osv.vulnerabilities(url, packages):
        is_wheel = package.ecosystem == osv.PYPI
        if has_fix and not is_wheel:   # verify warns of it, and upgrade installs it
            continue
        names = {(package.name, alias) for alias in (name, *aliases)}
        if seen.isdisjoint(names):
            reason = ("OSV lists it for this version, which a node has" if is_wheel
                      else "OSV lists it for Debian 13, without a fix")
            assessments.append(Assessment(
                name, aliases, package.name, package.version, summary, Status.UNKNOWN, reason,
                f"read https://osv.dev/vulnerability/{name}", source="osv"))
        seen |= names
    return assessments
