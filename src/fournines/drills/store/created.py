"""``created.json``: which cloud may still have resources of a run. It is removed once they are deleted.

A running drill holds a lock on the file, so that ``drill cleanup`` leaves its resources alone.
"""

from __future__ import annotations

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from fournines.drills.model.jobs import TAG_PREFIX
from fournines.drills.model.stored import parse
from fournines.drills.store.reader import read_values
from fournines.drills.store.writer import RunFolder

CREATED = "created.json"


@dataclass(frozen=True, slots=True)
class Created:
    """Where a run creates resources. It has no secret."""

    cloud: str
    """The name in clouds.yaml. Empty if the environment had the credentials."""
    region: str
    auth_url: str
    project_id: str
    tag: str
    service_types: tuple[str, ...]

    def __post_init__(self) -> None:
        if not self.tag.startswith(f"{TAG_PREFIX}-"):   # drill cleanup deletes what has it
            raise ValueError(f"its tag does not begin with {TAG_PREFIX}-")


@contextmanager
def creating(folder: RunFolder, created: Created) -> Iterator[None]:
    """Write the record durably, and hold its lock."""
    folder.write(CREATED, created)
    with (folder.path / CREATED).open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def is_running(record: Path) -> bool:
    """Whether the drill that wrote the record still runs."""
    with record.open() as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def records(runs: Path) -> dict[Path, Created]:
    """The records below ``runs``, by file. Raises ``DrillError`` for an invalid one."""
    return {path: read_values(path, partial(parse, Created))
            for path in sorted(runs.glob(f"*/{CREATED}"))}
