"""Combine the layers' contributions into one Blueprint. No I/O.

Two layers that write one path, a step that needs an unknown step, and a dependency cycle are bugs in a layer,
not in the cluster file. They raise ValueError.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TypeVar

from fournines.blueprint.contribution import (
    Contribution,
    Exchange,
    Invariant,
    Members,
    SelfTest,
    Singleton,
    StandbyCopy,
    StorageReport,
    StuckResource,
)
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.predicate import Predicate
from fournines.blueprint.resources import Resources
from fournines.blueprint.running_config import with_final_checksums
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Service, Step
from fournines.cluster.timers import Timers
from fournines.cluster.topology import COMPUTE, STANDBY_LAYERS, Cluster
from fournines.distros import Distro
from fournines.engine import os_release, sites
from fournines.engine.configuration.trials import trials
from fournines.engine.configuration.watched import watched
from fournines.engine.environment import contributions, install
from fournines.engine.steps import desired_state
from fournines.engine.steps.service_steps import ServiceSteps, service_steps
from fournines.engine.steps.step_order import ordered_steps, refuse_twice
from fournines.errors import ClusterFileError
from fournines.findings import Finding
from fournines.layers.common import config, tls
from fournines.layers.common.layer import Layer, Site

Item = TypeVar("Item")
Stamps = Mapping[str, Mapping[str, NodeFile]]


@dataclass(frozen=True, slots=True)
class Blueprint:
    """The desired state of every node, and the steps that reach it. Mappings are keyed by node name."""

    cluster: str
    nodes: tuple[str, ...]
    packages: Mapping[str, tuple[str, ...]]
    directories: Mapping[str, tuple[NodeDirectory, ...]]
    files: Mapping[str, tuple[NodeFile, ...]]
    steps: tuple[Step, ...]
    """In dependency order. Their ``needs`` include the order of the layers."""
    probes: tuple[Probe, ...]
    invariants: tuple[Invariant, ...] = ()
    singletons: tuple[Singleton, ...] = ()
    members: tuple[Members, ...] = ()
    self_tests: tuple[SelfTest, ...] = ()
    stamps: Stamps = field(default_factory=dict)
    """For each step that changes a running service: the file that it writes on a node after its gate."""
    distro: Distro | None = None
    computes: frozenset[str] = frozenset()
    """The compute-only nodes. They are changed in batches, and skipped if they are down or fail."""
    storage: tuple[Callable[[Snapshot], StorageReport | None], ...] = ()
    stuck: tuple[Callable[[Snapshot], tuple[StuckResource, ...]], ...] = ()
    standby: tuple[Callable[[Snapshot], tuple[StandbyCopy, ...]], ...] = ()
    unit_steps: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By a service's unit: the names of the steps that configure, start and restart it."""

    def step(self, name: str) -> Step:
        """The step with that name. Raises KeyError."""
        for step in self.steps:
            if step.name == name:
                return step
        raise KeyError(name)

    def requests(self, probe: str, kind: type[Item]) -> dict[str, Item]:
        """The probe's requests of that type, by node. Empty if the cluster has no such probe."""
        for each in self.probes:
            if each.name == probe:
                return {node: request for node, request in each.requests.items() if isinstance(request, kind)}
        return {}

    @property
    def needs(self) -> dict[str, tuple[str, ...]]:
        """Each step's name, with the names of the steps that must run before it."""
        return {step.name: step.needs for step in self.steps}


