"""Where Ceph's daemons run and how replicas are placed."""

from __future__ import annotations

import hashlib
import re
import uuid
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from fournines.cluster.topology import COMPUTE, MOST_RAFT_MEMBERS, STORAGE, Cluster, Node
from fournines.cluster.wording import proposal
from fournines.findings import Finding, Severity
from fournines.layers.ceph.spec import CephSpec
from fournines.on_node.ceph.ceph_pool import REPLICAS as REPLICAS

MIN_SIZE = 2
FSID_SECRET = "ceph.fsid"   # noqa: S105 - the name of a secret


@dataclass(frozen=True, slots=True)
class Topology:
    """A built-in Ceph cluster."""

    spec: CephSpec
    fsid: str
    monitors: tuple[str, ...]
    """The nodes that run a monitor and a manager."""
    osds: Mapping[str, int]
    """The number of OSDs, by storage node."""
    racks: Mapping[str, str]
    """The CRUSH rack of each storage node. Empty if replicas are spread over hosts."""

    @property
    def storage(self) -> tuple[str, ...]:
        """The storage nodes."""
        return tuple(self.osds)

    @property
    def servers(self) -> tuple[str, ...]:
        """The nodes that run any Ceph daemon."""
        return tuple(dict.fromkeys((*self.monitors, *self.osds)))

    @property
    def has_files(self) -> bool:
        """Whether any OSD is on a file, which means that this is a lab."""
        return any(map(self.spec.file_bytes_of, self.osds))

    @property
    def failure_domain(self) -> str:
        """The CRUSH bucket type of which no two replicas share one."""
        return "rack" if self.racks else "host"

    @property
    def rule(self) -> str:
        """The name of the pools' CRUSH rule."""
        return f"replicated_{self.failure_domain}"

    def rule_of(self, pool: str) -> str:
        """The name of a pool's CRUSH rule, which differs if the pool has a device class."""
        return "_".join(filter(None, (self.rule, self.spec.device_classes.get(pool))))

    @property
    def other_rule(self) -> str:
        """The name of our rule for the other failure domain."""
        return f"replicated_{'host' if self.racks else 'rack'}"


def topology(cluster: Cluster, spec: CephSpec, seed: str) -> Topology:
    """``seed`` is a stored secret, so that two clusters with the same name have different fsids."""
    storage = cluster.with_role(STORAGE)
    seed += " of the second site" if cluster.is_second_site else ""
    fsid = uuid.UUID(bytes=hashlib.sha256(seed.encode()).digest()[:16], version=4)
    return Topology(spec, str(fsid), monitors(cluster),
                    {node.name: len(spec.devices_of(node.name)) or 1 for node in storage}, _racks(storage))


def monitors(cluster: Cluster) -> tuple[str, ...]:
    """The first three or five controllers. An even number would tolerate no further failure."""
    names = tuple(node.name for node in cluster.controllers[:MOST_RAFT_MEMBERS])
    return names if len(names) % 2 else names[:-1]


def _racks(storage: tuple[Node, ...]) -> dict[str, str]:
    # CRUSH allows fewer characters than the cluster file, and a rack must not have the name of a host.
    racks = {node.name: "rack_" + re.sub(r"[^A-Za-z0-9_.-]", "_", node.domains["rack"])
             for node in storage if "rack" in node.domains}
    return racks if len(racks) == len(storage) and len(set(racks.values())) >= REPLICAS else {}


def problems(cluster: Cluster, spec: CephSpec) -> Iterator[Finding]:
    """What in the cluster file keeps this layer from being built."""
    def error(summary: str, remedy: str, key: str = "") -> Finding:
        return Finding(Severity.ERROR, summary, remedy, where=f"layers.ceph.{key}".rstrip("."))

    names, storage = [node.name for node in cluster.nodes], [node.name for node in cluster.with_role(STORAGE)]
    for client in spec.clients:
        for name in client.nodes:
            if name not in names:
                yield error(f"client {client.user} is for node {name}, which does not exist",
                            proposal(name, names), "clients")
    if spec.external:
        if storage and "swift" not in cluster.layers:
            yield error(f"node {storage[0]} has the role storage, but Ceph is external",
                        "remove the role storage from all nodes", "external")
        return
    for node in cluster.with_role(STORAGE, COMPUTE):
        if spec.public_network not in node.addresses:
            yield error(f"node {node.name} has no address in network {spec.public_network}",
                        "give every controller, compute and storage node one", "public_network")
        elif spec.public_network == cluster.specs.ovn.external_network:
            yield error(f"tenants' floating IPs are in network {spec.public_network}",
                        "give Ceph a network that tenants cannot reach", "public_network")
            break
    if len(storage) < REPLICAS:
        yield error(f"{REPLICAS} replicas need {REPLICAS} nodes with the role storage, and the file has "
                    f"{len(storage)}", "add storage to the roles of three or more nodes")
    if len(cluster.controllers) < REPLICAS:
        yield error(f"a monitor quorum that survives a failure needs 3 controllers, and the file has "
                    f"{len(cluster.controllers)}", "write three controllers, or use an external cluster")
    for key in ("node_devices", "node_file_size", "node_db_devices"):
        for name in getattr(spec, key):
            if name not in storage:
                yield error(f"{key} names {name}, which is not a storage node", proposal(name, storage), key)
    for name in storage:
        if not spec.file_bytes_of(name) and not spec.devices_of(name):
            yield error(f"storage node {name} has no device",
                        f"write {name}: [/dev/DEVICE] under node_devices")
    if (replicating := [name for name in storage if "replication" in cluster.node(name).addresses]) and (
            missing := [name for name in storage if name not in replicating]):
        yield error(f"storage node {missing[0]} has no address in network replication, but {replicating[0]} "
                    "has one", "give all storage nodes an address there: it is Ceph's cluster network")
