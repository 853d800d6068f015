"""Take a service that has left the cluster file out of the catalog, and stop it. Its data and user stay."""

from __future__ import annotations

import json
from collections.abc import Sequence

from fournines.blueprint.check import Check
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import OnAny, Predicate
from fournines.blueprint.scripts import run_once
from fournines.blueprint.steps import Gate, On, Step
from fournines.cluster.topology import Cluster
from fournines.layers.common.layer import Site
from fournines.layers.common.retired_units import retire
from fournines.layers.openstack import cloud, health, procedures, settings
from fournines.layers.openstack.services import chosen, keystone
from fournines.layers.openstack.services.keystone import records

UNLIST = "api: take removed services out of the catalog"


def unlisted(entries: tuple[tuple[str, str], ...]) -> Predicate:
    """The catalog has no endpoint for these pairs of service type and region."""
    def problem(found: health.Records, _node: str) -> str:
        left = []
        for kind, region in entries:
            prefixes = tuple(f"{kind} {interface} {region} " for interface in records.INTERFACES)
            if any(endpoint.startswith(prefixes) for endpoint in found.endpoints):
                left.append(kind)
        return f"the catalog has {', '.join(left)}" if left else ""

    return Check(records.FACTS, health.Records, "the catalog has no removed service", problem, fact="removed")


def _entries(cluster: Cluster) -> list[tuple[str, str]]:
    return [(entry.endpoint.type, settings.spec_of(cluster).region) for service in chosen(cluster)
            for entry in service.catalog() if entry.endpoint]


def after_change(site: Site, former: Sequence[Cluster]) -> Work:
    """Pacemaker stops the services of the pattern active-passive when their resources go."""
    former = [cluster for cluster in former if "api" in cluster.layers]
    kinds = {kind for kind, _ in _entries(site.cluster)}
    entries = tuple(dict.fromkeys(each for cluster in former for each in _entries(cluster)
                                  if each[0] not in kinds))
    gone = OnAny(site.controllers, unlisted(entries))
    requests = {node.name: run_once("openstack", "unlist_services.py", stdin=json.dumps(
        {"login": cloud.login(site, node), "entries": entries})) for node in site.cluster.controllers}
    work = Work((Step(UNLIST, On.FIRST, requests, "clients would still find them", unless=gone,
                      only_if=health.healthy(keystone.SERVICE), refusal="Keystone must respond on that node",
                      until=Gate(gone, 60.0), needs=(procedures.RECORD,)),) if entries else ())
    if settings.is_active_passive(site.cluster):
        return work
    kept = {unit for service in chosen(site.cluster) for unit in service.units}
    units = (unit for cluster in former for service in chosen(cluster) for unit in service.units)
    return work.then(retire("api", (unit for unit in units if unit not in kept), site.controllers,
                            (procedures.RECORD,)))
