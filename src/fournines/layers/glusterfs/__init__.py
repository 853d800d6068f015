"""A replicated directory for Glance, so that every controller has every image."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange, Invariant
from fournines.blueprint.datasets import Dataset, pipeline
from fournines.blueprint.operation import Work
from fournines.blueprint.preconditions import first_entry
from fournines.blueprint.predicate import Fact, Not, OnAny, Surely, Test
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.availability import ModelService, Way, replication
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Drain, Forget, Lifecycle, Skip, Stop, Upgrade
from fournines.layers.glusterfs import artifacts, health, ports, procedures
from fournines.layers.glusterfs.spec import ImagesSpec

_TAR = ("tar", f"--directory={artifacts.MOUNT}", "--blocking-factor=2048")   # 1 MiB per round trip
# Users upload and delete images meanwhile. Any other message, such as an I/O error, fails the backup.
_HARMLESS = (r"tar: \.(/.+)?: file changed as we read it"
             r"|tar: \./.+: (File removed before we read it|Warning: .+: "
             r"(No such file or directory|Stale file handle))")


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


def _datasets(cluster: Cluster, requests: Exchange) -> tuple[Dataset, ...]:
    """The image files. They are read after the databases, so every recorded upload is complete.

    Owners are restored by name, because Glance's user id may differ on a reinstalled node."""
    return (Dataset(
        "images.tar", "the image files", tuple(node.name for node in cluster.controllers),
        ready=pipeline('mountpoint "$1" >&2; ls -d "$1/."', artifacts.MOUNT),
        dump=(*_TAR, "--create", "--file=-", "--ignore-failed-read", "."), harmless=_HARMLESS,
        load=(*_TAR, "--extract", "--file=-", "--read-full-records", "--no-overwrite-dir"),
        traces=(artifacts.brick(cluster.spec(ImagesSpec) or ImagesSpec()), "-type", "f"), bulk=True),)


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    bricks = tuple(node.name for node in artifacts.copies(cluster))
    return [ModelService("images", Way.MAJORITY, bricks, bricks, replication(cluster), copies=bricks)]


def _drain(site: Site, node: str) -> Work:
    """The brick keeps running. Files that it has yet to heal on others may have no other good copy."""
    if node not in site.controllers:
        return Work()
    healed = Not(Surely(OnAny((node,), Fact(health.VOLUME, "pending", Test.GE, 1))))
    return Work(requires=(Invariant(f"no image depends on the brick of {node}", healed,
                                    "wait for self-heal: gluster volume heal images info"),))


def _lifecycle() -> Lifecycle:
    from fournines.layers.glusterfs import departure

    return Lifecycle(
        drain={Drain.DATA: _drain},
        resume=Skip("the brick kept running, and self-heal fills it after a reboot"),
        depart={Forget.MEMBERS: departure.forget},
        stop=Stop(),
        restore=Skip("its dataset is enough"),
        upgrade=Upgrade(),
        availability=_availability)


LAYER = Layer("images", ImagesSpec, after=("host",), exchange=exchange, contribute=contribute,
              ports=ports.ports, datasets=_datasets, lifecycle=_lifecycle)
