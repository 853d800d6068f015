"""Scheduled backups: a systemd timer on controllers, and a warning when the last backup is too old."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.backup.spec import BackupSpec
from fournines.layers.layer import Layer, Site
from fournines.layers.lifecycle import Lifecycle, Skip, Stop, Upgrade


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    from fournines.layers.backup import schedule

    schedule.check(cluster)
    return Exchange()


def _contribute(site: Site) -> Contribution:
    from fournines.layers.backup import schedule

    return schedule.contribute(site)


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("it has no role"),
        resume=Skip("it has no role"),
        depart=Skip("the members do not know each other"),
        stop=Stop(),
        restore=Skip("it has no data besides the archives"),
        upgrade=Upgrade(),
        availability=Skip("no service depends on it"))


LAYER = Layer("backup", BackupSpec, after=("database", "messaging", "images", "ceph", "ovn", "api"),
              exchange=_exchange, contribute=_contribute, lifecycle=_lifecycle)
