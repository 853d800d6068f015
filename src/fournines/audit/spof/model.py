"""The dependency model of a cluster: the components that can fail, the nodes, and the services.

Components come from the cluster file: nodes, their failure domains (rack, power and any other), each
network's switch, and each node's link to it. A ``+`` means that either alternative is enough:
``power: pdu-a+pdu-b`` is a node with two feeds. If nodes have different values of the domain ``switch``, the
link between those switches can fail too.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum

from fournines.cluster.topology import COMPUTE, GATEWAY, Cluster
from fournines.layers import backends
from fournines.layers.api.services import descriptions
from fournines.layers.ceph import topology as ceph
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.swift import topology as swift

MOST_FAILURES = 2
HYPERVISORS = "all hypervisors"
VIP = "the address of clients"
"""The service VIP's name in JSON."""
ON_BOARD = frozenset(("fence_redfish", "fence_ipmilan", "fence_ipmilanplus", "fence_idrac", "fence_ilo",
                      "fence_ilo3", "fence_ilo4", "fence_ilo5", "fence_imm"))
OUTLETS = frozenset(("fence_apc", "fence_apc_snmp", "fence_eaton_snmp", "fence_raritan", "fence_wti",
                     "fence_ipdu",
                     "fence_eps", "fence_netio", "fence_tripplite_snmp", "fence_lpar"))


@dataclass(frozen=True, slots=True, order=True)
class Component:
    """Something that can fail: ``kind`` is node, supply, link, connection, switch or the name of a domain."""

    kind: str
    name: str

    def __str__(self) -> str:
        if self.kind in ("node", "supply", "link", "connection"):
            return self.name
        return f"{self.kind} {self.name}"


class Way(StrEnum):
    """How a service is made redundant."""

    ANY = "any"             # any one instance serves
    HELD = "held"           # each partition elects one holder, without a quorum
    MAJORITY = "majority"   # more than half of the voters must be connected
    ONE = "one"             # Pacemaker runs it on exactly one node, and fails it over
    REPLICAS = "replicas"   # Ceph spreads three replicas over failure domains, and needs two


@dataclass(frozen=True, slots=True)
class ModelService:
    """A service whose availability is analysed."""

    name: str
    way: Way
    hosts: tuple[str, ...]
    """The nodes that can run it."""
    voters: tuple[str, ...]
    """The nodes that form its quorum. For Pacemaker resources, Corosync's members."""
    networks: tuple[str, ...]
    """The networks on any of which its members communicate."""
    needs: tuple[str, ...] = ()
    """The services that it depends on."""
    copies: tuple[str, ...] = ()
    """The nodes that hold its data, if it has any."""
    access: tuple[str, ...] = ("management",)
    """The networks that a host needs in order to serve."""
    domains: Mapping[str, str] = field(default_factory=dict)
    """For ``Way.REPLICAS``: the failure domain of each host."""


class Hangs(StrEnum):
    """What a fencing device shares with the node that it fences."""

    ON_BOARD = "the node's own power supply, and its domains"
    OUTLET = "its domains"
    ELSEWHERE = "nothing"


@dataclass(frozen=True, slots=True)
class Fence:
    """A device that can power off ``target``."""

    target: str
    hangs: Hangs


@dataclass(frozen=True, slots=True)
class Plant:
    """The dependency model of one cluster."""

    components: tuple[Component, ...]
    nodes: tuple[str, ...]
    stands_on: Mapping[str, tuple[frozenset[Component], ...]]
    """Each node's dependencies. Each is a set of components of which one is enough."""
    reaches: Mapping[tuple[str, str], tuple[frozenset[Component], ...]]
    """The same for each (node, network)."""
    sides: Mapping[str, str]
    """Each node's switch, if they differ. A failed inter-switch link separates these."""
    services: tuple[ModelService, ...]
    fences: tuple[Fence, ...]
    moves: bool = False
    """Whether Pacemaker moves resources off a node that has lost only its client link."""
    gateway: Component | None = None
    """The router that members ping to find out whose client link failed."""
    voters: frozenset[str] = frozenset()
    """The controllers and arbitrators, which members ping too."""


PHYSICAL = frozenset(("node", "rack", "room", "site", "fire_zone", "fire-zone", "chassis", "host", "storage"))
"""The kinds of components whose failure can destroy data."""


