"""The APIs in the dependency model. What each needs follows from its description."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.topology import Cluster
from fournines.layers.common.availability import ModelService, Tier, Way, controllers
from fournines.layers.common.lifecycle import Below
from fournines.layers.openstack import settings
from fournines.layers.openstack.services import descriptions


def services(cluster: Cluster, below: Below) -> list[ModelService]:
    """Clients reach a layer through the last of its back ends, which needs the others."""
    shared = [each.name for found in below.values() for each in found if each.tier is Tier.SHARED]
    backends = {layer: each.name for layer, found in below.items() for each in found
                if each.tier is Tier.BACKEND}
    way, voters, networks = ((Way.ONE, tuple(node.name for node in cluster.voters), tuple(cluster.networks))
                             if settings.is_active_passive(cluster) else (Way.ANY, (), ("management",)))
    found = []
    for name in map(str, settings.spec_of(cluster).services):
        own = dict.fromkeys(backends[layer] for layer in _layers(name) if layer in backends)
        found.append(ModelService(name, way, controllers(cluster), voters, networks, (*shared, *own),
                                  tier=Tier.API))
    return found


def _layers(name: str) -> Iterator[str]:
    """Those that an API uses, and those of the APIs that it calls."""
    for service in descriptions(name):
        yield from (*service.uses_layers, *service.needs_layers)
        for other in service.needs_services:
            yield from _layers(other)
