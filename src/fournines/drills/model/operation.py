"""Client requests and their outcomes. All times are seconds on one monotonic clock."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from fournines.drills.model.jobs import Job

THROTTLED = "status 429"
"""The error of a request that the cloud's rate limit refused."""


class Outcome(StrEnum):
    """The result of a request. An error that does not prove failure is ``UNKNOWN``."""

    OK = "ok"             # acknowledged
    FAIL = "fail"         # certainly did not happen
    UNKNOWN = "unknown"   # may or may not have happened


@dataclass(frozen=True, slots=True)
class Operation:
    """One request of one client."""

    path: str
    """The client path."""
    op: str
    """The kind of request, such as ``insert``."""
    number: int
    value: str
    intended_s: float
    """When it was due. Latency counts from here, so that a delayed client hides no stall."""
    sent_s: float | None
    """None if it was never sent."""
    done_s: float | None
    """None if it never ended."""
    outcome: Outcome
    error: str = ""
    """The class of the error."""
    result: str = ""
    """What an acknowledged request returned, such as the node that took an insert or the value that it
    replaced.
    """

    @property
    def latency_s(self) -> float | None:
        """From when it was due until it ended."""
        return None if self.done_s is None else self.done_s - self.intended_s

    @property
    def is_throttled(self) -> bool:
        """Whether a rate limit refused it, which shows neither service nor an outage."""
        return self.outcome is Outcome.FAIL and self.error == THROTTLED


@dataclass(frozen=True, slots=True)
class Pooled:
    """The state of a pool's idle connections at the end of the run."""

    works: int
    broken: int
    """Closed connections, which a pool's pre-ping detects at once."""
    silent: int
    """Connections that neither respond nor close."""


class ImageState(StrEnum):
    """The state of an uploaded image at the end of the run."""

    GOOD = "good"
    MISSING = "missing"
    CORRUPT = "corrupt"   # differs from the upload
    UNREAD = "unread"     # could not be downloaded


OTHER_BYTES, NOT_AT_ONCE = "other bytes", "not readable at once"
"""Results of the download that directly follows an acknowledged upload."""


@dataclass(frozen=True, slots=True)
class StoredImage:
    """What an upload has left in Glance."""

    copies: int
    """The number of images with its name."""
    state: ImageState


class IndexedOperations(Sequence[Operation]):
    """Operations of which one path can be read without the others."""

    @abstractmethod
    def of(self, path: str) -> tuple[Operation, ...]:
        """As ``History.of``."""

    @property
    @abstractmethod
    def paths(self) -> tuple[str, ...]:
        """As ``History.paths``."""


@dataclass(frozen=True, slots=True)
class History:
    """Everything that the clients recorded."""

    operations: Sequence[Operation] = ()
    """In the order in which they were due."""
    received: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """For each path, the values that were consumed or read back, with duplicates."""
    drained: Mapping[str, bool] = field(default_factory=dict)
    """For each path, whether its queue or volume was read to the end."""
    pooled: Mapping[str, Pooled] = field(default_factory=dict)
    """For each path, its connection pool."""
    images: Mapping[str, StoredImage] = field(default_factory=dict)
    """For the value of each upload, what it has left."""
    objects: Mapping[str, StoredImage] = field(default_factory=dict)
    """The same for uploads to Swift."""
    jobs: tuple[Job, ...] = ()
    """The last record of each job, in the order in which they began."""

    def of(self, path: str) -> tuple[Operation, ...]:
        """The operations of one path."""
        if isinstance(self.operations, IndexedOperations):
            return self.operations.of(path)
        return tuple(item for item in self.operations if item.path == path)

    @property
    def paths(self) -> tuple[str, ...]:
        """Every path, in the order of its first operation."""
        if isinstance(self.operations, IndexedOperations):
            return self.operations.paths
        return tuple(dict.fromkeys(item.path for item in self.operations))
