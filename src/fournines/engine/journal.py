"""The journal: one file per apply, with a line of JSON per event. Each line is flushed to disk at once."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path

from fournines.bounded import read_lines
from fournines.durable import PRIVATE_FILE, make_private_directory
from fournines.engine.events import (
    CARRIED_OUT,
    ActionBegan,
    ActionDone,
    ActionFailed,
    ActionSkipped,
    ApplyEnded,
    Event,
)
from fournines.errors import FourninesError

_SHOWN = 5
_FLAGS = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_APPEND | os.O_CLOEXEC
_ENDS_AN_ACTION = frozenset(kind.__name__ for kind in (ActionDone, ActionFailed, ActionSkipped))


class Journal:
    """A private journal file in the cluster's state directory, created at the first event."""

    def __init__(self, state: Path) -> None:
        self.path = state / "journal" / f"{datetime.now(UTC):%Y%m%dT%H%M%S.%fZ}.jsonl"
        self._descriptor = -1

    def write(self, event: Event) -> None:
        """Append the event and flush it to disk. Raises ``FourninesError``."""
        at = datetime.now(UTC).isoformat(timespec="milliseconds")
        line = json.dumps({"at": at, "event": type(event).__name__, **asdict(event)})
        try:
            if self._descriptor < 0:
                make_private_directory(self.path.parent)
                self._descriptor = os.open(self.path, _FLAGS, PRIVATE_FILE)
            os.write(self._descriptor, line.encode() + b"\n")
            os.fsync(self._descriptor)
        except OSError as problem:
            raise FourninesError(f"{self.path}: {problem.strerror}",
                                 hint="apply needs its journal: free space, or make it writable") from problem

    def __enter__(self) -> Journal:
        return self

    def __exit__(self, *_: object) -> None:
        if self._descriptor >= 0:
            os.close(self._descriptor)


@dataclass(frozen=True, slots=True)
class LastRun:
    """The most recent apply, according to its journal."""

    began: str
    """The time of its first event."""
    outcome: str
    """That of ``ApplyEnded``, or ``killed`` if there is no such event."""
    under_way: tuple[str, ...]
    """The actions that began and did not succeed, as ``STEP on NODE``."""

    @property
    def resumes(self) -> str:
        """A sentence about where it stopped, or an empty string if it completed."""
        if self.outcome in CARRIED_OUT:
            return ""
        more = f" and {len(self.under_way) - _SHOWN} more" if len(self.under_way) > _SHOWN else ""
        where = f" during: {', '.join(self.under_way[:_SHOWN])}{more}" if self.under_way else ""
        return f"the apply of {self.began} was not completed ({self.outcome}){where}"


def last_run(state: Path) -> LastRun | None:
    """The most recent apply of the cluster, or None."""
    folder = state / "journal"
    paths = sorted(folder.glob("*.jsonl")) if folder.is_dir() else []
    for path in reversed(paths):
        if entries := list(_entries(path)):
            return _last_run(entries)
    return None


def _entries(path: Path) -> Iterator[Mapping[str, object]]:
    try:
        for line in read_lines(path):
            try:
                entry = json.loads(line.decode(errors="replace"))
            except (ValueError, RecursionError):   # a partial line from a power cut
                continue
            if isinstance(entry, dict):
                yield entry
    except OSError as problem:
        raise FourninesError(f"the journal {path} cannot be read: {problem.strerror}",
                             hint="make it readable, or move it away if it is damaged") from None


def _last_run(entries: list[Mapping[str, object]]) -> LastRun:
    under_way: dict[tuple[object, object], str] = {}
    outcome = "killed"
    for entry in entries:
        key = (entry.get("step"), entry.get("node"))
        if entry.get("event") == ActionBegan.__name__:
            under_way[key] = f"{key[0]} on {key[1]}"
        elif entry.get("event") in _ENDS_AN_ACTION:
            failed = entry.get("event") == ActionFailed.__name__
            if not failed:
                under_way.pop(key, None)
        elif entry.get("event") == ApplyEnded.__name__:
            outcome = str(entry.get("outcome"))
    return LastRun(str(entries[0].get("at")), outcome, tuple(under_way.values()))
