"""Pattern active-passive: one MariaDB in a Pacemaker group with its volume and VIP."""

from __future__ import annotations

from fournines.blueprint.contribution import (
    Contribution,
    Exchange,
    SecretKind,
    SecretNeed,
    SqlAccount,
)
from fournines.blueprint.volumes import Volume, how_to_write, volume_named
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common.layer import Site
from fournines.layers.mariadb.active_passive import artifacts, health, procedures, resources
from fournines.layers.mariadb.artifacts import DATADIR
from fournines.layers.mariadb.spec import DatabaseSpec


def exchange(cluster: Cluster, timers: Timers, spec: DatabaseSpec, drill: SqlAccount) -> Exchange:
    """The resource group and the account for drills. Raises ClusterFileError if the volume is missing."""
    volume = volume_of(cluster, spec)
    return Exchange(
        sql_accounts=(drill,), secrets=(SecretNeed(drill.secret, SecretKind.PASSWORD),),
        resources=resources.resources(cluster, timers, spec, volume),
        before_resources=procedures.before_resources(spec),
        before_service_resources=(procedures.RESTART,))


def contribute(site: Site, spec: DatabaseSpec) -> Contribution:
    """The same files on both nodes."""
    volume, nodes = volume_of(site.cluster, spec), site.controllers
    files = dict.fromkeys(nodes, artifacts.files(site, spec, volume))
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.single_database),
        files=files,
        steps=procedures.steps(site, spec, volume),
        probes=health.probes(nodes, files, site.distribution.layout),
        invariants=health.invariants(nodes),
        singletons=health.singletons(nodes),
        members=(health.membership(volume, nodes),))


def volume_of(cluster: Cluster, spec: DatabaseSpec) -> Volume:
    """The database's volume. Raises ClusterFileError if it is missing or mounted elsewhere."""
    volume = volume_named(cluster, spec.volume)
    if volume is None:
        raise _wrong(f"the database's volume is {spec.volume}, and there is no such volume",
                     how_to_write(spec.volume, DATADIR))
    names = [node.name for node in cluster.controllers]
    if spec.existing_data and spec.existing_data not in names:
        raise _wrong(f"existing_data names {spec.existing_data}, which is not a controller",
                     f"write one of {', '.join(names)}")
    if volume.mount != DATADIR:
        raise _wrong(f"volume {volume.name} is mounted at {volume.mount}, which is not MariaDB's data "
                     "directory",
                     f"write mount: {DATADIR}")
    return volume


def _wrong(what: str, instead: str) -> ClusterFileError:
    return ClusterFileError([Finding(Severity.ERROR, what, instead, where="layers.database")])
