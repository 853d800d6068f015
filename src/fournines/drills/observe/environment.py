"""The environment of a drill: everything that the runner needs from a lab or from real hosts."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field, replace
from typing import Protocol, TypeAlias

from fournines.blueprint.constraints import Precedence
from fournines.blueprint.contribution import Invariant, Members
from fournines.blueprint.resources import Resources
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.volumes import FILE_SYSTEM
from fournines.cluster.timers import Chain, Timers
from fournines.cluster.topology import Cluster
from fournines.drills.model.drill import Capability, Target
from fournines.drills.model.jobs import JobSettings
from fournines.drills.model.settings import ClientSettings
from fournines.drills.model.tenant import TenantSettings
from fournines.drills.observe.liveness import WorkProbe, no_work
from fournines.drills.observe.quorum_groups import Majorities
from fournines.drills.observe.roles import Find
from fournines.drills.observe.rpc import RpcSettings
from fournines.engine.compile import Blueprint, exchange
from fournines.engine.observe import consulted, observe, observe_paced
from fournines.engine.verify import Checked, verify, verify_one
from fournines.findings import Finding, Severity
from fournines.layers import LAYERS
from fournines.transport.channel import Transport
from fournines.transport.node import Node

_TIMEOUT = re.compile(r"no answer \([^;]*(not done within|timed out|no response within)")


class Powered(Protocol):
    """A machine whose power can be switched. Its methods block and are idempotent."""

    @property
    def name(self) -> str: ...

    @property
    def power(self) -> str:
        """``on``, ``off`` or ``frozen``."""
        ...

    def power_on(self) -> None: ...

    def wait_up(self, timeout_s: float = 120.0) -> None: ...

    def power_off(self) -> None: ...


class Machine(Powered, Protocol):
    """The part of the lab's driver that drills use."""

    def freeze(self) -> None: ...

    def thaw(self) -> None: ...

    def throttle(self, percent: int) -> None: ...

    @property
    def throttled(self) -> int: ...

    def cut(self, network: str) -> None: ...

    def heal(self, network: str) -> None: ...

    def has_link(self, network: str) -> bool: ...

    def console(self, lines: int = 0) -> str: ...


@dataclass(frozen=True, slots=True)
class Health:
    """The cluster's state at one moment."""

    findings: tuple[Finding, ...]
    snapshot: Snapshot
    certain: bool = False
    """An invariant is known to be violated, not merely unknown."""
    wanting: tuple[Invariant, ...] = ()
    """The mandatory invariants that are violated or unknown."""
    timed_out: bool = False
    """Every violation is a probe that timed out, which a saturated lab host can cause."""

    @property
    def broken(self) -> tuple[Finding, ...]:
        """The findings that are errors."""
        return tuple(finding for finding in self.findings if finding.severity is Severity.ERROR)


class HealthProbe(Protocol):
    """Checks the whole cluster.

    ``gently`` is for use during a measurement: one probe at a time, and no costly ones.
    """

    async def __call__(self, *, gently: bool = True) -> Health: ...


Recheck: TypeAlias = Callable[[Sequence[Invariant]], Awaitable[Health | None]]
"""Checks only these invariants, in turn, and returns the health at the first that fails.

None if all hold, which says nothing about the others.
"""


PrepareTenant: TypeAlias = Callable[[Callable[[str], None]], Awaitable[TenantSettings]]
"""Finds or creates the tenant's resources. Its argument takes progress messages."""


async def no_recheck(wanting: Sequence[Invariant]) -> Health | None:
    """For an environment that supports only a full check."""
    return None


async def no_holders(target: Target, settings: ClientSettings) -> tuple[str, ...]:
    """For an environment whose nodes report no roles."""
    return ()


