"""The networks, VIPs and node addresses of a translated deployment.

Inventories leave most of them to Ansible's facts, so some are guessed. Each guess is marked, and the
preflight of ``plan`` compares it with the hosts.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from ipaddress import IPv4Address, IPv4Network
from typing import TypeAlias

from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, INTERNAL, PUBLIC, STORAGE
from fournines.inventory.deployment import Deployment, Host, ipv4
from fournines.inventory.notes import Topic
from fournines.inventory.writer import Outline

Resolver: TypeAlias = Callable[[str], IPv4Address | None]
"""Looks up a host name."""

MISSING = "TODO"
_USUAL_PREFIX, _SHORTEST_PREFIX = 24, 20
_EXAMPLE_NETWORKS = tuple(map(IPv4Network, ("203.0.113.0/24", "198.51.100.0/24", "192.0.2.0/24")))


def add_addresses(outline: Outline, deployment: Deployment, resolve: Resolver) -> None:
    """Add ``networks`` and ``vips``, and the addresses of the nodes that the outline already has."""
    def lookup(text: str) -> IPv4Address | None:
        return ipv4(text) or (resolve(text) if text else None)

    vips = {name: vip.address or lookup(vip.fqdn) for name, vip in deployment.vips.items()}
    known = [lookup(host.address or host.login) for host in deployment.hosts]
    controllers = [address for host, address in zip(deployment.hosts, known, strict=True)
                   if address and CONTROLLER in host.roles]
    management = deployment.networks.get("management") or _around((vips[INTERNAL], *controllers))
    _network(outline, deployment, "management", management, "services and their clients")
    inside = [address if address and management and address in management else None for address in known]
    addresses = _with_routed(outline, deployment.hosts, known, inside)
    for index, (host, address) in enumerate(zip(deployment.hosts, addresses, strict=True)):
        outline.put(("nodes", index, "management"), str(address or MISSING),
                    "" if ipv4(host.address or host.login) else "from DNS",
                    todo="" if address else "write its address in the management network")
        if host.login != str(address):
            outline.put(("nodes", index, "reach", "host"), host.login)
    if PUBLIC in vips and vips[PUBLIC] in (None, vips[INTERNAL]):
        del vips[PUBLIC]
        deployment.note(Topic.FEATURES, "", f"the public endpoint {deployment.vips[PUBLIC].fqdn} has no "
                        "address of its own", "add a VIP named public, with address and fqdn")
    for name, address in vips.items():
        outline.put(("vips", name, "address"), str(address or MISSING),
                    todo="" if address else "write an unused address in the management network")
        if fqdn := deployment.vips[name].fqdn:
            outline.put(("vips", name, "fqdn"), fqdn.lower(), optional=True)
    guesser = _Guesser(outline, deployment.hosts, inside, management, set(filter(None, vips.values())))
    if (public := vips.get(PUBLIC)) and not (management and public in management):
        network = deployment.networks.get(PUBLIC) or IPv4Network((public, _USUAL_PREFIX), strict=False)
        _network(outline, deployment, PUBLIC, network, "users reach the APIs here")
        guesser.add(PUBLIC, network, CONTROLLER)
    elif public and (interface := {host.interfaces.get(PUBLIC) for host in deployment.hosts}
                     - {None, "", *(host.interfaces.get("management") for host in deployment.hosts)}):
        deployment.note(Topic.FEATURES, "", f"interface {min(map(str, interface))} of the public VIP",
                        "its address is in network management")
    storage = deployment.networks.get("storage")
    if storage and not (management and storage.overlaps(management)):
        _network(outline, deployment, "storage", storage, "Ceph and its clients")
        outline.put(("layers", "ceph", "public_network"), "storage")
        guesser.add("storage", storage, CONTROLLER, COMPUTE, STORAGE)
    if "ovn" in outline.settings["layers"]:
        _tenant_networks(outline, deployment, guesser)


def _with_routed(outline: Outline, hosts: list[Host], known: list[IPv4Address | None],
                 inside: list[IPv4Address | None]) -> list[IPv4Address | None]:
    """Accept the addresses of other subnets, unless a controller has one: then they are only for logins."""
    if not all(address for host, address in zip(hosts, inside, strict=True) if CONTROLLER in host.roles):
        return inside
    routed = sorted({IPv4Network((address, _USUAL_PREFIX), strict=False)
                     for address in known if address and address not in inside})
    if routed:
        outline.put(("networks", "management", "routed"), list(map(str, routed)),
                    todo="check that these subnets are routed to the controllers, and their prefix lengths")
    return known


def _network(outline: Outline, deployment: Deployment, name: str, network: IPv4Network | None,
             purpose: str) -> None:
    outline.put(("networks", name), {}, purpose)
    outline.put(("networks", name, "cidr"), str(network or MISSING),
                todo="" if name in deployment.networks else f"check the prefix length of network {name}")


def _around(known: Iterable[IPv4Address | None]) -> IPv4Network | None:
    """The smallest usual network with all the addresses, or else the usual one with the first."""
    addresses = [address for address in known if address]
    candidates = [IPv4Network((addresses[0], length), strict=False)
                  for length in range(_USUAL_PREFIX, _SHORTEST_PREFIX - 1, -1) if addresses]
    fitting = [network for network in candidates if all(address in network for address in addresses)]
    return next(iter(fitting or candidates), None)


def _tenant_networks(outline: Outline, deployment: Deployment, guesser: _Guesser) -> None:
    if tunnel := deployment.networks.get("tunnel"):
        _network(outline, deployment, "tunnel", tunnel, "tenant traffic between nodes")
        outline.put(("layers", "ovn", "tunnel_network"), "tunnel")
        guesser.add("tunnel", tunnel, COMPUTE, GATEWAY)
    taken = [IPv4Network(network["cidr"]) for network in outline.settings["networks"].values()
             if network["cidr"] != MISSING]
    given = deployment.networks.get("external")
    external = given if given and given.num_addresses >= 4 else next(
        (each for each in _EXAMPLE_NETWORKS if not any(map(each.overlaps, taken))), _EXAMPLE_NETWORKS[0])
    first, last = (100, 200) if external.num_addresses >= 256 else (external.num_addresses // 2, -2)
    outline.put(("networks", "external"), {}, "floating IPs and routers")
    outline.put(("networks", "external", "cidr"), str(external),
                todo="" if external == given
                else "an example; write the subnet of your external Neutron network")
    outline.put(("networks", "external", "gateway"), str(deployment.gateway or external[1]),
                todo="" if deployment.gateway else "an example; write its router")
    outline.put(("layers", "ovn", "floating_range"),
                deployment.floating_range or f"{external[first]}-{external[last]}",
                todo="" if deployment.floating_range else
                "an example; write the allocation pool of the external network")
    guesser.taken |= {deployment.gateway or external[1],
                      *map(IPv4Address, range(int(external[first]), int(external[last]) + 1))}
    roles = deployment.external_roles
    if not all(host.interfaces.get("external") for host in deployment.hosts if roles & {*host.roles}):
        guesser.add("external", external, *roles)


class _Guesser:
    """Gives nodes the same host number in another network as in management, as most sites do."""

    def __init__(self, outline: Outline, hosts: list[Host], addresses: list[IPv4Address | None],
                 management: IPv4Network | None, taken: set[IPv4Address]) -> None:
        self._outline, self._hosts = outline, hosts
        self.taken = taken | {address for host in hosts for address in host.addresses.values()}
        self._numbers = [int(address) - int(management[0]) if address and management else 0
                         for address in addresses]

    def add(self, name: str, network: IPv4Network, *roles: str) -> None:
        """Give an address to each node with one of the roles."""
        free = (address for address in network.hosts() if address not in self.taken and address != network[1])
        for index, (host, number) in enumerate(zip(self._hosts, self._numbers, strict=True)):
            if {*roles} & {*host.roles} and name in host.addresses:
                self._outline.put(("nodes", index, name), str(host.addresses[name]))
            elif {*roles} & {*host.roles}:
                same = network[number] if 0 < number < network.num_addresses - 1 else None
                address = same if same and same not in self.taken else next(free, None)
                self.taken |= {address} if address else set()
                self._outline.put(("nodes", index, name), str(address or MISSING),
                                  todo=f"a guess; write the node's address in network {name}")
