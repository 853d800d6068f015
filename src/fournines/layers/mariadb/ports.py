"""The ports of MariaDB and Galera."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import CERTIFICATE, Port, Source, replication, with_vip
from fournines.cluster.topology import Cluster
from fournines.layers.mariadb import artifacts
from fournines.layers.mariadb.spec import DatabaseSpec

_SST_PORT = 4444


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Computes have no database access."""
    spec, members = cluster.spec(DatabaseSpec) or DatabaseSpec(), cluster.controllers
    peers, network = (Source.CONTROLLERS,), replication(cluster)
    sql = Port(artifacts.SQL_PORT, "SQL", members, "management", (*peers, Source.BACKEND_CLIENTS),
               "password", "TLS")
    if spec.pattern == "active-passive":
        from fournines.layers.mariadb.active_passive.artifacts import vip_of

        yield replace(sql, at=vip_of(cluster, spec))
        return
    yield from with_vip(cluster, sql)
    yield Port(artifacts.HEALTH_PORT, "Galera health check", members, "management", peers)
    for number, purpose in ((artifacts.GROUP_PORT, "group communication"),
                            (artifacts.IST_PORT, "incremental state transfer"),
                            (_SST_PORT, "state snapshot transfer")):
        yield Port(number, f"Galera {purpose}", members, network, peers, CERTIFICATE, "TLS")
