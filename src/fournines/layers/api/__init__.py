"""The APIs: on every controller behind the load balancer, or on one of them, run by Pacemaker.

Each OpenStack service is one file in ``services``; everything else here is the same for all of them.
"""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import Contribution, Exchange, Listener
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers import oslo
from fournines.layers.api import active_passive, errands, health, procedures, records, settings
from fournines.layers.api.services import chosen
from fournines.layers.api.spec import ApiSpec
from fournines.layers.layer import Layer, Site
from fournines.layers.resource_agents import shipped
from fournines.layers.shipped_library import script


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """A listener, a database and a broker account for each service.

    Raises ClusterFileError where the cluster has no database for them, or nobody who leads requests to them
    or theirs to one of several members.
    """
    is_active_passive = settings.is_active_passive(cluster)
    balanced = not is_active_passive or any(layer in cluster.layers and not oslo.one_address(cluster, layer)
                                            for layer in ("database", "cache"))
    missing = [name for name, is_needed in (("database", True), ("membership", is_active_passive),
                                            ("loadbalancer", balanced))
               if is_needed and name not in cluster.layers]
    if missing:
        raise ClusterFileError([
            Finding(Severity.ERROR, f"the layer api needs the layer {name}", f"add {name}: {{}} under layers",
                    where="layers.api") for name in missing])
    vip = settings.spec_of(cluster).vip
    if is_active_passive and vip not in ("", *cluster.vips):
        raise ClusterFileError([
            Finding(Severity.ERROR, f'layer api has vip "{vip}", and there is no such VIP',
                    f"write one of: {', '.join(cluster.vips)}", where="layers.api")])
    services = chosen(cluster)
    members = tuple(node.name for node in cluster.controllers)
    asked = Exchange(
        sql_accounts=tuple(database.account for service in services for database in service.databases),
        broker_accounts=tuple(service.broker_account for service in services if service.uses_broker),
        secrets=(*(need for service in services for need in service.needs), *records.SECRETS))
    if is_active_passive:
        return replace(asked, service_resources=active_passive.resources(cluster, timers),
                       before_service_resources=(active_passive.DISABLE, *procedures.before_start(cluster)))
    return replace(asked, listeners=tuple(
        Listener(service.name, cluster.service_vip.name, service.port, "api", members,
                 check_path=service.check_path, unit=service.unit,
                 repeatable_post=service.repeatable_post, errand_port=errands.PORT,
                 at_once=service.wsgi.at_once(cluster) if service.wsgi else 0) for service in services))


def _contribute(site: Site) -> Contribution:
    services = chosen(site.cluster)
    packages = tuple(dict.fromkeys((*(name for service in services for name in service.packages),
                                    *site.distro.layers["api"])))
    directories = tuple(item for service in services for item in service.directories)
    is_active_passive = settings.is_active_passive(site.cluster)
    agents = shipped(service.agent for service in services) if is_active_passive else ()
    keys = tuple(item for service in services for item in service.keys(site))
    return Contribution(
        packages=dict.fromkeys(site.controllers, packages),
        directories=dict.fromkeys(site.controllers, directories),
        files={node.name: (script("api", records.SCRIPT), *keys, *agents,
                           *(() if is_active_passive else errands.files(site, node)),
                           *(item for service in services
                             for item in (*service.files(site, node), *service.manage_files(site))))
               for node in site.cluster.controllers},
        services=procedures.services(site),
        steps=procedures.steps(site),
        probes=health.probes(site),
        invariants=health.invariants(site),
        members=health.members(site))


LAYER = Layer("api", ApiSpec, after=("database", "messaging", "cache", "images", "loadbalancer"),
              exchange=_exchange, contribute=_contribute)