@dataclass(frozen=True, slots=True)
class Environment:
    """Where a drill runs."""

    cluster: Cluster
    transports: Mapping[str, Transport]
    """The transport to each node. It bypasses the networks that a drill may break."""
    nodes: Mapping[str, Node]
    """The agent on each node, over the same transports."""
    health: HealthProbe
    clients: Callable[[str], ClientSettings] = field(repr=False)
    """Returns the clients' settings for a run's name."""
    machines: Mapping[str, Machine] = field(default_factory=dict)
    """The machines whose power and links can be controlled."""
    can: frozenset[Capability] = frozenset()
    """The capabilities that are available and allowed."""
    client_prefix: tuple[str, ...] = ()
    """A command prefix that starts a program on the clients' network."""
    timers: Mapping[str, str] = field(default_factory=dict)
    """The effective timers as text, for the record."""
    chains: tuple[Chain, ...] = ()
    """The timer chains that follow from them."""
    views_apart_s: float = 3.0
    """How long Galera may take to evict a member. The default is for a recovery target of 5 s."""
    find: Find = no_holders
    """Resolves a drill's target."""
    work: WorkProbe = no_work
    """Reads queue consumers, database sessions and agent heartbeats."""
    majorities: Majorities = field(default_factory=dict)
    """The quorum groups to sample."""
    configuration: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The paths of the managed files on each node."""
    made_of: Mapping[str, str] = field(default_factory=dict)
    """The lab driver of each node. Empty for real hosts."""
    mounts: Mapping[str, str] = field(default_factory=dict)
    """The device for each directory that only one node may mount."""
    orders: tuple[Precedence, ...] = ()
    """Pacemaker's ordering constraints."""
    recheck: Recheck = no_recheck
    """Cheaper than ``health``, for the invariants that failed there."""
    tenant: PrepareTenant | None = None
    """None if there are no tenant paths."""
    rpc: RpcSettings | None = None
    """None if there is no RPC path."""
    reopen: Callable[[], AbstractAsyncContextManager[Environment]] | None = None
    """Reads the cluster file again, after a command that may have changed it or replaced nodes."""
    resume: Callable[[str], Awaitable[bool]] | None = None
    """Returns a compute to service that may have been fenced, and whether that succeeded."""
    jobs: JobSettings | None = None
    """None if no jobs run."""
    bmcs: Mapping[str, Powered] = field(default_factory=dict)
    """The real hosts whose power can be switched."""
    members: Sequence[Members] = ()
    """The members of each layer, and how many it needs."""
    pinned: Mapping[str, int] = field(default_factory=dict)
    """The lab host's core of each machine that can use only one."""

    @property
    def powered(self) -> Mapping[str, Powered]:
        """The machines whose power can be switched, in a lab or not."""
        return {**self.machines, **self.bmcs}

    @property
    def has_pacemaker(self) -> bool:
        """Whether Pacemaker fences nodes and manages their services."""
        return "membership" in self.cluster.layers


def resources_of(cluster: Cluster, timers: Timers) -> Resources:
    """The Pacemaker resources of all layers."""
    asked = exchange(cluster, timers, LAYERS)
    return asked.resources + asked.service_resources


def mounts_of(asked: Resources) -> dict[str, str]:
    """The device of each directory that Pacemaker mounts."""
    return {each.parameters["directory"]: each.parameters["device"]
            for each in asked.primitives if each.agent == FILE_SYSTEM}


def health_of(blueprint: Blueprint, nodes: Mapping[str, Node], *, paced: bool = False) -> HealthProbe:
    """The checks of ``verify``, as a ``HealthProbe``. ``paced`` selects ``observe_paced``."""
    cheap = tuple(probe for probe in blueprint.probes if not probe.costly)
    left_out = {probe.name for probe in blueprint.probes if probe.costly}
    invariants = []
    for invariant in blueprint.invariants:
        needed = {probe for _, probe in consulted([invariant.holds], "", nodes)}
        if needed.isdisjoint(left_out):
            invariants.append(invariant)
    lighter = replace(blueprint, probes=cheap, invariants=tuple(invariants))

    async def check(*, gently: bool = True) -> Health:
        asked = lighter if gently else blueprint
        snapshot = await (observe_paced(nodes, asked.probes) if paced
                          else observe(nodes, asked.probes, gently=gently))
        return _health(verify(asked, snapshot), snapshot)

    return check


def recheck_of(blueprint: Blueprint, nodes: Mapping[str, Node]) -> Recheck:
    """Re-check only the failing invariants.

    A full check starts a dozen processes per node, even on booting nodes.
    """
    async def recheck(wanting: Sequence[Invariant]) -> Health | None:
        for index, invariant in enumerate(wanting):
            snapshot = await observe(nodes, blueprint.probes, consulted([invariant.holds], "", nodes))
            health = _health([verify_one(invariant, snapshot)], snapshot)
            if health.broken:
                return replace(health, wanting=tuple(wanting[index:]))
        return None

    return recheck


def _health(checked: Sequence[Checked], snapshot: Snapshot) -> Health:
    wanting = [item for item in checked
               if not item.evaluation.truth and item.invariant.severity is Severity.ERROR]
    violations = [item.evaluation.because for item in wanting if item.evaluation.truth is False]
    return Health(tuple(item.finding for item in checked if item.finding is not None), snapshot,
                  bool(violations), tuple(item.invariant for item in wanting),
                  bool(violations) and all(map(_TIMEOUT.search, violations)))
