"""Rules about named interfaces and routed subnets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from fournines.cluster.document import Path, Problem
from fournines.cluster.topology import Cluster, Node
from fournines.cluster.wording import proposal


def interface_errors(cluster: Cluster) -> Iterator[Problem]:
    """Names that nothing would use, and interfaces that Open vSwitch cannot take over."""
    for name, network in cluster.networks.items():
        if network.routed and name == cluster.specs.ovn.external_network:
            yield Problem(("networks", name, "routed"), f"network {name} has floating IPs, which need one "
                          "subnet", "remove routed; computes need no address in it", at_key=True)
    if "host" not in cluster.layers:
        for path in _checked_settings(cluster):
            yield Problem(path, f"{path[-1]} needs layer host, which checks it", "write host: under layers",
                          at_key=True)
    for index, node in enumerate(cluster.nodes):
        ports = cluster.switch_ports(node)
        known = list(dict.fromkeys((*node.addresses, *ports)))
        for name in (name for name in node.interfaces if name not in known):
            yield Problem(("nodes", index, "interfaces", name), f"node {node.name} is not in a network "
                          f"{name}", proposal(name, known), at_key=True)
        yield from _shared_ports(cluster, ("nodes", index), node, ports)


def bridged_logins(cluster: Cluster) -> Iterator[Problem]:
    """Warnings about nodes that Fournines reaches at an address that moves into a bridge."""
    for index, node in enumerate(cluster.nodes):
        for name in cluster.switch_ports(node):
            if name in node.addresses and node.reach.host == str(node.addresses[name]):
                yield Problem(("nodes", index, "reach", "host"),
                              f"node {node.name} is reached through its interface in network {name}, which "
                              "moves into a bridge: if Open vSwitch fails, Fournines cannot log in",
                              f"reach it at another address, such as {node.management}")


def _checked_settings(cluster: Cluster) -> Iterator[Path]:
    for name, network in cluster.networks.items():
        yield from (("networks", name, key) for key in ("interface", "routed") if getattr(network, key))
    yield from (("nodes", index, "interfaces") for index, node in enumerate(cluster.nodes) if node.interfaces)


def _shared_ports(cluster: Cluster, path: Path, node: Node, ports: Mapping[str, str]) -> Iterator[Problem]:
    users = {cluster.interface(node, name): name for name in node.addresses if name not in ports}
    for name, interface in ports.items():
        if not interface and name not in node.addresses:
            yield Problem(path, f"node {node.name} has no interface for network {name}",
                          f"write interfaces: {{{name}: NAME}} on the node, or interface: on the network")
        elif interface and (other := users.setdefault(interface, name)) != name:
            yield Problem(path, f"Open vSwitch would take over {interface} of node {node.name} for network "
                          f"{name}, but network {other} uses it too",
                          f"give one of them a VLAN interface, such as {interface.partition('.')[0]}.100")
