"""Jobs: whole life cycles of a tenant's resources, which run during a drill. Their options and records."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

TAG_PREFIX = "fournines-drill"
SETTLE_S, PAUSE_S = 300.0, 10.0
OVERDUE_S = 60.0
"""When one step of a job has taken this long, the next job starts beside it."""
PAUSE_JOBS, RESUME_JOBS = "pause jobs", "resume jobs"
"""The runner's commands to the client process."""
INTACT = "same"
NOT_LISTED = "cannot be listed"
"""In a sentence on what a run has left: it is unknown whether anything is."""


class JobKind(StrEnum):
    """The jobs, by their names in ``--job`` and in the services' descriptions."""

    VOLUME = "volume"
    BACKUP = "backup"
    IMAGE = "image"
    SERVER = "server"
    NETWORK = "network"
    STACK = "stack"
    LOAD_BALANCER = "load-balancer"
    DNS_RECORD = "dns-record"
    SECRET = "secret"  # noqa: S105
    OBJECT = "object"


@dataclass(frozen=True, slots=True)
class JobOptions:
    """The user's choices."""

    kinds: frozenset[JobKind] = frozenset()
    """Empty for the jobs of every service that the cloud has."""
    settle_s: float = SETTLE_S
    """How long an interrupted job may take to end, and any other job for one step."""
    pause_s: float = PAUSE_S
    """Between the end of a job and the start of the next."""
    clients: int = 1
    """How many jobs of each kind run at once."""


@dataclass(frozen=True, slots=True)
class JobSettings:
    """What the client process needs to run jobs."""

    kinds: Sequence[str]
    transitional: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """For each kind of resource, the states that it leaves by itself, in lower case."""
    settle_s: float = SETTLE_S
    pause_s: float = PAUSE_S
    clients: int = 1
    flavor: str = ""
    """The name or ID of the servers' flavor. Empty for the smallest."""
    optional: bool = False
    """Whether a job that fails before the fault is left out, instead of ending the drill."""
    network: str = ""
    """The name or ID of an existing network for servers and load balancers. Empty for a new one."""


@dataclass(frozen=True, slots=True)
class Job:
    """The record of one job. Times are on the clock of the operations."""

    kind: str
    number: int
    began_s: float
    step: str = ""
    """What it does now, or did last."""
    step_began_s: float = 0.0
    seen: str = ""
    """The last state that it saw in that step, such as ``volume ID is creating``."""
    ended_s: float | None = None
    """When it had succeeded, or had failed and deleted all its resources. None if it never got there."""
    error: str = ""
    """The step that failed, and why."""
    failed_s: float | None = None
    slowest: str = ""
    """The longest of its completed steps, with the last state seen in it."""
    slowest_s: float = 0.0
    contents: str = ""
    """``INTACT`` or ``OTHER_BYTES``, if it has read its data back."""
    throttled_s: float = 0.0
    """How long it has waited after status 429, including a wait that has not ended."""

    @property
    def name(self) -> str:
        return f"{self.kind} job {self.number}"

    @property
    def doing(self) -> str:
        """The current step, with the last state seen in it."""
        return f"{self.step} ({self.seen})" if self.seen else self.step


def tag_of(run: str) -> str:
    """The prefix of the names of a run's resources. It is valid in host, stack and zone names.

    ``run`` is ``run_TIME_UNIQUE``, where the time is that in the name of the run's folder.
    """
    stamp = run.removeprefix("run_").partition("_")[0]
    return f"{TAG_PREFIX}-{stamp}-{hashlib.sha256(run.encode()).hexdigest()[:4]}"
