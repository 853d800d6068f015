"""The database: MariaDB with Galera on every controller, or one MariaDB that Pacemaker moves."""

from __future__ import annotations

from fournines.blueprint.contribution import (
    Contribution,
    Exchange,
    Listener,
    SecretKind,
    SecretNeed,
    Spread,
    SqlAccount,
)
from fournines.blueprint.operation import Work
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.availability import ModelService, on_controllers
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Forget, Lifecycle, Skip, Stop, Upgrade, emptying
from fournines.layers.mariadb import artifacts, backup, encryption, foreign_data, health, ports, procedures
from fournines.layers.mariadb.spec import DatabaseSpec

DRILL = SqlAccount("fournines_drill", "fournines_drill", "database.drill")


def exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """A listener with a single writer, and the account for drills.

    The VIP starts on the first controller and the writer on the last, so one lost node moves only one role.
    """
    spec = cluster.spec(DatabaseSpec) or DatabaseSpec()
    if spec.pattern == "active-passive":
        from fournines.layers.mariadb import active_passive

        return active_passive.exchange(cluster, timers, spec, DRILL)
    members = tuple(node.name for node in reversed(cluster.controllers))
    return Exchange(
        listeners=(Listener("database", cluster.service_vip.name, artifacts.SQL_PORT, kind="database",
                            members=members, spread=Spread.ONE_ACTIVE, mode="tcp", check_path="/",
                            check_port=artifacts.HEALTH_PORT, unit=artifacts.MARIADB_UNIT),)
        if cluster.vips else (),
        sql_accounts=(DRILL,),
        secrets=(SecretNeed(artifacts.SST_SECRET, SecretKind.PASSWORD),
                 SecretNeed(DRILL.secret, SecretKind.PASSWORD)))


def contribute(site: Site) -> Contribution:
    """The files, services and checks of every controller."""
    spec = site.cluster.spec(DatabaseSpec) or DatabaseSpec()
    if spec.pattern == "active-passive":
        from fournines.layers.mariadb import active_passive

        return active_passive.contribute(site, spec)
    members, reloads = site.controllers, encryption.reloads(site, artifacts.MARIADB_UNIT)
    return Contribution(
        packages=dict.fromkeys(members, site.distribution.packages.galera),
        files={node.name: artifacts.files(site, spec, node) for node in site.cluster.controllers},
        services=procedures.services(members, site.distribution.layout),
        steps=(*procedures.steps(site), *(each.step(site) for each in reloads)),
        probes=(*health.probes(site.cluster), foreign_data.probe(site.controllers),
                *(each.probe() for each in reloads)),
        invariants=health.invariants(members),
        members=(health.membership(members),))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    return [on_controllers(cluster, "database", "the database")]


def _forget(site: Site, departure: Departure) -> Work:
    """Require a primary component without the departing members. Galera keeps no list of members, so there
    is nothing to forget. A joining node gets a state transfer."""
    members = departure.split(departure.before.controllers)
    if not members.leaving or site.cluster.pattern("database") == "active-passive":
        return Work()
    return Work(requires=(members.majority("the database", health.SERVING),))


def _lifecycle() -> Lifecycle:
    from fournines.on_node.mariadb.galera_start import MEMBER_MARKER

    return Lifecycle(
        drain=Skip("the load balancer or Pacemaker moves the writer"),
        resume=Skip("the writer does not move back"),
        depart={Forget.MEMBERS: _forget},
        stop=Stop(erase=f"[ ! -d {artifacts.DATADIR} ] || {{ {emptying(artifacts.DATADIR)} && "
                        f"rm -f {MEMBER_MARKER} && mariadb-install-db --no-defaults --user=mysql "
                        f"--datadir={artifacts.DATADIR} --skip-test-db; }}"),
        restore=Skip("its dataset is enough"),
        upgrade=Upgrade(stop_first=True),
        availability=_availability)


LAYER = Layer("database", DatabaseSpec, after=("host", "storage", "san"), exchange=exchange,
              contribute=contribute, ports=ports.ports, datasets=backup.datasets, lifecycle=_lifecycle)
