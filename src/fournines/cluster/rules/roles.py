"""Rules about node roles: every role is used by a layer, and every layer has the nodes that it needs."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.cluster.document import Problem
from fournines.cluster.draft import Draft, DraftNode, called
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, STORAGE

_LAYERS_OF = {COMPUTE: ("compute",), STORAGE: ("ceph", "swift"), GATEWAY: ("ovn",)}


def needs_address(draft: Draft, node: DraftNode, network: str) -> bool:
    """Whether a node must have an address in a network."""
    if network == "management":
        return True
    cidr = draft.networks.get(network)
    if cidr and node.has(CONTROLLER) and any(vip in cidr for vip in draft.vips.values() if vip):
        return True   # Keepalived finds the VIP's interface by the node's own address
    if draft.is_invalid("ovn"):
        return False   # the network's purpose is unknown
    if "ovn" in draft.layers:
        ovn = draft.specs.ovn
        if network == ovn.external_network:
            return any(map(node.has, ovn.external_roles)) and network not in node.interfaces
        if network == ovn.tunnel_network:
            return node.has(GATEWAY) or node.has(COMPUTE)
    return node.has(CONTROLLER)


def roles(draft: Draft) -> Iterator[Problem]:
    """A role that nothing uses is refused, and so is a cluster without a controller."""
    for node in draft.nodes:
        if node.arbitrator and node.roles:
            yield Problem((*node.path, "roles"), f"{called(node)} is an arbitrator, which runs no service",
                          "remove roles, or remove arbitrator: true", at_key=True)
    for role, layers in _LAYERS_OF.items():
        first = next((node for node in draft.nodes if node.has(role)), None)
        if first is not None and not any(layer in draft.layers for layer in layers):
            yield Problem((*first.path, "roles"), f"{called(first)} has the role {role}, which needs layer "
                          f"{' or '.join(layers)}", f"write {layers[0]}: under layers, or remove the role")
    if any(node.roles for node in draft.nodes) and not draft.controller_count:
        yield Problem(("nodes",), "no node has the role controller",
                      "add controller to the roles of three nodes")
