"""Rules about networks, node addresses and VIPs."""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network
from itertools import combinations

from fournines.cluster.document import Path, Problem
from fournines.cluster.draft import RESERVED, Draft, DraftNode, called
from fournines.cluster.rules.roles import needs_address
from fournines.cluster.topology import CONTROLLER

MOST_VIPS = 255   # each needs a VRRP router id
MOST_ROUTED = 256


def _networks(draft: Draft) -> Iterator[Problem]:
    if draft.networks and "management" not in draft.networks:
        yield Problem(("networks",), "networks needs management",
                      "write management: {cidr: 192.168.42.0/24}, or rename the one that services use")
    for name in draft.networks:
        if name in RESERVED:
            yield Problem(("networks", name), f"a network cannot be named {name}, which is a setting of "
                                              "nodes",
                          "give it another name", at_key=True)
    for (first, _, one), (second, key, other) in combinations(_subnets(draft), 2):
        if one.overlaps(other):
            yield Problem(("networks", second, *key),
                          f"network {second} ({other}) overlaps {first} ({one})",
                          "write a network that shares no address with it")


def _subnets(draft: Draft) -> Iterator[tuple[str, Path, IPv4Network]]:
    """Each readable subnet, with its network's name and its path in that network."""
    for name, network in draft.networks.items():
        if network is not None:
            yield name, ("cidr",), network
        for index, subnet in enumerate(draft.routed.get(name, ())[:MOST_ROUTED]):
            if subnet is not None:
                yield name, ("routed", index), subnet


def _too_many_subnets(draft: Draft) -> Iterator[Problem]:
    for name, subnets in draft.routed.items():
        if len(subnets) > MOST_ROUTED:
            yield Problem(("networks", name, "routed"), f"network {name} has {len(subnets)} routed subnets, "
                          f"and the limit is {MOST_ROUTED}", "use fewer and larger subnets", at_key=True)


def _routed_subnet(draft: Draft, name: str, address: IPv4Address) -> IPv4Network | None:
    return next((subnet for subnet in draft.routed.get(name, ()) if subnet and address in subnet), None)


def _gateways(draft: Draft) -> Iterator[Problem]:
    owners = {address: f"VIP {name}" for name, address in draft.vips.items() if address is not None}
    owners |= _node_address_owners(draft)
    external = draft.specs.ovn.external_network
    for name, address in draft.gateways.items():
        path = ("networks", name, "gateway")
        network = draft.networks[name]
        if name not in ("management", external) and not draft.is_invalid("ovn"):
            yield Problem(path, f"the gateway of network {name} would not be used",
                          "remove it", at_key=True)
        elif address is not None and address in owners:
            yield Problem(path, f"the gateway of {name} is {address}, which is {owners[address]}",
                          "write the router's own address")
        elif address is not None and network is not None:
            yield from _inside(address, network, path, f"the gateway of {name}")


def _addresses_in_networks(draft: Draft) -> Iterator[Problem]:
    for node in draft.nodes:
        for name, address in node.addresses.items():
            network, routed = draft.networks.get(name), _routed_subnet(draft, name, address)
            path, whose = (*node.path, name), f"{name} of {called(node)}"
            others = draft.routed.get(name, ())
            if network is None or None in others:
                continue
            if routed and (node.has(CONTROLLER) or node.arbitrator):
                yield Problem(path, f"{whose} is in the routed subnet {routed}, but controllers and "
                              "arbitrators must share one subnet", f"write an address of {network}")
            elif others and not routed and address not in network:
                yield Problem(path, f"{whose} is {address}, which is in no subnet of that network",
                              f"correct it, or add its subnet to routed of network {name}")
            else:
                yield from _inside(address, routed or network, path, whose)


def _valid_addresses(draft: Draft, node: DraftNode) -> Iterator[tuple[str, IPv4Address]]:
    """The node's addresses, except those outside their networks, which are reported separately."""
    for name, address in node.addresses.items():
        network = draft.networks.get(name)
        if network is None or address in network or _routed_subnet(draft, name, address):
            yield name, address


def _node_address_owners(draft: Draft) -> dict[IPv4Address, str]:
    """The owner of each node address, in words."""
    return {address: f"{name} of {called(node)}" for node in draft.nodes
            for name, address in _valid_addresses(draft, node)}


def _inside(address: IPv4Address, network: IPv4Network, path: Path, whose: str) -> Iterator[Problem]:
    instead = f"write one from {network[1]} to {network[-2]}"
    if address not in network:
        yield Problem(path, f"{whose} is {address}, which is not in {network}", instead)
    elif address == network.network_address:
        yield Problem(path, f"{whose} is {address}, which is the network itself", instead)
    elif address == network.broadcast_address:
        yield Problem(path, f"{whose} is {address}, which is the broadcast address", instead)


