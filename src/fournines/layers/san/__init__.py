"""File systems on shared disks, each of which Pacemaker mounts on one node."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.hardware import Disk, Hardware
from fournines.blueprint.resources import Resources
from fournines.blueprint.volumes import file_system
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Lifecycle, Skip, Stop, Upgrade
from fournines.layers.san.spec import SanSpec

LAB_DISK_MIB = 640


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """Its file systems, for Pacemaker."""
    volumes = _spec(cluster).volumes
    disks = tuple(Disk(each.disk, LAB_DISK_MIB, shared=True) for each in volumes)
    ready = tuple(each.ready for each in volumes)
    return Exchange(resources=Resources(primitives=tuple(file_system(each, timers) for each in volumes)),
                    before_resources=ready, before_pacemaker=ready,
                    hardware=tuple(Hardware(node.name, disks=disks) for node in cluster.controllers))


def _contribute(site: Site) -> Contribution:
    from fournines.layers.san import artifacts, health, procedures

    volumes, nodes = _spec(site.cluster).volumes, site.controllers
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.shared_disk),
        files=dict.fromkeys(nodes, artifacts.files(volumes)),
        steps=procedures.steps(volumes, nodes),
        probes=health.probes(nodes),
        invariants=health.invariants(volumes, nodes),
        singletons=health.singletons(volumes, nodes))


def _spec(cluster: Cluster) -> SanSpec:
    spec = cluster.spec(SanSpec)
    if spec is None:
        raise ValueError("the cluster file has no layer san")
    return spec


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("Pacemaker's standby moves the mounts"),
        resume=Skip("no mount moves back"),
        depart=Skip("the disks keep no list of nodes"),
        stop=Stop(),
        restore=Skip("the layers that use the volumes have the datasets"),
        upgrade=Upgrade(),
        availability=Skip("the shared disks are assumed not to fail"))


LAYER = Layer("san", SanSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              lifecycle=_lifecycle)
