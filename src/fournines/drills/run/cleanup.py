"""What ``drill cleanup`` has found in one project, and its deletion."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from fournines.drills.clients.fixture_process import run_listed_removal
from fournines.drills.model.names import Listed
from fournines.drills.model.settings import KeystoneSettings
from fournines.drills.run.preflight import Progress


@dataclass(frozen=True, slots=True)
class Cleanup:
    """Only ``resources`` are deleted, by their IDs."""

    project: str
    account: KeystoneSettings
    resources: tuple[Listed, ...]
    unlisted: tuple[str, ...] = ()
    """A sentence on each kind of resource that could not be listed."""
    records: tuple[Path, ...] = ()
    """The runs' ``created.json``, which go once nothing is left."""
    unrecorded: tuple[str, ...] = ()
    """The tags of runs that this host knows nothing of. They may still be running."""
    prefix: Sequence[str] = ()
    """A command that starts a program on the clients' network."""


async def carry_out(cleanup: Cleanup, progress: Progress) -> tuple[str, ...]:
    """Returns a sentence on each resource that is left, and on each kind that is unknown."""
    left = cleanup.unlisted
    if cleanup.resources:
        left = await run_listed_removal(cleanup.prefix, cleanup.account, cleanup.resources, progress) + left
    if not left:
        for record in cleanup.records:
            record.unlink(missing_ok=True)
    return left
