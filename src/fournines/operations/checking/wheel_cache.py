"""Fill and verify the workstation's caches of wheels and packages for a cluster file. It reaches no node."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from fournines.engine.environment import install, packages, wheels
from fournines.layers.ceph import trees
from fournines.operations.context import Notify, Opened, ignore


@dataclass(frozen=True, slots=True)
class Filled:
    """The cache, once it has every wheel."""

    release: str
    cache: str
    wheels: tuple[str, ...] = ()
    """As requirements with hashes."""
    fetched: int = 0
    """How many of them the cache lacked."""
    packages: int = 0
    """The number of Debian packages for Ceph's daemons. They are in the folder ``packages`` beside it."""


def fetch_wheels(opened: Opened, *, everything: bool = False, on_notice: Notify = ignore) -> Filled:
    """With ``everything``, also the wheels of the services that the cluster does not use."""
    cluster, cache = opened.cluster, str(wheels.cache())
    environment = cluster.platform.release.environment
    ceph = [trees.installation((cluster.specs.host.mirror,))[0]] if cluster.has_own_ceph else []
    asyncio.run(packages.fetch(ceph, on_notice))
    count = sum(len(each.packages) for each in ceph)
    if environment is None:
        return Filled(cluster.release, cache, packages=count)
    if everything:
        needed = environment.wheels(environment.parts)
    else:
        needed = tuple(install.wheels_of(opened.blueprint_with_placeholders().steps))
    missing = [wheel for wheel in needed if wheels.cached(wheel) is None]
    asyncio.run(wheels.fetch([install.sending(environment, needed, cluster.wheels.index)], on_notice))
    return Filled(cluster.release, cache, tuple(map(str, needed)), len(missing), count)
