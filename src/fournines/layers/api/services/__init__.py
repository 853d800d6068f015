"""The supported OpenStack services. ``SERVICES`` is the only registration, in start order."""

from __future__ import annotations

from fournines.cluster.topology import Cluster
from fournines.layers.api import settings
from fournines.layers.api.services import ceilometer, cinder, glance, keystone, neutron, placement
from fournines.layers.api.services.service import ApiService

SERVICES: tuple[ApiService, ...] = (
    keystone.SERVICE, glance.SERVICE, placement.SERVICE, cinder.SERVICE, neutron.SERVICE, ceilometer.SERVICE)


def chosen(cluster: Cluster) -> tuple[ApiService, ...]:
    """The services that the cluster file names."""
    return tuple(service for service in SERVICES if service.name in settings.spec_of(cluster).services)


def packages_of(release: str) -> tuple[str, ...]:
    """The packages of all services that are supported on a release."""
    return tuple(name for service in SERVICES if release in service.releases for name in service.packages)
