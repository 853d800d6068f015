"""Scheduled backups: a timer on controllers, copies on other nodes, and a warning when they are old."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.operation import Work
from fournines.blueprint.ports import Port
from fournines.blueprint.steps import start_of
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.backup.spec import BackupSpec
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Lifecycle, Restore, Skip, Stop, Upgrade


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    from fournines.layers.backup import copies, schedule

    schedule.check(cluster)
    needs = (SecretNeed(copies.SECRET, SecretKind.PASSWORD),) if copies.holders(cluster) else ()
    return Exchange(secrets=needs)


def _ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    from fournines.layers.backup import copies

    return copies.ports(cluster, requests)


def _contribute(site: Site) -> Contribution:
    from fournines.layers.backup import rehearsals, schedule

    return schedule.contribute(site).plus(rehearsals.contribution(site.controllers))


def _leftovers(cluster: Cluster) -> Work:
    from fournines.layers.backup import schedule

    return schedule.leftovers(cluster)


def _lifecycle() -> Lifecycle:
    from fournines.layers.backup import schedule

    return Lifecycle(
        drain=Skip("it has no role"),
        resume=Skip("it has no role"),
        depart=Skip("the members do not know each other"),
        stop=Stop(),
        # An archive of half-restored data would become the newest copy.
        restore=Restore(held_back=lambda cluster: (start_of("backup", schedule.TIMER),),
                        last=(schedule.FIRST,)),
        upgrade=Upgrade(),
        availability=Skip("no service depends on it"))


LAYER = Layer("backup", BackupSpec, after=("database", "messaging", "images", "ceph", "ovn", "api"),
              exchange=_exchange, contribute=_contribute, ports=_ports, lifecycle=_lifecycle,
              leftovers=_leftovers)
