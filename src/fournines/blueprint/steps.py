"""Steps, gates and services: what a layer runs, in which order, and how success is checked."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from fournines.blueprint.predicate import Predicate
from fournines.blueprint.requests import Request
from fournines.blueprint.snapshot import Probe, Snapshot


class On(StrEnum):
    """On which of a step's nodes, and how many at a time."""

    FIRST = "first"       # only the first node
    REST = "rest"         # all but the first, together
    EACH = "each"         # all, together
    ROLLING = "rolling"   # all, one at a time, each followed by the gate; compute-only nodes in batches


@dataclass(frozen=True, slots=True)
class Remaining:
    """How much is left to move."""

    amount: float
    """Any number that falls while data move."""
    text: str
    """For the operator: ``instances left: 12``."""


@dataclass(frozen=True, slots=True)
class Meter:
    """Measures the progress of a long wait. Its probe runs only during that wait."""

    probe: Probe
    read: Callable[[Snapshot, str], Remaining | None]
    """From the probe's values, for the node that waits, which is empty for an invariant. None if unknown."""

    @staticmethod
    def counting(probe: Probe, things: str) -> Meter:
        """For a probe whose value, on any node that knows it, is the number of things that are left."""
        def read(snapshot: Snapshot, node: str) -> Remaining | None:
            return next((Remaining(count, f"{things} left: {count:,}")
                         for count in snapshot.known(probe.name).values() if isinstance(count, int)), None)

        return Meter(probe, read)


@dataclass(frozen=True, slots=True)
class Gate:
    """Wait until ``holds`` is true, and fail after ``timeout_s``."""

    holds: Predicate
    timeout_s: float
    meter: Meter | None = None
    """With it, the timeout counts from the last progress."""
    for_work: bool = False
    """It waits for tenants' jobs. The operator may set a time after which the step goes on regardless."""


@dataclass(frozen=True, slots=True)
class Step:
    """One operation. On each node the engine checks ``unless`` and ``only_if``, runs ``do``, and waits for
    ``until``."""

    name: str
    """Its identifier in plans and journals. It starts with the layer: ``database: create the user``."""
    on: On
    do: Mapping[str, tuple[Request, ...]]
    """The requests for each node. Its order is the order of the nodes."""
    why: str
    """The reason, for plans."""
    unless: Predicate | None = None
    """Where it holds, there is nothing to do."""
    only_if: Predicate | None = None
    """The precondition. If it is false or unknown just before acting, the step fails on that node."""
    refusal: str = ""
    """The remedy for a failed precondition."""
    until: Gate | None = None
    """The gate after the requests."""
    needs: tuple[str, ...] = ()
    """The names of the steps that must run first."""
    alone: bool = False
    """Never run at the same time as another such step or a rolling step."""
    trailing: bool = False
    """Later layers do not wait for it, so it may need their steps."""
    unit: str = ""
    """The unit of a ``Service`` that it restarts or reloads, if it writes that unit's stamp."""
    handover: Mapping[str, Step] = field(default_factory=dict)
    """By node: a FIRST step that moves its role away just before the requests. It is left out unless its
    precondition holds, so that a broken cluster can still be repaired."""
    group: str = ""
    """Rolling steps of one group change each node together, unless they wait for each other."""
    notice: str = ""
    """What tenants notice of it, for plans. Empty if other members take over."""
    pause: Mapping[str, Pause] = field(default_factory=dict)
    """By node: how its running jobs finish before the requests. Only for a member that is ready."""
    vital: bool = False
    """Its failure on a compute-only node stops the later steps on all nodes."""
    watched: Mapping[str, str] = field(default_factory=dict)
    """The nodes on which a crash of ``unit`` undoes its restart, each with its own settings as text. Of the
    nodes with equal settings, only the first is watched beyond the gate."""


