"""A node's directory of backup archives. Uses only the standard library."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from fournines.on_node.backup.archive_writer import SUFFIX

RESERVE_BYTES = 5 << 30
_WORD = "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}"
NAME = f"(?P<cluster>{_WORD})-(?P<stamp>[0-9]{{8}}T[0-9]{{6}}Z)-(?P<node>{_WORD}){re.escape(SUFFIX)}"
"""A regular expression for the file name of a scheduled backup."""


class Failed(Exception):
    """The archive was not stored."""


def is_of(name: str, cluster: str, node: str) -> bool:
    """Whether a file has the name of an archive that this controller wrote."""
    match = re.fullmatch(NAME, name)
    return match is not None and (match["cluster"], match["node"]) == (cluster, node)


def refuse_full(directory: Path, more_bytes: int) -> None:
    """A database or instances may be on the same file system, so a tenth of it, up to 5 GiB, stays free."""
    usage = shutil.disk_usage(directory)
    if usage.free - more_bytes < min(usage.total // 10, RESERVE_BYTES):
        raise Failed(f"{directory} has only {usage.free >> 20} MiB free: free some space, or lower keep")


@contextmanager
def whole_file(path: Path, cluster: str, node: str) -> Iterator[IO[bytes]]:
    """The file appears complete and on disk, or not at all. The next run replaces what a killed one left."""
    partial = path.with_name(f".{cluster}-{node}.partial")
    partial.unlink(missing_ok=True)
    try:
        with partial.open("xb") as file:
            yield file
            file.flush()
            os.fsync(file.fileno())
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)   # before older archives are removed
    finally:
        os.close(directory)


def prune(newest: Path, cluster: str, node: str, keep: int, spared: Collection[str] = ()) -> None:
    """Remove this controller's oldest archives. The directory may have other nodes' and clusters' too."""
    older = sorted(path for path in newest.parent.iterdir()
                   if is_of(path.name, cluster, node) and path != newest)
    for path in older[:max(0, len(older) + 1 - keep)]:
        if path.name not in spared:
            path.unlink()
            print(f"removed {path}")
