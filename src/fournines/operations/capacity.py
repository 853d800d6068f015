"""Add the cloud's capacity to its status. No blueprint has these probes, so plans and drills skip them."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.capacity import Capacity
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.cluster.topology import Cluster
from fournines.engine.status import Status
from fournines.layers.ceph import pool_capacity
from fournines.layers.openstack.capacity import floating_ips, zones


def probes(cluster: Cluster) -> tuple[Probe, ...]:
    """Each needs the answer of only one node."""
    return (*zones.probes(cluster), *pool_capacity.probes(cluster), *floating_ips.probes(cluster))


def added(status: Status, cluster: Cluster, snapshot: Snapshot) -> Status:
    """The status with what those probes have found."""
    capacity = Capacity(zones.read(cluster, snapshot), pool_capacity.read(cluster, snapshot),
                        floating_ips.read(cluster, snapshot))
    return replace(status, capacity=capacity)
