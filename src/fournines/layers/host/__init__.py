"""The base of every node: host names, time, kernel settings and directories."""

from __future__ import annotations

from fournines.blueprint import drained
from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.predicate import Answers
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common import tls
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Lifecycle, Skip, Upgrade
from fournines.layers.host import (
    apt,
    artifacts,
    controller_memory,
    daemons,
    disks,
    health,
    interfaces,
    kernel_tables,
    latency,
    log_rotation,
    logs,
    maintenance,
    ports,
    power,
    security,
    trust,
    unattended,
    unfinished_rotation,
)
from fournines.layers.host.spec import HostSpec


def exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """The secret that identifies the deployment, and the certificates."""
    return Exchange(secrets=(SecretNeed(artifacts.OWNER_SECRET, SecretKind.PASSWORD), *tls.needs(cluster)))


def contribute(site: Site) -> Contribution:
    """Files, services and checks for every node, arbitrators included."""
    spec = site.cluster.spec(HostSpec) or HostSpec()
    nodes = tuple(node.name for node in site.cluster.nodes)
    kernel, owner = artifacts.kernel(site.timers), site.secret(artifacts.OWNER_SECRET)
    secure, forwarding = trust.contribution(site), logs.contribution(site)
    links = interfaces.desired(site.cluster)
    layout = site.distribution.layout
    own = Contribution(
        before_packages=dict.fromkeys(nodes, apt.files(spec, site.distribution)),
        checks=(*interfaces.checks(links), *secure.checks),
        packages={name: (*site.distribution.packages.host, *secure.packages.get(name, ()),
                         *forwarding.packages.get(name, ()))
                  for name in nodes},
        directories=dict.fromkeys(nodes, artifacts.DIRECTORIES),
        files={name: (*files, *secure.files.get(name, ()), *forwarding.files.get(name, ()))
               for name, files in artifacts.files_by_node(site.cluster, site.timers, spec, owner).items()},
        services=(Service(layout.chrony_unit, nodes,
                          (layout.chrony_config, artifacts.time_drop_in_path(layout)),
                          ready=Gate(Answers(health.TIMEKEEPER), 30.0)), *forwarding.services),
        steps=(Step("host: load the kernel settings", On.EACH,
                    {name: (Run(("sysctl", "--load", artifacts.SYSCTL_FILE)),) for name in nodes},
                    why="the kernel reads the file only at boot",
                    unless=health.kernel_as(kernel)), *secure.steps, unattended.step(nodes)),
        probes=(*health.probes(site.cluster, kernel), *secure.probes, *interfaces.probes(links),
                drained.probe(nodes), unattended.probe(nodes), disks.probe(nodes), *forwarding.probes,
                daemons.probe(site.controllers), security.probe(nodes)),
        invariants=(*health.invariants(site.cluster, kernel), *secure.invariants,
                    *interfaces.invariants(links), maintenance.invariant(nodes), unattended.invariant(nodes),
                    disks.invariant(nodes), *unfinished_rotation.invariants(site), *forwarding.invariants,
                    daemons.invariant(site.controllers), security.invariant(nodes)))
    return own.plus(controller_memory.contribution(site), kernel_tables.contribution(site.cluster),
                    log_rotation.contribution(nodes), power.contribution(nodes),
                    latency.contribution(site.cluster))


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("the operation itself marks the node"),
        resume=Skip("the operation itself removes the mark"),
        depart=Skip("the apply that follows takes the node out of /etc/hosts"),
        stop=Skip("the node keeps its clock"),
        restore=Skip("it has no data"),
        upgrade=Upgrade(),
        availability=Skip("nodes are components of the model, and not services"))


LAYER = Layer("host", HostSpec, after=("firewall",), exchange=exchange, contribute=contribute,
              ports=ports.ports, lifecycle=_lifecycle, after_change=logs.after_change,
              leftovers=lambda cluster: apt.leftovers(cluster) + trust.leftovers(cluster))
