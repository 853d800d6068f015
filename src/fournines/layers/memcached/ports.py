"""The port of memcached."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import LOOPBACK, Port, Source, with_tls, with_vip
from fournines.cluster.topology import Cluster
from fournines.layers.common import backends
from fournines.layers.memcached import artifacts


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Keystone unpickles what it reads from the cache, so a client of it must be trusted as Keystone is."""
    plain = Port(artifacts.PORT, "memcached", cluster.controllers, "management",
                 (Source.CONTROLLERS, Source.BACKEND_CLIENTS))
    yield from with_vip(cluster, *with_tls(cluster, plain, backends.CACHE_TLS_PORT))
    if cluster.tls.backends:
        yield Port(artifacts.PORT, "memcached, and HAProxy's tunnel to it", cluster.controllers, LOOPBACK, ())
