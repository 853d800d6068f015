"""What the OVN layer requires of the rest of the cluster file."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, Cluster
from fournines.cluster.wording import proposal
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common import backends
from fournines.layers.ovn.spec import OvnSpec


def check(cluster: Cluster, spec: OvnSpec) -> None:
    """Raise ClusterFileError with every problem."""
    backends.require_nodes(cluster, "ovn", CONTROLLER, 3)
    backends.require_nodes(cluster, "ovn", GATEWAY, 2)
    problems = [*_shared_networks(cluster, spec), *_floating_range(cluster, spec),
                *_external_networks(cluster, spec)]
    problems += [(f"{name} is both a network and a provider network", "rename one of them")
                 for name in spec.provider_networks if name in cluster.networks]
    chassis = [node.name for node in cluster.with_role(COMPUTE, GATEWAY)]
    problems += [(f"node_datapaths names {name}, which is neither a compute nor a gateway",
                  proposal(name, chassis)) for name in spec.node_datapaths if name not in chassis]
    if "neutron" not in cluster.specs.api.services:
        problems.append(("the layer ovn needs the service neutron",
                         "add neutron to services of the layer api"))
    if problems:
        raise ClusterFileError([Finding(Severity.ERROR, problem, remedy, where="layers.ovn")
                                for problem, remedy in problems])


def _shared_networks(cluster: Cluster, spec: OvnSpec) -> Iterator[tuple[str, str]]:
    """Moving an interface into a bridge interrupts it, and would tie the control plane to ovs-vswitchd."""
    uses = {vip.network: f"VIP {name}" for name, vip in cluster.vips.items()}
    uses |= dict.fromkeys(("management", "replication"), "the control plane")
    for network in dict.fromkeys(spec.bridged_networks):
        key = "external_network" if network == spec.external_network else "tunnel_network"
        if network in uses:
            yield (f"Open vSwitch would take over the network {network}, which {uses[network]} uses",
                   f"add a network for this purpose under networks, and write its name as {key}")
    if spec.external_network == spec.tunnel_network:
        yield (f"the network {spec.external_network} is both external_network and tunnel_network",
               "give tunnels a network that tenants cannot reach")


def _floating_range(cluster: Cluster, spec: OvnSpec) -> Iterator[tuple[str, str]]:
    network, (first, last) = cluster.networks[spec.external_network], spec.floating_ips
    if first < network.cidr[1] or last > network.cidr[-2]:
        yield (f"floating_range {spec.floating_range} is not inside the network {network.name}",
               f"write addresses from {network.cidr[1]} to {network.cidr[-2]}")
    taken = {node.addresses.get(network.name): f"node {node.name}" for node in cluster.nodes}
    for address, owner in (taken | {network.gateway: "the network's gateway"}).items():
        if address is not None and first <= address <= last:
            yield (f"floating_range includes {address}, the address of {owner}", "write a range without it")


def _external_networks(cluster: Cluster, spec: OvnSpec) -> Iterator[tuple[str, str]]:
    roles = {backends.PHYSICAL_NETWORK: spec.external_roles,
             **{name: provider.roles for name, provider in spec.provider_networks.items()}}
    segments = {(backends.PHYSICAL_NETWORK, 0): "public"}
    for name, network in spec.external_networks.items():
        physical, subject = network.physical_network, f"{name} in external_networks"
        if physical not in roles:
            yield f"{subject} is on {physical}, which is no provider network", proposal(physical, list(roles))
            continue
        if (other := segments.setdefault((physical, network.vlan), name)) != name:
            yield (f"{subject} is on the same segment as {other}",
                   "give it a vlan or a physical_network of its own")
        needed = (GATEWAY, COMPUTE) if network.instances or spec.distributed_floating_ips else (GATEWAY,)
        for role in needed:
            if role not in roles[physical]:
                yield (f"{subject} needs {physical} on the nodes with the role {role}",
                       f"add {role} to the roles of that provider network")
        for own in cluster.networks.values():
            if any(map(network.cidr.overlaps, own.subnets)):
                yield f"{subject} overlaps the network {own.name}", "write another cidr"
