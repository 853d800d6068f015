"""The advisories that concern a cluster's wheels and Ceph. It reads the cluster file, and reaches no node."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from fournines.distros import PLATFORMS
from fournines.distros.advisories import Advisory, known
from fournines.distros.environment import Wheel
from fournines.engine.environment import install
from fournines.errors import FourninesError
from fournines.operations.checking import ceph_exposure
from fournines.operations.checking.exposure import CONDITIONS, Exposure, Status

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
    """That of the lock, or of the cluster's pin."""
    effect: str
    status: Status
    reason: str = ""
    remedy: str = ""
    affected: tuple[str, ...] = ()
    fixed: tuple[str, ...] = ()
    source: str = "release"
    """``release`` or ``osv``."""


@dataclass(frozen=True, slots=True)
class Advisories:
    """The most urgent come first."""

    release: str
    is_locked: bool
    """If not, the distribution's packages bring the fixes, and only Ceph's are listed."""
    advisories: tuple[Assessment, ...] = ()
    osv_asked: bool = False
    osv_error: str = ""

    def having(self, status: Status) -> list[Assessment]:
        """Those with that status."""
        return [assessment for assessment in self.advisories if assessment.status is status]


def advisories(opened: Opened, *, osv_url: str = "") -> Advisories:
    """The release's known advisories, without those that the lock or a pin has fixed, and Ceph's.

    With ``osv_url``, also those that this OSV server has for the cluster's wheels."""
    cluster = opened.cluster
    if cluster.platform.release.environment is None:
        return Advisories(cluster.release, False, _by_urgency(_of_ceph(cluster)))
    blueprint = opened.blueprint_with_placeholders()
    assessments, osv_error = [*_of_release(cluster, blueprint), *_of_ceph(cluster)], ""
    if osv_url:
        try:
            assessments += _of_osv(osv_url, install.wheels_of(blueprint.steps), assessments)
        except FourninesError as problem:
            osv_error = problem.message
    return Advisories(cluster.release, True, _by_urgency(assessments), bool(osv_url) and not osv_error,
                      osv_error)


def _by_urgency(assessments: Iterable[Assessment]) -> tuple[Assessment, ...]:
    return tuple(sorted(assessments, key=lambda assessment: list(Status).index(assessment.status)))


def mention(cluster: Cluster, blueprint: Blueprint) -> str:
    """One line about the advisories to which the cluster is exposed, or an empty string."""
    exposed = [f"{assessment.id} ({assessment.package})"
               for assessment in (*_of_release(cluster, blueprint), *_of_ceph(cluster))
               if assessment.status is Status.EXPOSED]
    if not exposed:
        return ""
    return (f"on release {cluster.release}, this cluster is exposed to {', '.join(exposed)}; "
            "see fournines advisories")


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
        elif advisory.condition:
            exposure = CONDITIONS[advisory.condition](cluster, blueprint)
        else:
            exposure = Exposure(Status.EXPOSED)
        if exposure.status is Status.EXPOSED and is_affected is None:
            exposure = Exposure(Status.UNKNOWN, "Fournines does not know whether the pin has the fix",
                                "look for the advisory in that wheel's changes")
        elif exposure.status is Status.EXPOSED and not exposure.remedy:
            exposure = exposure._replace(remedy=_remedy(cluster, advisory))
        yield Assessment(advisory.id, tuple(advisory.aliases), wheel.name, wheel.version, advisory.effect,
                         *exposure, tuple(advisory.affected), tuple(advisory.fixed))


def _of_ceph(cluster: Cluster) -> Iterator[Assessment]:
    for advisory in known() if "ceph" in cluster.layers else ():
        if advisory.package == ceph_exposure.PACKAGE:
            yield Assessment(advisory.id, tuple(advisory.aliases), advisory.package,
                             ceph_exposure.version(cluster), advisory.effect,
                             *ceph_exposure.exposure(cluster, advisory), tuple(advisory.affected),
                             tuple(advisory.fixed))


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


def _of_osv(url: str, wheels: Sequence[Wheel], listed: Sequence[Assessment]) -> list[Assessment]:
    """OSV has some flaws twice, under names that are aliases of each other."""
    from fournines.operations.checking import osv  # imported late: httpx loads slowly

    seen = {(assessment.package, name) for assessment in listed
            for name in (assessment.id, *assessment.aliases)}
    assessments = []
    for wheel, name, aliases, summary in osv.vulnerabilities(url, wheels):
        names = {(wheel.name, alias) for alias in (name, *aliases)}
        if seen.isdisjoint(names):
            assessments.append(Assessment(
                name, aliases, wheel.name, wheel.version, summary, Status.UNKNOWN,
                "OSV lists it for this version, which a node has",
                f"read https://osv.dev/vulnerability/{name}", source="osv"))
        seen |= names
    return assessments
