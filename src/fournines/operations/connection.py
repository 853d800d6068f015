"""Where a cluster's nodes are, and connections to them. The package ``location`` has the implementations."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from enum import StrEnum
from typing import TYPE_CHECKING, ClassVar, Protocol

if TYPE_CHECKING:
    from ipaddress import IPv4Address
    from pathlib import Path

    from fournines.blueprint.hardware import Hardware
    from fournines.cluster.topology import Cluster
    from fournines.drills.model.drill import Capability
    from fournines.drills.observe.environment import Machine
    from fournines.transport.channel import Transport
    from fournines.transport.node import Node


class Via(StrEnum):
    """Which nodes to use."""

    AUTO = "auto"   # the lab's if it is running, else the real hosts
    LAB = "lab"
    SSH = "ssh"


@dataclass(frozen=True, slots=True)
class Machines:
    """What a drill knows of the nodes' machines from outside, each by its node's name."""

    controls: Mapping[str, Machine] = field(default_factory=dict)
    """Their power and links."""
    made_of: Mapping[str, str] = field(default_factory=dict)
    pinned: Mapping[str, int] = field(default_factory=dict)
    """This host's core of each that can use only one."""


class Location(Protocol):
    """Where the nodes are. ``location.choice`` picks one, and its callers do not ask which."""

    via: ClassVar[Via]
    """The value that selects it. State that belongs to these nodes is stored under that name."""
    needs_preflight: ClassVar[bool]
    """The operator has prepared the hosts."""
    is_disposable: ClassVar[bool]
    """The machines are made from the cluster file and deleted with their nodes. Faults need no confirmation.
    """
    shares_host: ClassVar[bool]
    """The nodes run on this host. Clients compete with them for CPU, and are on their networks."""
    owns_store: ClassVar[bool]
    """If not, the secret store may be that of other nodes, whose rotations these take over in one step."""

    @property
    def arguments(self) -> tuple[str, ...]:
        """The options with which a suggested command reaches the same nodes."""

    @property
    def substitute(self) -> Callable[[Cluster], Cluster] | None:
        """Gives the settings that these nodes run with, if those are not the cluster file's."""

    def transports(self, cluster: Cluster) -> dict[str, Transport]:
        """A transport for each node, by name. Nothing is connected yet."""

    def is_paced(self, cluster: Cluster) -> bool:
        """Whether probes and clients must spare the nodes' CPU."""

    def is_newer_than(self, began: str) -> bool:
        """Whether a run that began at this UTC time, in ISO format, was on machines that no longer exist."""

    def add_machines(self, cluster: Cluster, hardware: Callable[[], Mapping[str, Hardware]],
                     on_notice: Callable[[str], None]) -> None:
        """Provide a machine for each node that the cluster has gained, unless the operator does."""

    def discard_machine(self, cluster: Cluster, node: str, on_notice: Callable[[str], None]) -> None:
        """Delete the machine of a removed node, if it is disposable."""

    def capabilities(self, cluster: Cluster) -> frozenset[Capability]:
        """The kinds of fault that are available and allowed."""

    def machines(self, cluster: Cluster) -> Machines:
        """Empty where only the nodes' BMCs control them."""

    def client_prefix(self, cluster: Cluster) -> tuple[str, ...]:
        """A command prefix that starts a program where it reaches the cloud."""

    def client_address(self, cluster: Cluster) -> IPv4Address | None:
        """The address from which such a program reaches the backends, if that is known."""

    def guest_image(self, on_notice: Callable[[str], None]) -> Path:
        """The image of a drill's instance, if the operator names none."""

    def login_commands(self, file: Path) -> tuple[str, ...]:
        """The commands with which the operator lists the catalog."""


@asynccontextmanager
async def connected(location: Location, cluster: Cluster) -> AsyncIterator[Mapping[str, Node]]:
    """Yield all nodes by name, and close their connections afterwards.

    Controllers and arbitrators start connecting at once. The other nodes connect on demand, within the limits
    of ``nodes.pool``.
    """
    from fournines.transport.pipe import PipeNode
    from fournines.transport.pool import Pool

    transports = location.transports(cluster)
    pool, voters = Pool(), {node.name for node in cluster.voters}
    nodes = {name: PipeNode(transport) if name in voters else pool.node(PipeNode(pool.transport(transport)))
             for name, transport in transports.items()}
    for node in nodes.values():
        node.approach()
    try:
        yield nodes
    finally:
        await leave(nodes, transports)


async def leave(nodes: Mapping[str, Node], transports: Mapping[str, Transport]) -> None:
    """Close the nodes, then their transports."""
    await asyncio.gather(*(node.close() for node in nodes.values()))
    await asyncio.gather(*(transport.close() for transport in transports.values()))
