"""Replace a file in one step, so that a reader or a power loss finds it whole."""

from __future__ import annotations

import io
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def replacing(path: Path, mode: int = 0o644, *, owner: tuple[int, int] | None = None, draft: str = "",
              sync: bool = True) -> Iterator[io.BufferedWriter]:
    """The file to write, which takes the place of ``path`` unless the block raises.

    It has the name ``draft`` meanwhile, and replaces what a killed run left there. Writers that can overlap
    need a name each. ``owner`` has the numbers of a user and a group. A file in /run needs no ``sync``."""
    unfinished = path.with_name(draft or f".{path.name}.new")
    unfinished.unlink(missing_ok=True)
    try:
        with open(unfinished, "xb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            yield file
            file.flush()
            if owner:
                os.fchown(file.fileno(), *owner)
            os.fchmod(file.fileno(), mode)
            if sync:
                os.fsync(file.fileno())
        unfinished.replace(path)
    finally:
        unfinished.unlink(missing_ok=True)
    if sync:
        sync_directory(path.parent)


def write(path: Path, content: str | bytes, mode: int = 0o644, *, owner: tuple[int, int] | None = None,
          draft: str = "", sync: bool = True) -> None:
    """``replacing``, for content that is in memory."""
    with replacing(path, mode, owner=owner, draft=draft, sync=sync) as file:
        file.write(content.encode() if isinstance(content, str) else content)


def sync_directory(directory: Path) -> None:
    """Write its entries to the disk."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
