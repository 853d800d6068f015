"""The active-passive pattern: Pacemaker runs all services on the node that has their VIP.

Keystone starts first, because the others authenticate against it, and they then start in parallel. A failed
service is recovered alone. The services run in systemd units, but systemd starts none of them at boot.
"""

from __future__ import annotations

from fournines.blueprint.boot_disabled import BootDisabled, on_one_node
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.resources import (
    LOAD_SERVICES,
    Order,
    Primitive,
    Resources,
    address,
    beside,
    operations,
)
from fournines.blueprint.running_config import RunningConfig
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Step
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import ApiService
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.keystone import SERVICE as KEYSTONE

BOOT = "api.boot"
DISABLE = "api: leave the services to Pacemaker"
_START_S, _STOP_S = 180.0, 60.0   # a node is busy during a takeover; a stop is forced after 36 s


def resource(service: ApiService) -> str:
    """The ID of a service's resource, as in the HA Guide."""
    return f"p_{service.agent}"


def resources(cluster: Cluster, timers: Timers) -> Resources:
    """The VIP and the services colocated with it."""
    vip = address(cluster, timers, settings.api_vip(cluster).name)
    services = tuple(_primitive(service, cluster, timers) for service in chosen(cluster))
    names = tuple(item.id for item in services)
    first = resource(KEYSTONE)
    # During a takeover, a parallel start would slow down Keystone, which all others wait for.
    keystone_first = tuple(Order(f"o_{first}_before_{name}", first, name, kind="Optional")
                           for name in names if name != first)
    return Resources(primitives=(vip, *services), orders=keystone_first) + beside(vip.id, names)


def _primitive(service: ApiService, cluster: Cluster, timers: Timers) -> Primitive:
    url = {"url": f"http://{settings.api_vip(cluster).address}:{service.port}"} if service.port else {}
    return Primitive(
        resource(service), f"ocf:openstack:{service.agent}",
        {"config": service.config, "unit": " ".join(service.units), **url},
        operations(timers, monitor_s=timers.seconds("pacemaker.monitor_interval"), start_s=_START_S,
                   stop_s=_STOP_S))


def _left(site: Site) -> BootDisabled:
    return BootDisabled(BOOT, tuple(name for service in chosen(site.cluster) for name in service.units),
                              site.controllers)


def _effective(site: Site) -> tuple[RunningConfig, ...]:
    return tuple(
        RunningConfig("api", service.name, resource(service), service.units, site.controllers)
        for service in chosen(site.cluster))


def steps(site: Site, record: str) -> tuple[Step, ...]:
    """Disable the services at boot, and restart those that run with outdated files.

    ``record`` is the step that creates the Keystone accounts and catalog entries which the new files refer
    to.
    """
    disable = _left(site).let_go(
        DISABLE, why="systemd would start them on every node at boot, and Pacemaker would find them running "
                     "twice")
    return (disable, *(each.restart("requests are refused until it has restarted",
                                    (LOAD_SERVICES if each.service == KEYSTONE.name else record,))
                       for each in _effective(site)))


def probes(site: Site) -> tuple[Probe, ...]:
    """Whether the units are enabled at boot, and which files the services started with."""
    return (_left(site).asked(), *(
        each.asked({node.name: service.running_files(site, node) for node in site.cluster.controllers})
        for service, each in zip(chosen(site.cluster), _effective(site), strict=True)))


def invariants(site: Site) -> tuple[Invariant, ...]:
    """Each service runs on one node, is started only by Pacemaker, and has its current configuration."""
    each = (item for service, started in zip(chosen(site.cluster), _effective(site), strict=True)
            for item in (
        on_one_node(service.name, resource(service), site.controllers), started.invariant()))
    return (*each, _left(site).invariant("systemd starts no service that Pacemaker runs"))
