"""A replicated directory for Glance, so that every controller has every image."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange
from fournines.blueprint.preconditions import first_entry
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.availability import ModelService, Way, replication
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Drain, Forget, Lifecycle, Skip, Stop, Upgrade
from fournines.layers.glusterfs import artifacts, backup, health, ports, procedures
from fournines.layers.glusterfs.spec import ImagesSpec


def exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """Nothing is needed from others."""
    return Exchange()


def contribute(site: Site) -> Contribution:
    """A mount on every controller, and a brick on the first three."""
    spec = site.cluster.spec(ImagesSpec) or ImagesSpec()
    members = tuple(node.name for node in artifacts.copies(site.cluster))
    return Contribution(
        packages=dict.fromkeys(site.controllers, (*site.distribution.packages.glusterfs,
                                                  *site.release.packages["images"])),
        directories=dict.fromkeys(members, artifacts.directories(spec)),
        files={node.name: artifacts.files(site, spec, node) for node in site.cluster.controllers},
        services=procedures.services(site),
        steps=procedures.steps(site, spec),
        probes=(*health.probes(site.controllers, members),
                first_entry(health.BRICK_FILES, members, artifacts.brick(spec), matching=("-type", "f"))),
        invariants=health.invariants(site.controllers, members),
        members=(health.membership(members, len(members)),))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    bricks = tuple(node.name for node in artifacts.copies(cluster))
    return [ModelService("images", Way.MAJORITY, bricks, bricks, replication(cluster), copies=bricks)]


def _lifecycle() -> Lifecycle:
    from fournines.layers.glusterfs import departure, maintenance

    return Lifecycle(
        drain={Drain.DATA: maintenance.drain},
        resume=Skip("the brick kept running, and self-heal fills it after a reboot"),
        depart={Forget.MEMBERS: departure.forget},
        stop=Stop(),
        restore=Skip("its dataset is enough"),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("images", ImagesSpec, after=("host",), exchange=exchange, contribute=contribute,
              ports=ports.ports, datasets=backup.datasets, lifecycle=_lifecycle)
