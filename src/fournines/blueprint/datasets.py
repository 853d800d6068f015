"""Dataset: data that a layer keeps on the nodes, with the commands that dump and load it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

ONE_LOAD = ("flock", "--wait", "600", "/run/lock/fournines-restore")
"""Goes before a command that loads data, because that of a killed restore may still be ending."""


@dataclass(frozen=True, slots=True)
class Dataset:
    """One file of a backup. The commands run as root, and have no secrets in their arguments."""

    name: str
    """Its file name in the archive. It is part of the archive format."""
    title: str
    """For messages: ``the databases``."""
    nodes: tuple[str, ...]
    """The nodes that can dump it, the preferred one first."""
    ready: tuple[str, ...]
    """Succeeds on a node that has the current data."""
    dump: tuple[str, ...]
    """Writes the file to standard output, while the service keeps running."""
    load: tuple[str, ...]
    """Reads the file from standard input. Running it again repairs an interrupted load."""
    traces: tuple[str, ...]
    """A directory, then tests for find(1). A node with a matching entry holds such data."""
    before: tuple[str, ...] = ()
    """The steps that would create the data anew. If there are any, the first node loads it before them,
    while its service is stopped. Otherwise the first ready node does."""
    harmless: str = ""
    """A regular expression. If set, the dump fails for any line on standard error that does not match."""
    empty: tuple[str, ...] = ()
    """Succeeds if the running service has no data, which may be on a disk that ``traces`` cannot see."""
    edit: Callable[[bytes], bytes] | None = None
    """Selects what to load from a small file."""
    is_complete: Callable[[Iterable[bytes]], bool] | None = None
    """Reads the file, if ``load`` would accept one that is cut short."""
    bulk: bool = False
    """It can be far larger than the rest, so the operator may leave it out."""
    changes_rarely: bool = False
    """Only operators change what is loaded from it, so the standby site's frequent copies reuse a dump."""
    active_passive: bool = False
    """Only the node that runs its service is ready."""


def pipeline(script: str, *arguments: str) -> tuple[str, ...]:
    """A shell command that fails if any part of it does. Values go in ``arguments``, as $1 and so on."""
    return ("bash", "-e", "-o", "pipefail", "-c", script, "bash", *arguments)
