"""How full a cloud is: the values that ``status`` and the exporter show."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ResourceCapacity:
    """One resource class, summed over the computes of a zone. Amounts are in Placement's unit."""

    name: str
    """VCPU, PCPU, MEMORY_MB or DISK_GB."""
    physical: int
    """Without what is reserved for the hosts."""
    capacity: int
    """That times each compute's allocation ratio."""
    used: int
    free: int
    """Only on computes that are in service."""
    largest: str
    """The compute whose loss would cost the most of this resource."""
    free_after_loss: int
    """On the others, once they have its instances. Negative if those do not fit."""


@dataclass(frozen=True, slots=True)
class ZoneCapacity:
    """The computes of an availability zone."""

    name: str
    computes: int
    in_service: int
    """How many of them are enabled and up."""
    resources: tuple[ResourceCapacity, ...]


@dataclass(frozen=True, slots=True)
class PoolCapacity:
    """A Ceph pool. Amounts count one replica."""

    name: str
    used_bytes: int
    free_bytes: int
    """Pools on the same OSDs share it."""


@dataclass(frozen=True, slots=True)
class FloatingIpCapacity:
    """The addresses of an external network that can be floating IPs."""

    network: str
    """Its name, which need not be unique."""
    id: str
    used: int
    """By any port, such as a router's gateway."""
    free: int


@dataclass(frozen=True, slots=True)
class Capacity:
    """A part is None if it could not be read, and empty if the cloud has no such thing."""

    zones: tuple[ZoneCapacity, ...] | None = ()
    pools: tuple[PoolCapacity, ...] | None = ()
    floating_ips: tuple[FloatingIpCapacity, ...] | None = ()