@dataclass(frozen=True, slots=True)
class Pause:
    """Keeps new work away from a member while it is changed."""

    hold: Step
    """A FIRST step whose gate waits for the running jobs. It is left out unless its precondition holds."""
    release: Mapping[str, tuple[Request, ...]]
    """For the node that ran ``hold``: what undoes it. It also runs after a failure or Ctrl-C."""


# The names of the steps that the engine derives. Layers refer to those steps only through these functions,
# and to any other step through the constant or function that names it.
def layer_of(step: str) -> str:
    """The layer in a step's name."""
    return step.partition(": ")[0]


def files_of(layer: str) -> str:
    """The step that writes the layer's files that belong to no service."""
    return f"{layer}: write files"


def start_of(layer: str, unit: str) -> str:
    """The step that starts a service."""
    return f"{layer}: start {unit}"


def restart_of(layer: str, resource: str) -> str:
    """The step that restarts or reloads a service, or a resource of Pacemaker."""
    return f"{layer}: restart {resource}"


def late_start_of(layer: str, unit: str) -> str:
    """The step that starts a service on the nodes in its ``starts_last``."""
    return f"{start_of(layer, unit)} on the joining nodes"


class OnChange(StrEnum):
    """What a running unit needs after one of its files changes."""

    RESTART = "restart"
    RELOAD = "reload"


@dataclass(frozen=True, slots=True)
class JointRestart:
    """A change that members cannot take in turn, because those with it cannot talk to those without it."""

    unless: Predicate
    """The member already has the change."""
    why: str
    """The reason and the outage, for plans."""
    needs: tuple[str, ...] = ()
    """The steps that must run first, such as a precondition."""


@dataclass(frozen=True, slots=True)
class LiveChange:
    """A change to one file that running members take without a restart, and regardless of ``others_ok``."""

    path: str
    applies: Predicate
    """The member runs without the change, and it is of that kind. Must stay true until ``load`` has run."""
    load: tuple[Request, ...]
    """What to run after the file is written."""
    why: str
    until: Gate


@dataclass(frozen=True, slots=True)
class Service:
    """A systemd unit that is kept enabled and running with its current files.

    The engine derives its steps, including ``start_of`` and the rolling ``restart_of``. If the latter only
    reloads, a restart for its unit files precedes it.
    """

    unit: str
    nodes: tuple[str, ...]
    files: tuple[str, ...]
    """Its configuration, as paths among the layer's files."""
    ready: Gate
    """The gate after a start, restart or reload."""
    others_ok: Predicate | None = None
    """Must hold before a running member is changed."""
    may_start: Predicate | None = None
    """Must hold before a member is started or restarted."""
    refusal: str = ""
    """The remedy if one of those two fails, other than bringing members back."""
    on_change: OnChange = OnChange.RESTART
    effective: Predicate | None = None
    """The member reports the current configuration as effective. It is awaited after a change. Where it is
    false, the member is changed regardless of its stamp."""
    start_rolling: bool = False
    """Start stopped members one at a time, not all at once."""
    needs: tuple[str, ...] = ()
    """The steps that must run before it is started."""
    before_change: tuple[str, ...] = ()
    """The steps that must run before a running member is changed."""
    former_files: tuple[str, ...] = ()
    """Files that earlier versions of Fournines listed in ``files``. Their stamps stay valid, so that dropping
    a file from the list restarts nothing."""
    joint_restart: JointRestart | None = None
    """Restart all members at once with their new files, before any other step acts on the unit."""
    starts_last: tuple[str, ...] = ()
    """The nodes on which it starts only after the running members have their new files."""
    before_last: tuple[str, ...] = ()
    """Further steps that must run before it starts on those."""
    live_change: LiveChange | None = None
    """Takes the place of the restart where it applies, unless other files have changed too."""
    group: str = ""
    """The units of a group restart together on each node. Only for those that need no quorum or order."""
    notice: str = ""
    """The ``Step.notice`` of its restart."""
    dependents: tuple[tuple[str, Predicate], ...] = ()
    """The units that systemd restarts with it, and when each is ready. A restart awaits those that run."""
