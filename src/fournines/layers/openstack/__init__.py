"""The OpenStack APIs: on every controller behind the load balancer, or on one controller under Pacemaker.

Each service is one file in ``services``. The other modules are common to all services.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from fournines.blueprint.contribution import Contribution, Exchange, Listener
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.scripts import script
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster, Node
from fournines.layers.common.backends import METADATA_PORT
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Lifecycle
from fournines.layers.common.resource_agents import shipped
from fournines.layers.openstack import (
    active_passive,
    agent_check,
    cloud,
    daemon_outages,
    health,
    housekeeping,
    ports,
    procedures,
    rules,
    scratch,
    settings,
    units,
)
from fournines.layers.openstack.service import ApiService
from fournines.layers.openstack.services import chosen, glance
from fournines.layers.openstack.services.glance import upload_room
from fournines.layers.openstack.services.keystone import account, credential_keys, openid, records, stray_keys
from fournines.layers.openstack.services.nova import compute_user
from fournines.layers.openstack.spec import ApiSpec


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """Listeners and accounts for each service. Raises ClusterFileError if the file lacks what they need."""
    rules.check(cluster)
    services = chosen(cluster)
    members = tuple(node.name for node in cluster.controllers)
    asked = Exchange(
        sql_accounts=tuple(database.account for service in services for database in service.databases),
        broker_accounts=tuple(service.broker_account for service in services if service.uses_broker),
        secrets=(*(need for service in services for need in service.needs), *records.SECRETS,
                 *settings.token_cache_secrets(cluster)),
        rbd_clients=tuple(replace(client, nodes=members) for service in services
                          for client in (service.rbd, *service.further_rbd) if client))
    if settings.is_active_passive(cluster):
        return replace(asked, service_resources=active_passive.resources(cluster, timers),
                       before_service_resources=(active_passive.DISABLE, *procedures.before_start(cluster)))
    return replace(asked, listeners=tuple(listener for service in services if service.port
                                          for listener in _listeners(cluster, service, members)))


def _listeners(cluster: Cluster, service: ApiService, members: tuple[str, ...]) -> Iterator[Listener]:
    vip, ldap_domains = cluster.service_vip.name, tuple(settings.spec_of(cluster).ldap_domains)
    yield Listener(service.name, vip, service.port, "api", members, check_path=service.check_path,
                   unit=service.unit, repeatable_post=service.repeatable_post, agent_port=agent_check.PORT,
                   at_once=service.wsgi.at_once(cluster) if service.wsgi else 0, public=True,
                   website=service.website, takes_uploads=service.port == glance.PORT,
                   ldap_domains=ldap_domains if service.port == settings.IDENTITY_PORT else ())
    for each in service.frontends:
        yield Listener(each.name, vip, each.port, "api", members, check_path=each.check_path, unit=each.unit,
                       at_once=each.wsgi.at_once(cluster) if each.wsgi else 0, public=each.public,
                       client_header="X-Instance-ID" if each.port == METADATA_PORT else "",
                       calls_outside=each.port == openid.PORT)


def _contribute(site: Site) -> Contribution:
    services = chosen(site.cluster)
    packages = tuple(dict.fromkeys((*(name for service in services for name in service.packages),
                                    *site.release.packages["api"], *site.distribution.packages.wsgi_server)))
    if scratch.is_on_disk(site.cluster):
        packages += site.distribution.packages.ext4
    directories = tuple(item for service in services for item in service.directories)
    is_active_passive = settings.is_active_passive(site.cluster)
    agents = shipped(service.agent for service in services) if is_active_passive else ()
    keys = tuple(item for service in services for item in service.keys(site))
    files = {node.name: (script("openstack", records.SCRIPT), *cloud.files(site), *keys, *agents,
                         *_files(site, node, services)) for node in site.cluster.controllers}
    return Contribution(
        packages=dict.fromkeys(site.controllers, packages),
        directories=dict.fromkeys(site.controllers, directories),
        files=files,
        services=procedures.services(site),
        steps=(stray_keys.step(site), *procedures.steps(site), *cloud.steps(site)),
        probes=(*health.probes(site), *cloud.probes(site), stray_keys.probe(site),
                credential_keys.probe(site), account.probe(site), *upload_room.probes(site)),
        invariants=(*health.invariants(site), *daemon_outages.invariants(site), *cloud.invariants(site),
                    stray_keys.invariant(site), account.invariant(site), *upload_room.invariants(site)),
        checks=(credential_keys.check(site),),
        members=health.members(site))


def _files(site: Site, node: Node, services: Sequence[ApiService]) -> Iterator[NodeFile]:
    yield from scratch.files(site.cluster)
    yield from compute_user.files(site.cluster)
    yield from glance.policy_files(site.cluster)
    if not settings.is_active_passive(site.cluster):
        yield from agent_check.files(site, node)
        yield script("openstack", units.GENTLE_START)
    for service in services:
        yield from service.running_files(site, node)
        yield from service.manage_files(site)
    for service in services:
        if service.client_certificate and site.cluster.tls.backends:
            yield from settings.client_identity(service.name).files(site, node)


def _after_change(site: Site, former: Sequence[Cluster]) -> Work:
    from fournines.layers.openstack.lifecycle import removal

    return removal.after_change(site, former)


def _lifecycle() -> Lifecycle:
    from fournines.layers.openstack.lifecycle import LIFECYCLE

    return LIFECYCLE


LAYER = Layer("api", ApiSpec, after=("database", "messaging", "cache", "images", "ceph", "etcd", "ovn",
                                     "swift", "loadbalancer"),
              exchange=_exchange, contribute=lambda site: housekeeping.added(site, _contribute(site)),
              ports=ports.ports, lifecycle=_lifecycle, uses_vip=True, after_change=_after_change)
