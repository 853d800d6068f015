"""Where Swift's data are: the storage nodes, their devices and their zones."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from fournines.cluster.topology import STORAGE, Cluster, Node
from fournines.cluster.wording import proposal
from fournines.findings import Finding, Severity
from fournines.layers.swift.spec import SwiftSpec, ring_name

REPLICAS = 3
ROOT = "/srv/node"
SERVER_PORTS = {"account": 6202, "container": 6201, "object": 6200}
RSYNC_PORT = 6203   # not 873, which needs privileges and which the host's own rsync daemon may have
_WEIGHT = 100


@dataclass(frozen=True, slots=True)
class Device:
    """One device in the rings."""

    name: str
    path: str = ""
    """The block device. Empty for a plain directory."""

    @property
    def directory(self) -> str:
        """Where Swift finds it."""
        return f"{ROOT}/{self.name}"

    @property
    def mount_unit(self) -> str:
        """systemd's name for the mount of ``directory``."""
        return f"{self.directory[1:].replace('/', '-')}.mount"


@dataclass(frozen=True, slots=True)
class Topology:
    """The nodes of one Swift cluster."""

    spec: SwiftSpec
    controllers: tuple[Node, ...]
    """They run the proxies, and build and serve the rings."""
    storage: tuple[Node, ...]

    @property
    def nodes(self) -> tuple[Node, ...]:
        """All nodes that need the rings."""
        return tuple({node.name: node for node in (*self.controllers, *self.storage)}.values())

    @property
    def zones(self) -> dict[str, str]:
        """Each storage node's zone: its rack if there are enough racks, else the same for all. Within a zone,
        Swift puts replicas on different nodes."""
        racks = {node.name: node.domains.get("rack", "") for node in self.storage}
        active = {racks[node.name] for node in self.storage if self.weight(node)}
        return racks if all(racks.values()) and len(active) >= REPLICAS else dict.fromkeys(racks, "")

    def weight(self, node: Node) -> int:
        """The weight of each of the node's devices."""
        return self.spec.weights.get(node.name, _WEIGHT)

    def devices(self, node: Node) -> tuple[Device, ...]:
        """The devices of a storage node."""
        if self.spec.plain_directory:
            return (Device("d0"),)
        return tuple(Device(ring_name(path), path) for path in self.spec.devices_of(node.name))

    def layout(self) -> bytes:
        """What the rings must contain, as the JSON that ``node/swift_rings.py`` reads. Sorted, so that the
        order in the cluster file causes no rebalance."""
        zones = self.zones
        devices = {f"{node.name}/{device.name}": {"ip": str(node.management), "zone": zones[node.name],
                                                  "weight": self.weight(node)}
                   for node in self.storage for device in self.devices(node)}
        layout = {"part_power": self.spec.part_power, "min_part_hours": self.spec.min_part_hours,
                  "replicas": REPLICAS, "ports": SERVER_PORTS, "devices": devices}
        return (json.dumps(layout, indent=1, sort_keys=True) + "\n").encode()

    @property
    def layout_digest(self) -> str:
        """The rings record it, which tells whether they were built from this layout."""
        return hashlib.sha256(self.layout()).hexdigest()[:16]


def names(nodes: tuple[Node, ...]) -> tuple[str, ...]:
    """The nodes' names."""
    return tuple(node.name for node in nodes)


def topology(cluster: Cluster) -> Topology:
    """The topology of a cluster that has the layer."""
    spec = cluster.spec(SwiftSpec)
    assert spec is not None
    return Topology(spec, cluster.controllers, tuple(node for node in cluster.with_role(STORAGE)
                                                     if spec.plain_directory or spec.devices_of(node.name)))


def problems(cluster: Cluster) -> Iterator[Finding]:
    """What in the cluster file keeps this layer from being built."""
    def error(summary: str, remedy: str, key: str = "") -> Finding:
        return Finding(Severity.ERROR, summary, remedy, where=f"layers.swift.{key}".rstrip("."))

    swift, with_role = topology(cluster), names(cluster.with_role(STORAGE))
    if "swift" not in cluster.specs.api.services:
        yield error("the layer swift needs the service swift", "add swift to services under layer api")
    for name in swift.spec.node_devices:
        if name not in with_role:
            yield error(f"node_devices names {name}, which is not a storage node",
                        proposal(name, list(with_role)), "node_devices")
    for name in swift.spec.weights:
        if name not in names(swift.storage):
            yield error(f"weights names {name}, which has no Swift device",
                        proposal(name, list(names(swift.storage))), "weights")
    if (count := sum(swift.weight(node) > 0 for node in swift.storage)) < REPLICAS:
        yield error(f"{REPLICAS} replicas need {REPLICAS} storage nodes with a device and a weight above 0, "
                    f"and the file has {count}", "add storage to the roles of more nodes, with devices")
    ceph: Any = cluster.layers.get("ceph")
    for name in with_role:
        if name not in names(swift.storage) and not cluster.has_own_ceph:
            yield error(f"storage node {name} has no device",
                        f"write {name}: [/dev/DEVICE] under node_devices, or remove its role storage")
        osds = (*ceph.devices_of(name), *ceph.db_devices_of(name)) if ceph else ()
        for path in swift.spec.devices_of(name):
            if path in osds:
                yield error(f"{path} of {name} is a device of both ceph and swift", "give it to one of them")
