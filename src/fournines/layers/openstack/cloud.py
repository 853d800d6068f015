"""What a cloud's APIs must hold beyond Keystone's records: registered daemons and the external networks.

``node/cloud_records.py`` reads and creates them on a controller.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from ipaddress import IPv4Address
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import All, Fact, OnAny, OnEvery, Predicate, Test
from fournines.blueprint.requests import NODE_PYTHON, JsonValue, Run
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step, restart_of
from fournines.cluster.topology import Node
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.layers.common.service_registry import Registered, entries
from fournines.layers.openstack import settings
from fournines.layers.openstack.capacity import hypervisors
from fournines.layers.openstack.service import ApiService, Registry
from fournines.layers.openstack.services import chosen, keystone, neutron
from fournines.layers.openstack.services.keystone import records

SCRIPT = "/usr/lib/fournines/cloud_records.py"
SUBNETS = "api.external_subnets"
EXTERNAL_NETWORK = "public"
_SUBNET_FIELDS = ("cidr", "gateway_ip", "allocation_pools", "enable_dhcp")
_SEEN_S = 120.0


def registries(site: Site) -> Iterator[tuple[ApiService, Registry]]:
    """The lists of daemons, each with its service."""
    return ((service, registry) for service in chosen(site.cluster) for registry in service.registries)


def files(site: Site) -> tuple[NodeFile, ...]:
    """The script, for clusters that use it."""
    is_needed = any(registries(site)) or settings.spec_of(site.cluster).images
    return (script("openstack", SCRIPT),) if is_needed else ()


def login(site: Site, node: Node) -> dict[str, JsonValue]:
    """How a script logs in to the node's own Keystone with the role admin."""
    return {"url": f"{keystone.SERVICE.member_url(site, node)}/v3", **records.privileged_login(site)}


def _request(site: Site, node: Node, command: str, arguments: Mapping[str, object],
             timeout_s: float = 60.0) -> Run:
    return Run((*NODE_PYTHON, SCRIPT, command), stdin=json.dumps({"login": login(site, node), **arguments}),
               timeout_s=timeout_s)


def list_request(site: Site, node: Node, service: ApiService, registry: Registry) -> Run:
    """Read a list from the node's own member of the service."""
    desired = {"url": service.member_url(site, node) + registry.path, "key": registry.key,
               "fields": registry.fields, "headers": dict(registry.headers)}
    return _request(site, node, "list", {"lists": {"rows": desired}})


@replies.json_text("not a list from an API")
def rows(listing: Any) -> list[list[Any]]:
    """Parse the reply to ``list_request``."""
    return list(listing["rows"])


def parse_registry(reply: JsonValue) -> frozenset[str]:
    """The same for a list of daemons."""
    return entries(rows(reply))


def _describe(cidr: str, gateway: str | None, pools: list[dict[str, str]], dhcp: bool = False) -> str:
    ranges = " ".join(f"{pool['start']}-{pool['end']}" for pool in pools)
    return f"{cidr} via {gateway or 'no gateway'} with {ranges}{' and DHCP' if dhcp else ''}"


def parse_subnets(reply: JsonValue) -> tuple[str, ...]:
    """A line for each subnet of an external network. One with DHCP also counts as one without."""
    return tuple(dict.fromkeys(line for row in rows(reply)
                               for line in (_describe(*row[:3]), _describe(*row))))


def probes(site: Site) -> Iterator[Probe]:
    """Each controller asks its own members."""
    nodes = site.cluster.controllers
    for service, registry in registries(site):
        yield Probe(registry.probe,
                    {node.name: list_request(site, node, service, registry) for node in nodes},
                    parse_registry, costly=True)
    yield from hypervisors.probes(site.cluster)
    if "ovn" in site.cluster.layers:
        subnets = Registry(SUBNETS, "/v2.0/subnets?router:external=true", "subnets", _SUBNET_FIELDS)
        yield Probe(SUBNETS,
                    {node.name: list_request(site, node, neutron.SERVICE, subnets) for node in nodes},
                    parse_subnets, costly=True)


def _records(name: str, addresses: Any, pool: tuple[IPv4Address, IPv4Address], instances: bool,
             attributes: Mapping[str, object]) -> dict[str, Any]:
    """A network and its subnet for Neutron. ``addresses`` has ``cidr`` and ``gateway``."""
    return {"network": {"name": name, "router:external": True, "shared": instances, **attributes},
            "subnet": {"name": name, "ip_version": 4, "cidr": str(addresses.cidr), "enable_dhcp": instances,
                       "gateway_ip": str(addresses.gateway) if addresses.gateway else None,
                       "allocation_pools": [{"start": str(pool[0]), "end": str(pool[1])}]}}


def _segment(physical_network: str, vlan: int = 0) -> dict[str, object]:
    return {"provider:physical_network": physical_network,
            "provider:network_type": "vlan" if vlan else "flat",
            **({"provider:segmentation_id": vlan} if vlan else {})}


def _external_networks(site: Site) -> Iterator[dict[str, Any]]:
    ovn: Any = site.cluster.layers["ovn"]   # another layer's spec
    yield _records(EXTERNAL_NETWORK, site.cluster.networks[ovn.external_network], ovn.floating_ips,
                   ovn.external_instances, {"is_default": True, **_segment(backends.PHYSICAL_NETWORK)})
    for name, network in ovn.external_networks.items():
        yield _records(name, network, network.floating_ips, network.instances,
                       _segment(network.physical_network, network.vlan))


def _has_external_network(site: Site) -> Predicate:
    subnets = (desired["subnet"] for desired in _external_networks(site))
    return OnAny(site.controllers, All(tuple(
        Fact(SUBNETS, test=Test.HAS, desired=_describe(*(subnet[field] for field in _SUBNET_FIELDS)))
        for subnet in subnets)))


def steps(site: Site) -> Iterator[Step]:
    """The external networks, for clusters with OVN."""
    if "ovn" not in site.cluster.layers:
        return
    requests = {}
    for node in site.cluster.controllers:
        url = f"{neutron.SERVICE.member_url(site, node)}/v2.0"
        requests[node.name] = tuple(_request(site, node, "network", {"url": url, **desired}, 600.0)
                                    for desired in _external_networks(site))
    yield Step("api: create the external network", On.FIRST, requests,
               why="routers and floating IPs take their addresses from it",
               unless=_has_external_network(site),
               until=Gate(_has_external_network(site), _SEEN_S), needs=(restart_of("api", neutron.UNIT),))


def invariants(site: Site) -> Iterator[Invariant]:
    """A daemon is up only if its heartbeats reach the database, which a running unit does not show."""
    for service, registry in registries(site):
        for program in registry.programs:
            yield Invariant(f"{service.title} lists {program} as up on every controller",
                            OnEvery(site.controllers, Registered(site.controllers, registry.probe, program)),
                            f"read journalctl -u {program.partition('@')[0]} on that node")
    if "ovn" in site.cluster.layers:
        yield Invariant("the external network has the floating IP range of the cluster file",
                        _has_external_network(site), "run fournines apply")
