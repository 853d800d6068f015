"""The cluster as frozen values. ``file.py`` creates them, and everything else reads them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from ipaddress import IPv4Address, IPv4Network
from typing import Any, TypeVar

from fournines.cluster.defaults import Choices
from fournines.cluster.specs import Specs
from fournines.cluster.tls.settings import Stage as Stage  # re-exported for the layers
from fournines.cluster.tls.settings import Tls
from fournines.distros import Platform, platform_of
from fournines.distros.environment import Wheel

LayerSpec = TypeVar("LayerSpec")

CONTROLLER, COMPUTE, STORAGE, GATEWAY = ROLES = ("controller", "compute", "storage", "gateway")
INTERNAL, PUBLIC = "internal", "public"   # the VIP names that have a meaning
FIRST, SECOND = SITES = ("first", "second")
STANDBY_LAYERS = ("firewall", "host", "ceph")
OTHER_SITE = {FIRST: SECOND, SECOND: FIRST}
MOST_RAFT_MEMBERS = 5
CEPH_REPLICAS = 3


@dataclass(frozen=True, slots=True)
class Network:
    """A layer-2 segment that connects the nodes."""

    name: str
    cidr: IPv4Network
    switch: str = ""
    """Its failure domain, or empty."""
    gateway: IPv4Address | None = None
    """A router that every node in it reaches."""
    interface: str = ""
    """The name of its interface on the nodes, or empty."""
    routed: tuple[IPv4Network, ...] = ()
    """Its further subnets, behind routers. They have no controller and no VIP."""

    @property
    def subnets(self) -> tuple[IPv4Network, ...]:
        """Every subnet in which a node may have its address."""
        return (self.cidr, *self.routed)

    def subnet_of(self, address: IPv4Address) -> IPv4Network:
        """The subnet of a node's address."""
        return next((subnet for subnet in self.routed if address in subnet), self.cidr)


@dataclass(frozen=True, slots=True)
class Vip:
    """A virtual IP address, which moves between controllers."""

    name: str
    address: IPv4Address
    network: str
    """The name of the network that contains it."""
    fqdn: str = ""
    """Its DNS name, or empty."""

    @property
    def host(self) -> str:
        """What URLs use for it: the DNS name if it has one, else the address."""
        return self.fqdn or str(self.address)


@dataclass(frozen=True, slots=True)
class Reach:
    """How Fournines logs in to a real node. Empty values come from the OpenSSH configuration."""

    host: str = ""
    user: str = ""
    port: int = 0


@dataclass(frozen=True, slots=True)
class OptionValue:
    """The value of a service's option."""

    items: tuple[str, ...] = ()
    """One text, or the items of a list."""
    secret: str = ""
    """Instead of items: the name of the value in the secret store."""
    unchecked: bool = False
    """The option belongs to a plugin, so it is in no option list."""


@dataclass(frozen=True, slots=True)
class ServiceOption:
    """An oslo.config option that the operator sets, with its names as written."""

    service: str
    section: str
    name: str
    value: OptionValue
    group: str = ""
    """The group from which a node has it."""

    def __str__(self) -> str:
        return f"[{self.section}] {self.name} of {self.service}"


@dataclass(frozen=True, slots=True)
class Node:
    """One machine."""

    name: str
    addresses: Mapping[str, IPv4Address]
    """Its address by network name."""
    domains: Mapping[str, str] = field(default_factory=dict)
    """Its failure domains by kind: ``rack``, ``power``, ``switch`` or the operator's own."""
    arbitrator: bool = False
    reach: Reach = Reach()
    roles: tuple[str, ...] = (CONTROLLER,)
    config: tuple[ServiceOption, ...] = ()
    """Options that replace the cluster's on this node."""
    interfaces: Mapping[str, str] = field(default_factory=dict)
    """Its own interface names, by network or provider network."""
    fqdn: str = ""
    """Its name with the domain, if the file gives one."""
    groups: tuple[str, ...] = ()
    """The groups whose settings it has."""

    @property
    def names(self) -> tuple[str, ...]:
        """Its host names, the canonical one first."""
        return (self.fqdn, self.name) if self.fqdn else (self.name,)

    def has(self, role: str) -> bool:
        """Whether the node has one of ``ROLES``. An arbitrator has none."""
        return role in self.roles and not self.arbitrator

    @property
    def management(self) -> IPv4Address:
        """The address that services and clients use."""
        return self.addresses["management"]

    @property
    def replication(self) -> IPv4Address:
        """The address for traffic between members. Without a replication network, the management one."""
        return self.addresses.get("replication", self.management)


@dataclass(frozen=True, slots=True)
class Recovery:
    """The recovery target: the longest outage after any single failure, with no acknowledged write lost."""

    recover_within_s: float
    lose_acknowledged_writes: str = "never"