def plant_of(cluster: Cluster) -> Plant:
    """The dependency model of a cluster file."""
    cluster = _with_representative_computes(cluster)
    stands: dict[str, tuple[frozenset[Component], ...]] = {}
    reaches: dict[tuple[str, str], tuple[frozenset[Component], ...]] = {}
    for node in cluster.nodes:
        own = [Component("node", node.name)]
        fenced = "membership" in cluster.layers and node in cluster.voters
        if fenced and len(_choice("power", node.domains.get("power", ""))) < 2:
            own.append(Component("supply", f"the power supply of {node.name}"))
        stands[node.name] = (*(frozenset((component,)) for component in own),
                             *(_choice(kind, value) for kind, value in node.domains.items() if value))
        for network in cluster.networks.values():
            if network.name in node.addresses:
                reaches[node.name, network.name] = (
                    _choice("switch", network.switch or f"of {network.name}"),
                    frozenset((Component("link", f"the link of {node.name} to {network.name}"),)))
    sides = {node.name: node.domains["switch"] for node in cluster.nodes if node.domains.get("switch")}
    if len(set(sides.values())) < 2:
        sides = {}
    named = {component for choices in (*stands.values(), *reaches.values()) for choice in choices
             for component in choice}
    if sides:
        named.add(connection(sides))
    gateway = Component("gateway", str(cluster.gateway)) if cluster.gateway is not None else None
    if gateway is not None:
        named.add(gateway)
    services = tuple(_services(cluster))
    return Plant(tuple(sorted(named)), tuple(node.name for node in cluster.nodes), stands, reaches, sides,
                 services, tuple(_fences(cluster)), cluster.knows_who_is_cut_off, gateway,
                 frozenset(node.name for node in cluster.voters))


def _with_representative_computes(cluster: Cluster) -> Cluster:
    """Leave out the computes that cannot change the result, so that a thousand take no longer than ten.

    Any set of up to ``MOST_FAILURES`` failures that some compute survives is survived by one that is kept.
    """
    computes = [node for node in cluster.nodes if node.roles == (COMPUTE,)]
    needs = {node.name: [frozenset((Component("node", node.name),)),
                         *(_choice(kind, value) for kind, value in node.domains.items() if value)]
             for node in computes}
    kept: set[str] = set()

    def keep_a_survivor(failed: frozenset[Component]) -> None:
        survivor = next((name for name in needs if all(choice - failed for choice in needs[name])), "")
        kept.add(survivor)
        if survivor and len(failed) < MOST_FAILURES:
            for component in frozenset().union(*needs[survivor]) - failed:
                keep_a_survivor(failed | {component})

    keep_a_survivor(frozenset())
    return replace(cluster, nodes=tuple(node for node in cluster.nodes
                                        if node.name in kept or node.name not in needs))


def connection(sides: Mapping[str, str]) -> Component:
    """The link between the nodes' switches."""
    return Component("connection", "the connection between " + " and ".join(sorted(set(sides.values()))))


def _choice(kind: str, value: str) -> frozenset[Component]:
    return frozenset(Component(kind, part.strip()) for part in value.split("+") if part.strip())


def _services(cluster: Cluster) -> list[ModelService]:
    controllers = tuple(node.name for node in cluster.controllers)
    voters = tuple(node.name for node in cluster.voters)
    replication = ("replication" if "replication" in cluster.networks else "management",)
    heartbeats = tuple(cluster.networks)
    found: list[ModelService] = []
    for layer, name in (("database", "the database"), ("messaging", "messaging")):
        if layer not in cluster.layers:
            continue
        if getattr(cluster.layers[layer], "pattern", "active-active") == "active-passive":
            hosts = _storage_hosts(cluster)
            found.append(ModelService(name, Way.ONE, hosts, voters, heartbeats, (), hosts))
        else:
            found.append(ModelService(name, Way.MAJORITY, controllers, controllers, replication, (),
                                      controllers))
    if "images" in cluster.layers:
        found.append(ModelService("images", Way.MAJORITY, controllers[:3], controllers[:3], replication, (),
                             controllers[:3]))
    if "cache" in cluster.layers:
        found.append(ModelService("the cache", Way.ANY, controllers, (), ("management",)))
    if "loadbalancer" in cluster.layers:
        found.append(ModelService(VIP, Way.HELD, controllers, (), ("management",)))
    below = tuple(service.name for service in found if service.name != "images")
    found += _backends(cluster, replication)
    present = {service.name for service in found}
    api = cluster.layers.get("api")
    for each in getattr(api, "services", ()):
        own = dict.fromkeys((*(("images",) if each == "glance" else ()), *_backends_of(each)))
        needs = (*below, *(name for name in own if name in present))
        one = getattr(api, "pattern", "active-active") == "active-passive"
        found.append(ModelService(str(each), Way.ONE if one else Way.ANY, controllers, voters if one else (),
                                  heartbeats if one else ("management",), needs))
    return [*found, *_tenant_services(cluster, present)]