def _every_network(draft: Draft) -> Iterator[Problem]:
    if "management" not in draft.networks:
        return   # a network is probably misnamed, which is reported separately
    for node in draft.nodes:
        for name in draft.networks:
            desired = name not in RESERVED and needs_address(draft, node, name)
            if desired and name not in node.meant:
                network = draft.networks[name]
                example = f", from {network[1]} to {network[-2]}" if network else ""
                yield Problem(node.path, f"{called(node)} has no address in network {name}",
                              f"write {name}: ADDRESS{example}")


def _node_names(draft: Draft) -> Iterator[Problem]:
    seen: set[str] = set()
    for node in draft.nodes:
        if node.name and node.name in seen:
            yield Problem((*node.path, "name"), f"two nodes are named {node.name}", "give each its own name")
        seen.add(node.name)


def _logins(draft: Draft) -> Iterator[Problem]:
    """Two nodes on one host would overwrite each other's files."""
    machines = {(host, node.login[1]): called(node) for node in draft.nodes
                for host in (node.name, *map(str, node.addresses.values()))}
    for node in draft.nodes:
        host = node.login[0]
        if host and (other := machines.setdefault(node.login, called(node))) != called(node):
            yield Problem((*node.path, "reach", "host"),
                          f"{called(node)} and {other} have the same SSH host, {host}",
                          "write the host name or the address of its own machine")


def _unique_addresses(draft: Draft) -> Iterator[Problem]:
    owners: dict[IPv4Address, str] = {}
    for node in draft.nodes:
        for name, address in _valid_addresses(draft, node):
            if address in owners:
                yield Problem((*node.path, name), f"{name} of {called(node)} is {address}, "
                              f"which is {owners[address]}", "write an unused address")
            owners.setdefault(address, f"{name} of {called(node)}")


def _vips(draft: Draft) -> Iterator[Problem]:
    owners = _node_address_owners(draft)
    networks = list(draft.networks.values())
    for name, address in draft.vips.items():
        path = ("vips", name)
        if address is None:
            continue
        if address in owners:
            yield Problem(path, f"VIP {name} is {address}, which is {owners[address]}",
                          "write an address that no node has: a VIP moves between nodes")
        owners.setdefault(address, f"VIP {name}")
        around = [network for network in networks if network and address in network]
        if around:
            yield from _inside(address, around[0], path, f"VIP {name}")
        elif None not in networks and networks:
            yield Problem(path, f"VIP {name} is {address}, which is in none of the networks",
                          f"write an address of {' or '.join(map(str, networks))}")


def _too_many_vips(draft: Draft) -> Iterator[Problem]:
    if "loadbalancer" in draft.layers and len(draft.vips) > MOST_VIPS:
        yield Problem(("vips",), f"there are {len(draft.vips)} VIPs, and VRRP has {MOST_VIPS} router ids",
                      "remove some: most clouds need only internal and public", at_key=True)


def _missing_vips(draft: Draft) -> Iterator[Problem]:
    """The load balancer and every active-passive layer need a VIP."""
    for layer in draft.layers if not draft.vips else ():
        moves = draft.specs.pattern(layer) == "active-passive"
        if moves or layer == "loadbalancer":
            purpose = "be reached at" if moves else "hold"
            yield Problem(("layers", layer), f"layer {layer} has no VIP to {purpose}",
                          "write vips: {internal: ADDRESS}, an address that no node has", at_key=True)


def _shared_vips(draft: Draft) -> Iterator[Problem]:
    """Layers that fail over separately need separate VIPs."""
    usual = "internal" if "internal" in draft.vips else next(iter(draft.vips), "")
    owners = {usual: "loadbalancer"} if "loadbalancer" in draft.layers and usual else {}
    with_vip = draft.specs.with_vip
    for layer in draft.layers:
        settings = with_vip.get(layer)
        if settings is None or settings.pattern != "active-passive":
            continue
        vip = settings.vip or ("api" if layer == "api" and "api" in draft.vips else usual)
        if vip in owners:
            yield Problem(("layers", layer, "vip"), f"layers {owners[vip]} and {layer} both use VIP {vip}, "
                                                    "but may run on different nodes",
                          "add a second address under vips, and name it here: vip: NAME")
        elif vip:
            owners[vip] = layer


RULES = (_networks, _too_many_subnets, _gateways, _every_network, _addresses_in_networks, _node_names,
         _logins, _unique_addresses, _vips, _too_many_vips, _missing_vips, _shared_vips)