@dataclass(frozen=True, slots=True)
class Bmcs:
    """How drills switch the power of real hosts. ``schema.PowerSection`` describes the fields."""

    agent: str
    nodes: Mapping[str, Mapping[str, str | int | bool]]
    parameters: Mapping[str, str | int | bool]
    secrets: Mapping[str, str]
    ca: str = ""


@dataclass(frozen=True, slots=True)
class DrillRules:
    """What drills may do to the cluster's real hosts, see ``drills/model/drill.py``."""

    allow: tuple[str, ...] = ()
    power: Bmcs | None = None


@dataclass(frozen=True, slots=True)
class Wheels:
    """For a release that is installed from a lock."""

    index: str = ""
    """The URL of the package index. Empty for the one that pip is configured for."""
    pins: tuple[Wheel, ...] = ()


@dataclass(frozen=True, slots=True)
class Sites:
    """The two sites of a cloud, as one of them sees them."""

    own: str
    primary: str
    max_lag_s: float
    clusters: Mapping[str, Cluster] = field(repr=False)
    """Each site as it runs while it is the primary, without ``sites``."""

    @property
    def other(self) -> str:
        """The name of the other site."""
        return OTHER_SITE[self.own]

    def cluster_of(self, name: str) -> Cluster:
        """A site in its present role. The standby has only the layers that keep its Ceph running."""
        cluster = replace(self.clusters[name], sites=replace(self, own=name))
        if name == self.primary:
            return cluster
        return replace(cluster, layers={layer: settings for layer, settings in cluster.layers.items()
                                        if layer in STANDBY_LAYERS})


