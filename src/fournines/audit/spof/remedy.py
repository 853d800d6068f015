"""The cheapest change that removes a single point of failure, confirmed by analysing the changed cluster."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from ipaddress import IPv4Address
from types import SimpleNamespace

from fournines.audit.spof.cuts import Cut, cuts
from fournines.audit.spof.model import Component, DependencyModel, model_of
from fournines.cluster.topology import Cluster, Node

_ROUTER = IPv4Address("192.0.2.2")   # a placeholder: the model ignores addresses


@dataclass(frozen=True, slots=True)
class Remedy:
    """The change to make, and the number of single points of failure that it removes."""

    what: str
    cured: int


@dataclass(frozen=True, slots=True)
class _Change:
    cost: int   # a rank: a setting, a cable, a device, a machine
    what: str
    model: DependencyModel


def remedy(cluster: Cluster, cut: Cut, before: tuple[Cut, ...]) -> Remedy | None:
    """The cheapest change that removes ``cut``, or None. ``before`` are all cuts of the cluster."""
    singles = _harm(before)
    for change in sorted(_changes(cluster, cut), key=lambda each: each.cost):
        after = _harm(cuts(change.model, 1))
        own = {(cut.key, service) for service in cut.services}
        if not own & after and len(after) < len(singles):
            return Remedy(change.what, len({key for key, _ in singles} - {key for key, _ in after}))
    return None


def _harm(found: tuple[Cut, ...]) -> set[tuple[frozenset[object], str]]:
    return {(frozenset(cut.components), service) for cut in found if len(cut.components) == 1
            for service in cut.services}


def _changes(cluster: Cluster, cut: Cut) -> Iterator[_Change]:
    (component,) = cut.components
    if component.kind == "switch":
        for network in cluster.networks.values():
            if component.name in (network.switch, f"of {network.name}"):
                both = f"{network.switch or 'one'}+a second one"
                networks = {**cluster.networks, network.name: replace(network, switch=both)}
                yield _Change(3, f"add a second switch to network {network.name}, with every node on both "
                                 f"(switch: {network.switch or 'ONE'}+OTHER)",
                              model_of(replace(cluster, networks=networks)))
    if component.kind == "link":
        if cluster.gateway is None:
            named = replace(cluster.networks["management"], gateway=_ROUTER)
            yield _Change(0, "name the management network's gateway, so that nodes can detect their own "
                             "link failure (gateway: ADDRESS)",
                          model_of(replace(cluster, networks={**cluster.networks, "management": named})))
        yield _Change(1, f"make {component.name} a bond of two links",
                      _bonded(cluster, component))
    if component.kind == "connection":
        every = "+".join(sorted({node.domains["switch"] for node in cluster.nodes
                                 if node.domains.get("switch")}))
        nodes = tuple(replace(node, domains={**node.domains, "switch": every}) for node in cluster.nodes)
        yield _Change(3, f"connect every node to all of these switches (switch: {every})",
                      model_of(replace(cluster, nodes=nodes)))
    for node in cluster.nodes:
        if node.domains.get(component.kind) == component.name:
            yield from _apart(cluster, node, component.kind, component.name)
    yield from _more_fencing(cluster)
    yield _Change(5, "add a controller in separate failure domains", model_of(_grown(cluster)))


def _apart(cluster: Cluster, node: Node, kind: str, name: str) -> Iterator[_Change]:
    def changed(value: str) -> DependencyModel:
        nodes = tuple(replace(each, domains={**each.domains, kind: value}) if each is node else each
                      for each in cluster.nodes)
        return model_of(replace(cluster, nodes=nodes))

    if kind == "power":
        yield _Change(1, f"give {node.name} a second power feed (power: {name}+OTHER)",
                      changed(f"{name}+another feed"))
    yield _Change(2, f"move {node.name} from {name} to another {kind}",
                  changed(f"another {kind}"))


def _bonded(cluster: Cluster, link: Component) -> DependencyModel:
    """The model with a redundant second link."""
    model = model_of(cluster)
    beside = Component("link", f"the second of {link.name}")
    reaches = {way: tuple(choice | {beside} if link in choice else choice for choice in choices)
               for way, choices in model.reaches.items()}
    return replace(model, components=(*model.components, beside), reaches=reaches)


_FENCES = (
    (2, "fence_apc", "add a fencing level that is independent of the node's power supply: a "
                     "switched PDU (agent: fence_apc, level: 2)"),
    (4, "fence_sbd", "add a fencing level that is independent of the node's rack and power feed: "
                     "SBD with a watchdog (agent: fence_sbd)"),
)


def _more_fencing(cluster: Cluster) -> Iterator[_Change]:
    """Additional fencing levels. The last shares no failure domain with the node."""
    devices = cluster.specs.membership.fencing
    if "membership" not in cluster.layers or isinstance(devices, str):
        return
    for cost, agent, what in _FENCES:
        added = SimpleNamespace(agent=agent, nodes={}, acts_within="")
        membership = SimpleNamespace(fencing=(*devices, added),
                                     arbitrator=cluster.specs.membership.arbitrator)
        layers = {**cluster.layers, "membership": membership}
        yield _Change(cost, what, model_of(replace(cluster, layers=layers)))


def _grown(cluster: Cluster) -> Cluster:
    """The cluster with one more controller. Its addresses are placeholders."""
    like = cluster.controllers[0]
    added = Node("another", dict.fromkeys(like.addresses, IPv4Address("192.0.2.1")),
                 {kind: f"another {kind}" for kind in like.domains})
    return replace(cluster, nodes=(*cluster.nodes, added))