def exchange(cluster: Cluster, timers: Timers, layers: Sequence[Layer]) -> Exchange:
    """Phase one: collect what the layers need from one another.

    Raises ClusterFileError with the findings of all layers.
    """
    answers: list[Exchange] = []
    findings: list[Finding] = []
    for layer in chosen(cluster, layers):
        try:
            answers.append(layer.exchange(cluster, timers))
        except ClusterFileError as wrong:
            findings += wrong.findings
    if findings:
        raise ClusterFileError(findings)
    merged = Exchange(
        listeners=tuple(item for answer in answers for item in answer.listeners),
        sql_accounts=tuple(item for answer in answers for item in answer.sql_accounts),
        broker_accounts=tuple(item for answer in answers for item in answer.broker_accounts),
        # Two layers may need one secret, such as the provider and the user of an account.
        secrets=tuple(dict.fromkeys(item for answer in answers for item in answer.secrets)),
        resources=sum((answer.resources for answer in answers), Resources()),
        before_resources=tuple(name for answer in answers for name in answer.before_resources),
        service_resources=sum((answer.service_resources for answer in answers), Resources()),
        before_service_resources=tuple(name for answer in answers
                                       for name in answer.before_service_resources),
        hardware=tuple(item for answer in answers for item in answer.hardware),
        before_pacemaker=tuple(name for answer in answers for name in answer.before_pacemaker),
        rbd_clients=tuple(item for answer in answers for item in answer.rbd_clients),
        metrics_endpoints=tuple(item for answer in answers for item in answer.metrics_endpoints))
    if cluster.sites is not None and cluster.is_standby:   # it has the pools and secrets of a primary
        promoted = exchange(replace(cluster.sites, primary=cluster.sites.own).cluster_of(cluster.sites.own),
                            timers, layers)
        merged = replace(merged, rbd_clients=promoted.rbd_clients, secrets=promoted.secrets)
    more = [need for layer in chosen(cluster, layers) if layer.secrets
            for need in layer.secrets(cluster, merged)]
    ports = [port for layer in chosen(cluster, layers) if layer.ports
             for port in layer.ports(cluster, merged)]
    datasets = [dataset for layer in chosen(cluster, layers) if layer.datasets
                for dataset in layer.datasets(cluster, merged)]
    secrets = dict.fromkeys((*merged.secrets, *more, *config.secrets(cluster)))
    if cluster.sites is not None:   # one store serves both, so that backups and rotations cover the other's
        named = {need.name for need in secrets}
        of_other = exchange(cluster.sites.clusters[cluster.sites.other], timers, layers).secrets
        secrets |= dict.fromkeys(need for need in of_other if need.name not in named)
    return replace(merged, secrets=tuple(secrets), ports=tuple(ports), datasets=tuple(datasets))


def compile(cluster: Cluster, timers: Timers, secrets: Mapping[str, str],
            layers: Sequence[Layer], joining: frozenset[str] = frozenset()) -> Blueprint:
    """Phase two: merge the layers' contributions and order their steps."""
    site = Site(cluster, timers, secrets, exchange(cluster, timers, layers), joining)
    parts = _parts(site, chosen(cluster, layers))
    if cluster.sites is not None:
        parts["host"] = parts["host"].plus(_of_two_sites(site, parts, layers))
    environment = install.steps(site, parts.values())
    nodes = tuple(node.name for node in cluster.nodes)
    handovers = {unit: steps for part in parts.values() for unit, steps in part.handovers.items()}
    pauses = {unit: by_node for part in parts.values() for unit, by_node in part.pauses.items()}
    services = {layer: [service_steps(layer, service, part.files, _gates(service, parts),
                                      handovers.get(service.unit), pauses.get(service.unit))
                        for service in part.services] for layer, part in parts.items()}
    stamps: Stamps = {step: left for group in services.values() for each in group
                      for step, left in each.stamps.items()}
    packages = _by_node(nodes, {layer: part.packages for layer, part in parts.items()})
    directories = _by_node(nodes, {layer: part.directories for layer, part in parts.items()})
    files = _by_node(nodes, {layer: part.files for layer, part in parts.items()})
    for node, early in _by_node(nodes, {name: part.before_packages for name, part in parts.items()}).items():
        files[node] += early
    _refuse_shared_paths(files, directories)
    restarts = [step for group in services.values() for service in group for step in service.changes]
    steps = ordered_steps(layers, parts, services, environment, tuple(trials(site, restarts)))
    blueprint = Blueprint(
        cluster.name, nodes, _without_layers(packages), _without_layers(directories), _without_layers(files),
        steps=tuple(watched(cluster, steps)), probes=(), stamps=stamps,
        unit_steps=_unit_steps(parts, services),
        distro=site.distro, computes=compute_only(cluster),
        invariants=tuple(item for part in parts.values() for item in part.invariants),
        singletons=tuple(item for part in parts.values() for item in part.singletons),
        members=tuple(item for part in parts.values() for item in part.members),
        storage=tuple(item for part in parts.values() for item in part.storage),
        standby=tuple(item for part in parts.values() for item in part.standby),
        stuck=tuple(item for part in parts.values() for item in part.stuck),
        self_tests=tuple(item for part in parts.values() for item in part.self_tests))
    probes = (*_own_probes(blueprint, parts, install.marks(site, parts.values())),
              *(probe for part in parts.values() for probe in part.probes))
    refuse_twice("probe", (probe.name for probe in probes))
    return replace(blueprint, probes=probes)