@dataclass(frozen=True)   # no slots: cached_property needs a __dict__
class Cluster:
    """A validated cluster file."""

    name: str
    release: str
    distro: str
    recovery: Recovery
    networks: Mapping[str, Network]
    vips: Mapping[str, Vip]
    nodes: tuple[Node, ...]
    layers: Mapping[str, object]
    """Each layer's settings object (``layers/*/spec.py``) by name."""
    overrides: Mapping[str, str] = field(default_factory=dict)
    """The operator's value for a timer, as written, by timer name."""
    drills: DrillRules = DrillRules()
    accepted: Mapping[str, str] = field(default_factory=dict)
    """The reason for accepting an audit rule's findings, by rule id."""
    availability: Mapping[str, float] = field(default_factory=dict)
    """The operator's failure and repair times in seconds, by setting, such as ``node.mttf``."""
    tls: Tls = field(default_factory=Tls)
    config: tuple[ServiceOption, ...] = ()
    """The operator's options for the services on every node."""
    policies: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """The operator's oslo.policy rules, by service and rule name."""
    wheels: Wheels = Wheels()
    groups: tuple[str, ...] = ()
    """The names of the groups of nodes."""
    aggregates: tuple[str, ...] = ()
    """Those that are host aggregates."""
    accepted_risks: tuple[str, ...] = ()
    choices: Choices = field(default=Choices(), compare=False)
    """What the file turns off, and what it leaves to the defaults."""
    sites: Sites | None = None
    """None unless the file has a second site."""

    @property
    def is_standby(self) -> bool:
        """Whether this site only keeps a copy of the other."""
        return self.sites is not None and self.sites.own != self.sites.primary

    @property
    def is_second_site(self) -> bool:
        """Whatever its role."""
        return self.sites is not None and self.sites.own == SECOND

    @property
    def site_name(self) -> str:
        """A name that differs between the sites of one cloud."""
        return f"{self.name}-{SECOND}" if self.is_second_site else self.name

    @cached_property
    def platform(self) -> Platform:
        """The distribution and the release that ``distro`` and ``release`` name, with the pins."""
        found, pins = platform_of(self.release, self.distro), self.wheels.pins
        pinned = found.release.pinned
        return Platform(found.distribution, pinned(pins)) if pins and pinned else found

    @cached_property
    def specs(self) -> Specs:
        """The layers' settings with their types. A recorded cluster has only a few: see ``Specs``."""
        return Specs(self.layers)

    @property
    def has_own_ceph(self) -> bool:
        """Whether Fournines deploys Ceph's monitors and OSDs."""
        return "ceph" in self.layers and not self.specs.ceph.external

    def node(self, name: str) -> Node:
        """The node with that name. Raises KeyError if there is none."""
        return self._by_name[name]

    @cached_property
    def _by_name(self) -> Mapping[str, Node]:
        return {node.name: node for node in self.nodes}

    @cached_property
    def controllers(self) -> tuple[Node, ...]:
        """The nodes that run the control plane, in the order of the file."""
        return self.with_role(CONTROLLER)

    @cached_property
    def computes(self) -> tuple[Node, ...]:
        """The nodes that run instances, in the order of the file."""
        return self.with_role(COMPUTE)

    @property
    def compute_count(self) -> int:
        """How many computes the control plane serves, with the simulated ones."""
        return len(self.computes) + self.specs.compute.simulated

    def with_role(self, *roles: str) -> tuple[Node, ...]:
        """The nodes that have any of these roles, in the order of the file."""
        return tuple(node for node in self.nodes if any(map(node.has, roles)))

    def computes_in(self, group: str) -> tuple[str, ...]:
        """The names of a group's computes."""
        return tuple(node.name for node in self.with_role(COMPUTE) if group in node.groups)

    @cached_property
    def voters(self) -> tuple[Node, ...]:
        """Controllers and arbitrators: the nodes that the control plane's quorum depends on."""
        return tuple(node for node in self.nodes if node.arbitrator or node.has(CONTROLLER))

    @cached_property
    def arbitrators(self) -> tuple[Node, ...]:
        """The nodes that run no service and only vote."""
        return tuple(node for node in self.nodes if node.arbitrator)

    @cached_property
    def remote_nodes(self) -> tuple[Node, ...]:
        """The computes that Pacemaker watches and fences as remote nodes, for instance recovery."""
        recovers = self.specs.instances.recover
        return tuple(node for node in self.with_role(COMPUTE) if recovers and not node.has(CONTROLLER))

    @property
    def fenced_nodes(self) -> tuple[Node, ...]:
        """The nodes that need a fencing device in a cluster with Pacemaker."""
        return (*self.controllers, *self.remote_nodes)

    @property
    def arbitrated(self) -> bool:
        """Whether Corosync has an arbitrator, either a node of the file or an external one."""
        if self.layers.get("membership") is None:
            return False
        return bool(self.arbitrators or self.specs.membership.arbitrator)

    @property
    def gateway(self) -> IPv4Address | None:
        """The router of the management network, if the file names one."""
        clients = self.networks.get("management")
        return clients.gateway if clients is not None else None

    @property
    def knows_who_is_cut_off(self) -> bool:
        """Whether members can tell which of them lost its management link. That takes a third party: another
        member, the arbitrator or the gateway."""
        return len(self.controllers) + self.arbitrated + (self.gateway is not None) > 2

    def spec(self, kind: type[LayerSpec]) -> LayerSpec | None:
        """The settings of the layer whose spec class is ``kind``, or None if it is not deployed."""
        for settings in self.layers.values():
            if isinstance(settings, kind):
                return settings
        return None

    def pattern(self, layer: str) -> str:
        """``active-active`` or ``active-passive``. Empty if the layer has no pattern or is not deployed."""
        return self.specs.pattern(layer)

    def interface(self, node: Node, network: str) -> str:
        """The name of a node's interface in a network, or empty if the file does not say."""
        return node.interfaces.get(network, self.networks[network].interface)

    def switch_ports(self, node: Node) -> dict[str, str]:
        """The interfaces that Open vSwitch takes over on a node, by network or provider network. The name is
        empty if the file does not say."""
        ovn: Any = self.layers.get("ovn")   # a layer's spec, which this package cannot import
        if ovn is None or not (node.has(GATEWAY) or node.has(COMPUTE)):
            return {}
        networks = (name for name in ovn.bridged_on(node.name)
                    if any(map(node.has, ovn.external_roles)) or name != ovn.external_network)
        return {**{name: self.interface(node, name) for name in networks},
                **{name: node.interfaces.get(name, provider.interface)
                   for name, provider in ovn.provider_networks.items() if any(map(node.has, provider.roles))}}

    def client_address(self, network: Network) -> IPv4Address | None:
        """The address of a lab's clients and BMCs in a network: the highest one that is not in use."""
        taken = {address for node in self.nodes for address in node.addresses.values()}
        taken |= {network.gateway} if network.gateway is not None else set()
        taken |= {vip.address for vip in self.vips.values()}
        first, last = int(network.cidr.network_address) + 1, int(network.cidr.broadcast_address) - 1
        return next((IPv4Address(number) for number in range(last, first - 1, -1)
                     if IPv4Address(number) not in taken), None)

    @property
    def service_vip(self) -> Vip:
        """The VIP that services use: the one named ``internal``, else the first.

        ``rules.usage`` reports a file in which that would be ``public`` although there is another VIP."""
        return self.vips.get(INTERNAL) or next(iter(self.vips.values()))

    @property
    def public_vip(self) -> Vip | None:
        """The VIP that serves only the public endpoints, through the load balancer.

        None if there is no VIP named ``public``, if that is the service VIP, if an active-passive layer has
        it as its own, or if the APIs are not behind a load balancer."""
        vip = self.vips.get(PUBLIC)
        if vip is None or vip is self.service_vip or "loadbalancer" not in self.layers:
            return None
        passive = [layer for layer in self.layers if self.pattern(layer) == "active-passive"]
        taken = any(self.specs.vip(layer) == PUBLIC for layer in passive)
        return None if taken or "api" in passive else vip

    @property
    def tenant_vip(self) -> Vip:
        """The VIP that tenants use."""
        return self.public_vip or self.service_vip
