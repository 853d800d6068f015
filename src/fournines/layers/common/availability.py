"""ModelService: how a layer's service is made redundant, and what it needs. ``audit --spof`` reads it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum, StrEnum, auto

from fournines.cluster.topology import Cluster

HYPERVISORS = "all hypervisors"
VIP = "the address of clients"
"""The service VIP's name in JSON."""


class Way(StrEnum):
    """How a service is made redundant."""

    ANY = "any"             # any one instance serves
    HELD = "held"           # each partition elects one holder, without a quorum
    MAJORITY = "majority"   # more than half of the voters must be connected
    ONE = "one"             # Pacemaker runs it on exactly one node, and fails it over
    REPLICAS = "replicas"   # Ceph spreads three replicas over failure domains, and needs two


class Tier(IntEnum):
    """What uses a service. It may need those of earlier tiers, and earlier ones of its own."""

    SHARED = auto()    # every API
    BACKEND = auto()   # the APIs that name its layer
    API = auto()
    TENANT = auto()    # users, from outside


@dataclass(frozen=True, slots=True)
class ModelService:
    """A service whose availability is analysed."""

    name: str
    way: Way
    hosts: tuple[str, ...]
    """The nodes that can run it."""
    voters: tuple[str, ...]
    """The nodes that form its quorum. For Pacemaker resources, Corosync's members."""
    networks: tuple[str, ...]
    """The networks on any of which its members communicate."""
    needs: tuple[str, ...] = ()
    """The services that it depends on."""
    copies: tuple[str, ...] = ()
    """The nodes that hold its data, if it has any."""
    access: tuple[str, ...] = ("management",)
    """The networks that a host needs in order to serve."""
    domains: Mapping[str, str] = field(default_factory=dict)
    """For ``Way.REPLICAS``: the failure domain of each host."""
    tier: Tier = Tier.BACKEND


def replication(cluster: Cluster) -> tuple[str, ...]:
    """The network on which members copy data."""
    return ("replication" if "replication" in cluster.networks else "management",)


def controllers(cluster: Cluster) -> tuple[str, ...]:
    """Their names."""
    return tuple(node.name for node in cluster.controllers)


def on_controllers(cluster: Cluster, layer: str, name: str) -> ModelService:
    """A shared service with data: a quorum of all controllers, or Pacemaker's on the two with the disks."""
    every = controllers(cluster)
    if cluster.pattern(layer) == "active-passive":
        return ModelService(name, Way.ONE, every[:2], tuple(node.name for node in cluster.voters),
                            tuple(cluster.networks), copies=every[:2], tier=Tier.SHARED)
    return ModelService(name, Way.MAJORITY, every, every, replication(cluster), copies=every,
                        tier=Tier.SHARED)