def _parts(site: Site, layers: Iterable[Layer]) -> dict[str, Contribution]:
    parts = {}
    for layer in layers:
        configured = config.configured(site, contributions.for_release(site, layer.contribute(site)))
        parts[layer.name] = with_final_checksums(tls.with_trust_files(site, configured))
    return parts


def _of_two_sites(site: Site, parts: Mapping[str, Contribution], layers: Sequence[Layer]) -> Contribution:
    assert site.cluster.sites is not None
    if not site.cluster.is_standby:
        return sites.gate(site, parts, layers)
    promoted = site.cluster.sites.clusters[site.cluster.sites.own]
    later = [layer for layer in chosen(promoted, layers) if layer.name not in STANDBY_LAYERS]
    return sites.installed_only(_parts(
        Site(promoted, site.timers, site.secrets, exchange(promoted, site.timers, layers)), later))


def _unit_steps(parts: Mapping[str, Contribution],
                services: Mapping[str, Sequence[ServiceSteps]]) -> dict[str, tuple[str, ...]]:
    names: dict[str, tuple[str, ...]] = {}
    for layer, part in parts.items():
        for service, steps in zip(part.services, services[layer], strict=True):
            names[service.unit] = (*names.get(service.unit, ()), steps.configure.name,
                                   *(step.name for step in steps.all))
    return names


def compute_only(cluster: Cluster) -> frozenset[str]:
    """The nodes whose only role is compute. No quorum, stored data or other node depends on them."""
    return frozenset(node.name for node in cluster.with_role(COMPUTE) if set(node.roles) == {COMPUTE})


def _gates(service: Service, parts: Mapping[str, Contribution]) -> list[Predicate]:
    """The conditions that other layers add to the service's gate."""
    return [part.gates[service.unit] for part in parts.values() if service.unit in part.gates]


def chosen(cluster: Cluster, layers: Sequence[Layer]) -> tuple[Layer, ...]:
    """The layers in the cluster file, in the order of ``layers``."""
    return tuple(layer for layer in layers if layer.name in cluster.layers)


def _by_node(nodes: Sequence[str], by_layer: Mapping[str, Mapping[str, Sequence[Item]]],
             ) -> dict[str, list[tuple[str, Item]]]:
    """Each node's (layer, item) pairs."""
    for layer, by_node in by_layer.items():
        if unknown := sorted(set(by_node) - set(nodes)):
            raise ValueError(f"layer {layer} contributes to nodes that are not in the cluster: {unknown}")
    return {node: [(layer, item) for layer, by_node in by_layer.items() for item in by_node.get(node, ())]
            for node in nodes}


def _without_layers(by_node: Mapping[str, Sequence[tuple[str, Item]]]) -> dict[str, tuple[Item, ...]]:
    return {node: tuple(dict.fromkeys(item for _, item in items)) for node, items in by_node.items()}


def _refuse_shared_paths(files: Mapping[str, Sequence[tuple[str, NodeFile]]],
                         directories: Mapping[str, Sequence[tuple[str, NodeDirectory]]]) -> None:
    """Several layers may declare one path only if they declare it identically."""
    for node in files:
        writer: dict[str, tuple[str, NodeFile | NodeDirectory]] = {}
        items: list[tuple[str, NodeFile | NodeDirectory]] = [*directories[node], *files[node]]
        for layer, item in items:
            other, before = writer.setdefault(item.path, (layer, item))
            if before != item:
                raise ValueError(f"layers {other} and {layer} both write {item.path} on {node}")


def _own_probes(blueprint: Blueprint, parts: Mapping[str, Contribution],
                marks: Mapping[str, Sequence[NodeFile]]) -> tuple[Probe, ...]:
    """The engine's probes of every node: managed paths, packages, service units and the distribution."""
    paths: dict[str, list[str]] = {}
    for node in blueprint.nodes:
        stamps = [by_node[node].path for by_node in blueprint.stamps.values() if node in by_node]
        paths[node] = [*(item.path for item in blueprint.directories[node]),
                       *(item.path for item in blueprint.files[node]), *dict.fromkeys(stamps),
                       *(item.path for item in marks.get(node, ()))]
    units: dict[str, list[str]] = {node: [] for node in blueprint.nodes}
    for part in parts.values():
        for service in part.services:
            for node in service.nodes:
                units[node].append(service.unit)
    return (*desired_state.probes(paths, blueprint.packages, units), os_release.probe(blueprint.nodes))
