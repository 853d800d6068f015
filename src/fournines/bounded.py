"""Reads of local files that keep to a limit of ``limits``.

Like ``durable``, this module raises plain ``OSError``, and callers say what could not be read.
"""

from __future__ import annotations

import errno
import io
import os
from collections.abc import Iterator
from pathlib import Path

from fournines.limits import MIB, STORED_LINE_BYTES, TEXT_BYTES, size, too_large


def read_limited(path: Path, most_bytes: int) -> bytes:
    """The content of a file, a pipe or a device. Raises ``OSError``, also if there is too much of it."""
    content = bytearray()
    with path.open("rb") as file:
        stated = os.fstat(file.fileno()).st_size
        while max(stated, len(content)) <= most_bytes:
            if not (piece := file.read(MIB)):
                return bytes(content)
            content += piece
    raise OSError(errno.EFBIG, too_large(most_bytes), str(path))


def read_text(path: Path) -> str:
    """A small UTF-8 file, such as a key or a certificate. Raises ``OSError`` or ``UnicodeDecodeError``."""
    return io.TextIOWrapper(io.BytesIO(read_limited(path, TEXT_BYTES)), encoding="utf-8").read()


def read_lines(path: Path) -> Iterator[bytes]:
    """The lines of a log of any length, with their ends. Raises ``OSError``, also at one that is too long."""
    with path.open("rb") as file:
        while line := file.readline(STORED_LINE_BYTES + 1):
            if len(line) > STORED_LINE_BYTES:
                raise OSError(errno.EFBIG, f"it has a line of more than {size(STORED_LINE_BYTES)}", str(path))
            yield line
