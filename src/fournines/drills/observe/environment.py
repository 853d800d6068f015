"""Place: where a drill is run, with all that its runner needs of it. A lab and real hosts each make one."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol, TypeAlias

from fournines.blueprint.constraints import Precedence
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.resources import Resources
from fournines.blueprint.snapshot import Snapshot
from fournines.blueprint.volumes import FILE_SYSTEM
from fournines.cluster.timers import Chain, Timers
from fournines.cluster.topology import Cluster
from fournines.drills.model.drill import Capability, Target
from fournines.drills.model.settings import ClientSettings
from fournines.drills.model.tenant import TenantSettings
from fournines.drills.observe.liveness import LookAtWork, no_work
from fournines.drills.observe.quorum_groups import Majorities
from fournines.drills.observe.roles import Find
from fournines.drills.observe.rpc import RpcSettings
from fournines.engine.compile import Blueprint, exchange
from fournines.engine.observe import consulted, observe
from fournines.engine.verify import Checked, verify, verify_one
from fournines.findings import Finding, Severity
from fournines.layers import LAYERS
from fournines.nodes.channel import Door
from fournines.nodes.node import Node


class Machine(Protocol):
    """What a drill does to a machine; a part of the lab's driver. The verbs block, and do nothing where the
    machine already is as asked."""

    @property
    def name(self) -> str: ...

    @property
    def power(self) -> str:
        """``on``, ``off`` or ``frozen``."""
        ...

    def power_on(self) -> None: ...

    def wait_up(self, timeout_s: float = 120.0) -> None: ...

    def power_off(self) -> None: ...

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
    """The cluster at one moment: what is wrong with it, and what was seen. ``certain``: something that must
    not be is known to be, and not only not known to be absent. ``wanting`` are the invariants that must hold
    and have not been seen to."""

    findings: tuple[Finding, ...]
    snapshot: Snapshot
    certain: bool = False
    wanting: tuple[Invariant, ...] = ()

    @property
    def broken(self) -> tuple[Finding, ...]:
        """What must not be."""
        return tuple(finding for finding in self.findings if finding.severity is Severity.ERROR)


class LookAtHealth(Protocol):
    """Looks at the whole cluster; ``gently`` while clients are measured: one thing after another, and nothing
    that is costly."""

    async def __call__(self, *, gently: bool = True) -> Health: ...


Recheck: TypeAlias = Callable[[Sequence[Invariant]], Awaitable[Health | None]]
"""Asks only what these invariants depend on, one after the other: the health as far as the first tells that
still does not hold. None where all do, which says nothing of any other."""


PrepareTenant: TypeAlias = Callable[[Callable[[str], None]], Awaitable[TenantSettings]]
"""Finds or creates the tenant's resources. Its argument takes progress messages."""


async def no_recheck(wanting: Sequence[Invariant]) -> Health | None:
    """For a place that can only be looked at as a whole."""
    return None


async def nobody(target: Target, settings: ClientSettings) -> tuple[str, ...]:
    """For a place whose nodes say nothing of such roles."""
    return ()


@dataclass(frozen=True, slots=True)
class Place:
    """``doors`` and ``nodes`` reach every node past the networks that a drill may break. ``machines`` are
    those that something can be done to; ``can`` says what. ``client_prefix`` is put before the clients'
    command, to start them where the clients of the cloud are. ``clients`` makes their settings for a run's
    name. ``timers`` are those in force, for the record: name -> value as written; ``chains`` what follows
    from them, and ``views_apart_s`` how long Galera may take to give a member up. ``find`` asks who is a
    drill's target, ``work`` who consumes and who has sessions. ``majorities`` are watched.
    ``configuration``: node -> the files that we keep there. ``made_of``: node -> what a lab's driver made its
    machine of, none where they are real hosts. ``mounts``: directory -> device of the volumes that one node
    at a time may have. ``orders``: what Pacemaker has to start before what. ``recheck`` is a cheaper look
    than ``health``, at what that found wanting."""

    cluster: Cluster
    doors: Mapping[str, Door]
    nodes: Mapping[str, Node]
    health: LookAtHealth
    clients: Callable[[str], ClientSettings] = field(repr=False)
    machines: Mapping[str, Machine] = field(default_factory=dict)
    can: frozenset[Capability] = frozenset()
    client_prefix: tuple[str, ...] = ()
    timers: Mapping[str, str] = field(default_factory=dict)
    chains: tuple[Chain, ...] = ()
    views_apart_s: float = 3.0   # at a promise of 5 s
    find: Find = nobody
    work: LookAtWork = no_work
    majorities: Majorities = field(default_factory=dict)
    configuration: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    made_of: Mapping[str, str] = field(default_factory=dict)
    mounts: Mapping[str, str] = field(default_factory=dict)
    orders: tuple[Precedence, ...] = ()
    recheck: Recheck = no_recheck
    tenant: PrepareTenant | None = None
    rpc: RpcSettings | None = None

    @property
    def has_pacemaker(self) -> bool:
        """Whether something fences machines, and starts and stops what they run."""
        return "membership" in self.cluster.layers


def resources_of(cluster: Cluster, timers: Timers) -> Resources:
    """All that the layers ask Pacemaker to run."""
    asked = exchange(cluster, timers, LAYERS)
    return asked.resources + asked.service_resources


def mounts_of(asked: Resources) -> dict[str, str]:
    """directory -> device of the file systems that Pacemaker mounts."""
    return {each.parameters["directory"]: each.parameters["device"]
            for each in asked.primitives if each.agent == FILE_SYSTEM}


def health_of(blueprint: Blueprint, nodes: Mapping[str, Node]) -> LookAtHealth:
    """Looks at what ``verify`` looks at; see ``LookAtHealth``."""
    cheap = tuple(probe for probe in blueprint.probes if not probe.costly)
    left_out = {probe.name for probe in blueprint.probes if probe.costly}
    lighter = replace(blueprint, probes=cheap, invariants=tuple(
        each for each in blueprint.invariants
        if not any(probe in left_out for _, probe in consulted([each.holds], "", nodes))))

    async def look(*, gently: bool = True) -> Health:
        asked = lighter if gently else blueprint
        snapshot = await observe(nodes, asked.probes, gently=gently)
        return _health(verify(asked, snapshot), snapshot)

    return look


def recheck_of(blueprint: Blueprint, nodes: Mapping[str, Node]) -> Recheck:
    """For who waits: a look at everything starts a dozen programs on every node, also on one that boots."""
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
               if not item.judgement.truth and item.invariant.severity is Severity.ERROR]
    return Health(tuple(item.finding for item in checked if item.finding is not None), snapshot,
                  any(item.judgement.truth is False for item in wanting),
                  tuple(item.invariant for item in wanting))
