"""Lifecycle: what a layer does in each operation on a running cluster.

An operation runs its phases in the order of their definition here, and within a phase the layers in start
order.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, fields
from enum import Enum, auto
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from fournines.blueprint.contribution import Invariant
    from fournines.blueprint.operation import Work
    from fournines.blueprint.requests import Run
    from fournines.blueprint.steps import Step
    from fournines.cluster.topology import Cluster
    from fournines.layers.common.availability import ModelService
    from fournines.layers.common.departure import Departure
    from fournines.layers.common.site import Site

Below: TypeAlias = "Mapping[str, Sequence[ModelService]]"
"""The services of the layers that start earlier, by layer."""


@dataclass(frozen=True, slots=True)
class Skip:
    """The layer takes no part."""

    why: str


class Drain(Enum):
    """The phases of a drain. The node is marked as drained after the first."""

    HAND_OVER = auto()   # roles that the mark would move as in a failure
    REQUESTS = auto()
    SCHEDULING = auto()  # complete on all computes of a batch before any instance moves
    INSTANCES = auto()
    ROUTERS = auto()
    DATA = auto()
    PACEMAKER = auto()   # last, so that a node is fenced for as long as it has work


class Resume(Enum):
    """The phases of a resume. The node's mark is removed after the last."""

    PACEMAKER = auto()
    DISKS = auto()
    CLIENTS = auto()
    RECOVERY = auto()    # a compute is watched before it gets instances
    INSTANCES = auto()


class Prepare(Enum):
    """The phases of a departure while a removed node still runs."""

    CHECK = auto()
    INSTANCES = auto()
    DATA = auto()        # last, because it takes long, and the earlier ones may refuse


class Forget(Enum):
    """The phases of a departure once the node's services have stopped."""

    MEMBERS = auto()
    DISKS = auto()       # cannot be undone
    RECORDS = auto()


class Shutdown(Enum):
    """The phases of a shutdown of the cluster, on each node, before any service stops."""

    RECOVERY = auto()    # no other compute could take the instances
    JOBS = auto()
    GUESTS = auto()


class Start(Enum):
    """The phases of the start that follows, on each node, once the control plane serves."""

    RECOVERY = auto()
    GUESTS = auto()


class Reset(Enum):
    """The phases in which a restore prepares the nodes that kept running."""

    AGENTS = auto()
    SWITCHES = auto()


def emptying(*directories: str) -> str:
    """For ``Stop.erase``: a command that empties those of the directories that exist."""
    return " && ".join(f"{{ [ ! -d {each} ] || find {each}/ -mindepth 1 -delete; }}" for each in directories)


@dataclass(frozen=True, slots=True)
class Stop:
    """How the services of a removed node stop, and those of all nodes in a shutdown. Layers stop in the
    reverse order of their start."""

    first: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The units of a removed node that stop before those of any layer, by the name of their step."""
    keep: tuple[str, ...] = ()
    """The units that keep running."""
    shutdown: Mapping[Shutdown, Callable[[Site, str], Work]] = field(default_factory=dict)
    start: Mapping[Start, Callable[[Site, str], Work]] = field(default_factory=dict)
    """A layer without these starts at boot, and its members are awaited before any of them runs."""
    hold: Callable[[Site, tuple[str, ...]], Work] | None = None
    """After the phases of a shutdown: keeps the layer from reacting to the loss of these nodes."""
    release: Callable[[Site, tuple[str, ...], float], Work] | None = None
    """Undoes it when these nodes have booted. It may wait that many seconds for their services."""
    erase: str = ""
    """A shell command that leaves any stopped node without the layer's data, as a restore needs it. It runs
    when a site becomes the standby."""


@dataclass(frozen=True, slots=True)
class Restore:
    """What a restore does besides loading ``Layer.datasets``."""

    before: Mapping[Reset, Callable[[Site], Work]] = field(default_factory=dict)
    """Before anything is installed."""
    held_back: Callable[[Cluster], Sequence[str]] | None = None
    """The steps of an apply that must wait until all datasets are loaded."""
    repeated: tuple[str, ...] = ()
    """The steps of an apply that run even if the loaded data satisfy them."""
    after: Callable[[Site], Work] | None = None
    """Once the services run."""
    last: tuple[str, ...] = ()
    """The steps of an apply that wait until the restore has finished. No other step may need them."""


@dataclass(frozen=True, slots=True)
class Migrations:
    """The schema changes of an upgrade."""

    expand: Callable[[Site, str, tuple[Step, ...]], tuple[Step, ...]]
    """Rewrites the steps of an apply for the time in which that node is upgraded, and others are not."""
    holds_meanwhile: Callable[[Invariant], bool]
    """Whether an invariant is checked in that time."""
    finish: Callable[[Site], Work]
    """Once no node has old code."""
    checks: Callable[[Site], Sequence[Run]] | None = None
    """Upstream's ``upgrade check`` commands, for a controller that has the new code but does not run it."""
    false_alarms: tuple[str, ...] = ()
    """The names of single checks that fail on a healthy cloud."""


@dataclass(frozen=True, slots=True)
class Daemon:
    """A unit that runs OpenStack's code, and so moves when the release changes."""

    unit: str
    nodes: tuple[str, ...]
    group: str
    """A group moves after the one before it has moved on all nodes."""
    can_return: bool = False
    """It may run beside old servers for long, and writes nothing that they cannot read."""
    pins_rpc: bool = False
    """It keeps the RPC version of the oldest peer that it saw, until it is restarted."""


@dataclass(frozen=True, slots=True)
class Upgrade:
    """How it takes package updates. By default its services keep running, and restart afterwards."""

    stop_first: bool = False
    """Its services load code long after their start, so they stop before their files change."""
    resume_first: bool = False
    """It refuses an apply while a node is drained."""
    uses_schemas: bool = False
    """Migrations are completed only when no node has an update left for it."""
    migrations: Migrations | None = None
    daemons: Callable[[Cluster], Sequence[Daemon]] | None = None
    """In upstream's order."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Lifecycle:
    """Every entry is required: a layer says what it does, or why it does nothing."""

    drain: Mapping[Drain, Callable[[Site, str], Work]] | Skip
    """The functions get the node's name, also if the layer has nothing on that node."""
    resume: Mapping[Resume, Callable[[Site, str], Work]] | Skip
    depart: Mapping[Prepare | Forget, Callable[[Site, Departure], Work]] | Skip
    stop: Stop | Skip
    restore: Restore | Skip
    upgrade: Upgrade
    availability: Callable[[Cluster, Below], Sequence[ModelService]] | Skip
    """Its services, for ``audit --spof``."""

    def __post_init__(self) -> None:
        for each in fields(self):
            if getattr(self, each.name) in (None, {}, Restore(), Skip("")):
                raise ValueError(f"a layer's entry {each.name} is empty: write Skip with the reason")
