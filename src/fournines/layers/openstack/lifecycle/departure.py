"""Delete the services, agents and resource providers of removed nodes. A reinstalled node keeps them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import All, Answers, Fact, OnAny
from fournines.blueprint.requests import JsonValue
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import COMPUTE
from fournines.layers.common.departure import Departure
from fournines.layers.common.layer import Site
from fournines.layers.openstack import cloud, health, host_records
from fournines.layers.openstack.service import ApiService, Registry
from fournines.layers.openstack.services import chosen, keystone
from fournines.layers.openstack.services.cinder.work import VOLUME_UNIT
from fournines.layers.openstack.tenant_work import facts, pauses, watchdog
from fournines.layers.openstack.tenant_work.description import sql_list

_ENABLED = Registry("api.enabled computes", "/v2.1/os-services?binary=nova-compute", "services",
                    ("host", "status"))
_MOVE = ("put the node back into the cluster file and run fournines node drain, or if it is dead, "
         "fournines node evacuate; or delete them")
# A volume refers to the cinder-volume that created it, whose deleted record Cinder's purge could not remove.
_ADOPT_VOLUMES = (
    "UPDATE cinder.volumes v JOIN cinder.services former ON former.uuid = v.service_uuid"
    " JOIN cinder.services peer ON peer.cluster_name = former.cluster_name"
    " AND peer.`binary` = former.`binary`"
    " SET v.service_uuid = peer.uuid WHERE SUBSTRING_INDEX(former.host, '@', 1) = '{host}'"
    " AND peer.deleted = 0 AND SUBSTRING_INDEX(peer.host, '@', 1) IN {staying}")
_ADOPT_S = 600.0


def parse_hosts(names: tuple[str, ...], reply: JsonValue) -> tuple[str, ...]:
    """Those of ``names`` that are the host in a row. Further fields must say ``enabled``."""
    hosts = {str(host).partition("@")[0].partition(".")[0] for host, *status in cloud.rows(reply)
             if status in ([], ["enabled"])}
    return tuple(name for name in names if name in hosts)


def _parse_ids(reply: JsonValue) -> tuple[str, ...]:
    return tuple(row[0] for row in cloud.rows(reply))


def prepare(site: Site, departure: Departure) -> Work:
    """Refuse a compute that has instances. Check again once the scheduler can add none."""
    computes = departure.split(departure.before.with_role(COMPUTE)).names
    controllers = departure.split(departure.before.controllers)
    if departure.returns or not computes or "nova" not in _services(site):
        return Work()
    servers = [Registry(f"api.instances on {name}", f"/v2.1/servers?all_tenants=1&host={name}", "servers",
                        ("id",)) for name in computes]
    empty = OnAny(controllers.staying, All(tuple(Fact(each.probe, desired=()) for each in servers)))
    disable = controllers.step(
        f"api: disable {name_list(computes)} in Nova", "the scheduler must place no more instances there",
        partial(host_records.requests, site, "disable", hosts=computes),
        done=Fact(_ENABLED.probe, desired=()), healthy=health.healthy(keystone.SERVICE))
    again = Step(f"api: check again for instances on {name_list(computes)}", On.FIRST,
                 dict.fromkeys(controllers.staying, ()), "one may just have been scheduled", only_if=empty,
                 refusal=_MOVE, needs=(disable.name,))
    probe = partial(_probe, site, controllers.staying, "nova")
    return Work((disable, again),
                (probe(_ENABLED, partial(parse_hosts, computes)),
                 *(probe(each, _parse_ids) for each in servers)),
                (Invariant(f"no instance is on {name_list(computes)}", empty, _MOVE),))


def finish_jobs(site: Site, departure: Departure) -> Work:
    """The removed controllers that still run finish their jobs."""
    controllers, work = departure.split(departure.before.controllers), Work()
    for name in controllers.names:
        if name in departure.running:
            work = work.then(pauses.drain(site, name, controllers.staying))
    return work


def forget(site: Site, departure: Departure) -> Work:
    """It must run after the nodes' daemons have stopped, or they would register again. Their work is settled
    first, because Cinder finds it through their records."""
    return _settle(site, departure).then(_delete_records(site, departure))


def _settle(site: Site, departure: Departure) -> Work:
    controllers = departure.split(departure.before.controllers)
    if not controllers.names or not watchdog.is_installed(site.cluster):
        return Work()
    requests = [watchdog.settle_request(controllers.names)]
    if not departure.returns and watchdog.runs_unit(site.cluster, VOLUME_UNIT):
        staying = sql_list(controllers.staying)
        adopt = ";\n".join(_ADOPT_VOLUMES.format(host=name, staying=staying) for name in controllers.names)
        requests.append(replace(facts.sql(adopt), timeout_s=_ADOPT_S))
    return Work((Step(
        f"api: settle the work of {name_list(controllers.names)}", On.FIRST,
        dict.fromkeys(controllers.staying, tuple(requests)),
        "what the daemons were working on would stay in a transitional state",
        only_if=Answers(facts.PROBE), refusal="the database does not answer; see fournines status"),))


def _delete_records(site: Site, departure: Departure) -> Work:
    if departure.returns or not any(cloud.registries(site)):
        return Work()
    controllers = departure.split(departure.before.controllers)
    probes = tuple(_probe(site, controllers.staying, service, registry, partial(parse_hosts, departure.names))
                   for service, registry in _lists(site))
    step = controllers.step(
        f"api: delete the records of {name_list(departure.names)}",
        "its services, agents and resource providers would be listed as down",
        partial(host_records.requests, site, "delete", hosts=departure.names),
        done=All(tuple(Fact(probe.name, desired=()) for probe in probes)),
        healthy=health.healthy(keystone.SERVICE))
    return Work((step,), probes)


def _services(site: Site) -> dict[str, ApiService]:
    return {service.name: service for service in chosen(site.cluster) if service.hosts}


def _lists(site: Site) -> Iterator[tuple[str, Registry]]:
    return ((name, service.hosts) for name, service in _services(site).items() if service.hosts)


def _probe(site: Site, nodes: tuple[str, ...], service: str, registry: Registry,
           parse: Callable[[JsonValue], object]) -> Probe:
    api = _services(site)[service]
    return Probe(registry.probe, {name: cloud.list_request(site, site.cluster.node(name), api, registry)
                                  for name in nodes}, parse)
