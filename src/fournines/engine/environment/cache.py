"""What the workstation's caches of wheels and of Debian packages share."""

from __future__ import annotations

import hashlib
import os
from pathlib import Path


def cache_of(kind: str) -> Path:
    """The folder for one kind of file."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "fournines" / kind


def sha256_of(path: Path) -> str:
    """In hexadecimal."""
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
