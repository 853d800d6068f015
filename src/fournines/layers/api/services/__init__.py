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


def packages_of(release: str, *, cloud: bool = False) -> tuple[str, ...]:
    """The packages of the services that a release supports. With ``cloud``, also of those that need a cloud
    layer."""
    more = ("cinder-scheduler", "cinder-volume", "python3-etcd3gw", "neutron-api", "neutron-rpc-server",
            "neutron-periodic-workers", "neutron-ovn-maintenance-worker", "python3-ovsdbapp", "nova-api",
            "nova-conductor", "nova-scheduler", "nova-consoleproxy") if cloud else ()
    supported = [service for service in SERVICES if release in service.releases]
    return (*more, *(name for service in supported for name in service.packages))
