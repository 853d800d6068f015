"""A node's directory of backup archives. Uses only the standard library."""

from __future__ import annotations

import re
import shutil
from collections.abc import Collection
from contextlib import AbstractContextManager
from pathlib import Path
from typing import IO

from fournines.on_node.backup.archive_writer import SUFFIX
from fournines.on_node.lib import files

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


def whole_file(path: Path, cluster: str, node: str) -> AbstractContextManager[IO[bytes]]:
    """The file appears complete and on disk, or not at all. The next run replaces what a killed one left."""
    return files.replacing(path, 0o600, draft=f".{cluster}-{node}.partial")


def prune(newest: Path, cluster: str, node: str, keep: int, spared: Collection[str] = ()) -> None:
    """Remove this controller's oldest archives. The directory may have other nodes' and clusters' too."""
    older = sorted(path for path in newest.parent.iterdir()
                   if is_of(path.name, cluster, node) and path != newest)
    for path in older[:max(0, len(older) + 1 - keep)]:
        if path.name not in spared:
            path.unlink()
            print(f"removed {path}")
