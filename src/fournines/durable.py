"""Atomic, durable file writes on the operator's machine.

This module is lowest in the import order, so every package can use it. It raises plain ``OSError``, and
callers say what could not be written.
"""

from __future__ import annotations

import errno
import os
import tempfile
from contextlib import suppress
from pathlib import Path

PRIVATE_FILE = 0o600
PRIVATE_DIRECTORY = 0o700


def write_durably(path: Path, content: bytes, mode: int = PRIVATE_FILE) -> None:
    """Replace ``path`` atomically. A reader, or a power cut, finds either the old file or the new one.

    The new file is created beside the old one, gets ``mode`` regardless of the umask before its first byte,
    and is flushed and renamed. The directory must exist. After an ``OSError`` the old file is unchanged and
    no temporary file remains. Devices such as /dev/stdout and FIFOs are written in place.
    """
    if path.parent == Path("/dev") or path.is_fifo():   # replacing /dev/null would break the whole host
        path.write_bytes(content)
        return
    descriptor, name = tempfile.mkstemp(prefix=f".{path.name}.", suffix=".new", dir=path.parent)
    try:
        with os.fdopen(descriptor, "wb") as new:
            os.fchmod(new.fileno(), mode)
            new.write(content)
            new.flush()
            os.fsync(new.fileno())
        os.replace(name, path)
    except BaseException:
        with suppress(FileNotFoundError):
            os.unlink(name)
        raise
    flush_directory(path.parent)


def make_private_directory(path: Path) -> None:
    """Create ``path`` and its missing parents with mode 0700. Existing directories keep their mode."""
    missing = [directory for directory in (path, *path.parents) if not directory.exists()]
    for directory in reversed(missing):
        with suppress(FileExistsError):
            directory.mkdir(mode=PRIVATE_DIRECTORY)
    if not path.is_dir():
        raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), str(path))


def flush_directory(directory: Path) -> None:
    """A rename survives a power cut only once its directory has been flushed."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