_OF_LAYER = {"ceph": "ceph", "etcd": "etcd", "ovn": "the OVN databases", "swift": "the Swift storage nodes"}


def _backends_of(name: str) -> Iterator[str]:
    """What an API declares that it needs, and what the APIs need that it calls."""
    for service in descriptions(name):
        yield from (_OF_LAYER[layer] for layer in service.needs_layers if layer in _OF_LAYER)
        for other in service.needs_services:
            yield from _backends_of(other)


def _backends(cluster: Cluster, replication: tuple[str, ...]) -> Iterator[ModelService]:
    """etcd, OVN's databases, Swift and a built-in Ceph. An external Ceph is assumed not to fail."""
    raft = tuple(node.name for node in backends.raft_members(cluster))
    if "etcd" in cluster.layers:
        yield ModelService("etcd", Way.MAJORITY, raft, raft, replication, (VIP,))
    if "ovn" in cluster.layers:
        yield ModelService("the OVN databases", Way.MAJORITY, raft, raft, replication, (), raft)
    if "swift" in cluster.layers:
        zones = swift.topology(cluster).zones
        yield ModelService("the Swift storage nodes", Way.REPLICAS, tuple(zones), (), ("management",),
                           domains={name: zone or name for name, zone in zones.items()})
    spec = cluster.spec(CephSpec)
    if spec is not None and spec.external is None:
        store = ceph.topology(cluster, spec, "")
        yield ModelService("the Ceph monitors", Way.MAJORITY, store.monitors, store.monitors, ("management",),
                           (), store.monitors)
        yield ModelService("ceph", Way.REPLICAS, store.storage, (), ("management",), ("the Ceph monitors",),
                           access=("management", *replication),
                           domains={name: store.racks.get(name, name) for name in store.storage})


def _tenant_services(cluster: Cluster, present: set[str]) -> Iterator[ModelService]:
    """What users reach from outside. Running instances and routers need no API and no OVN database."""
    if (public := cluster.public_vip) is not None:
        yield ModelService("the public VIP", Way.HELD, tuple(node.name for node in cluster.controllers), (),
                           (public.network,), access=("management", public.network))
    ovn = cluster.layers.get("ovn")
    tunnel = getattr(ovn, "tunnel_network", "management")
    if ovn is not None:
        yield ModelService("floating IPs", Way.ANY, tuple(node.name for node in cluster.with_role(GATEWAY)),
                           (), (), access=(tunnel, getattr(ovn, "external_network", "external")))
    if "compute" in cluster.layers:
        yield ModelService(HYPERVISORS, Way.ANY, tuple(node.name for node in cluster.with_role(COMPUTE)), (),
                           (), ("ceph",) if "ceph" in present else (), access=("management", tunnel))


def _storage_hosts(cluster: Cluster) -> tuple[str, ...]:
    """The two nodes with DRBD disks: the first two controllers."""
    return tuple(node.name for node in cluster.controllers)[:2]


def _fences(cluster: Cluster) -> list[Fence]:
    devices = getattr(cluster.layers.get("membership"), "fencing", ())
    voters = tuple(node.name for node in cluster.voters)
    if devices == "lab":
        return [Fence(name, Hangs.ELSEWHERE) for name in voters]
    return [Fence(target, _hangs(device.agent)) for device in devices for target in tuple(device.nodes)
            or voters]


def _hangs(agent: str) -> Hangs:
    if agent in ON_BOARD:
        return Hangs.ON_BOARD
    return Hangs.OUTLET if agent in OUTLETS else Hangs.ELSEWHERE
