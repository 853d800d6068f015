"""Swift's storage nodes and rings. The proxies are a service of the api layer."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.datasets import Dataset
from fournines.blueprint.preconditions import precondition
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.layers.common.availability import ModelService, Way
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Below, Daemon, Lifecycle, Prepare, Skip, Stop, Upgrade
from fournines.layers.swift import artifacts, health, ports, procedures, topology
from fournines.layers.swift.spec import SwiftSpec
from fournines.layers.swift.topology import names


def packages(cluster: Cluster, *, storage: bool) -> tuple[str, ...]:
    """What a node needs for the rings, and a storage node besides."""
    tools, parts = cluster.platform.distribution.packages, cluster.platform.release.packages
    return (*tools.rsync, *parts["swift.rings"], *((*parts["swift.storage"], *tools.xfs) if storage else ()))


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    """Raises ClusterFileError if the nodes do not suit the layer."""
    if found := list(topology.problems(cluster)):
        raise ClusterFileError(found)
    return Exchange(secrets=tuple(SecretNeed(name, SecretKind.PASSWORD)
                                  for name in artifacts.HASH_SECRETS.values()))


def _datasets(cluster: Cluster, requests: Exchange) -> tuple[Dataset, ...]:
    """The rings, without which the objects on surviving devices could not be found."""
    return (Dataset("swift-rings.zip", "Swift's rings", names(cluster.controllers),
                    ready=("test", "-s", artifacts.RINGS_ARCHIVE), dump=("cat", artifacts.RINGS_ARCHIVE),
                    load=(*cluster.platform.release.python, artifacts.RINGS_SCRIPT, "load"),
                    traces=(artifacts.RINGS, "-name", "*.zip"), before=(procedures.CATCH_UP,)),)


def _contribute(site: Site) -> Contribution:
    swift = topology.topology(site.cluster)
    return Contribution(
        packages={node.name: packages(site.cluster, storage=node in swift.storage) for node in swift.nodes},
        directories={node.name: artifacts.directories(swift, node) for node in swift.nodes},
        files={node.name: artifacts.files(site, swift, node) for node in swift.nodes},
        checks=(precondition("swift: check for another cluster", names(swift.nodes),
                             health.no_other_cluster(site),
                             why="with other rings or another swift.conf, its data could not be found",
                             refusal="if the secrets swift.hash-prefix or swift.hash-suffix were changed, "
                                     "restore them. Otherwise remove the node from that cluster, and move "
                                     f"/etc/swift/*.ring.gz and {artifacts.RINGS} away"),),
        services=tuple(procedures.services(swift, own_units=site.release.environment is not None)),
        steps=(*procedures.device_steps(site, swift), *procedures.ring_steps(swift, site.release.python)),
        probes=health.probes(site, swift),
        invariants=health.invariants(swift),
        members=(health.members(swift),))


def _availability(cluster: Cluster, below: Below) -> list[ModelService]:
    zones = topology.topology(cluster).zones
    return [ModelService("the Swift storage nodes", Way.REPLICAS, tuple(zones), (), ("management",),
                         domains={name: zone or name for name, zone in zones.items()})]


def _daemons(cluster: Cluster) -> list[Daemon]:
    """They move before the proxies, as upstream advises."""
    return [Daemon(each.unit, each.nodes, "swift storage")
            for each in procedures.services(topology.topology(cluster)) if each.unit != artifacts.RSYNC_UNIT]


def _lifecycle() -> Lifecycle:
    from fournines.layers.swift import departure

    return Lifecycle(
        drain=Skip("the proxies use the other replicas while a node is down"),
        resume=Skip("the replicators bring it up to date"),
        depart={Prepare.CHECK: departure.prepare},
        stop=Stop(),
        restore=Skip("its dataset is enough"),
        upgrade=Upgrade(daemons=_daemons),
        availability=_availability)


# After Ceph, so that a disk that both layers name by different paths is no longer blank.
LAYER = Layer("swift", SwiftSpec, after=("host", "ceph"), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, datasets=_datasets, lifecycle=_lifecycle)
