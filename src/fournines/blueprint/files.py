"""The files and directories that a layer puts on a node."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field
from functools import lru_cache

ORIGINALS = "/var/lib/fournines/originals"
"""Keeps what was at a path before Fournines first wrote it."""


@lru_cache(maxsize=256)
def digest(content: bytes) -> str:
    """SHA-256 in hexadecimal. Cached, because a file such as /etc/hosts is the same on every node."""
    return hashlib.sha256(content).hexdigest()


@dataclass(frozen=True, slots=True)
class NodeFile:
    """One file."""

    path: str
    content: bytes = field(repr=False)
    mode: int = 0o644
    owner: str = "root"
    group: str = "root"
    secret: bool = False
    """Never show the content. Other files are shown with the known secrets masked."""
    claims: bool = False
    """The file identifies the node's owner. If a node has it with other content, the plan is blocked."""

    @property
    def sha256(self) -> str:
        """The digest of the content, in hexadecimal."""
        return digest(self.content)


@dataclass(frozen=True, slots=True)
class NodeDirectory:
    """One directory with its mode and owner."""

    path: str
    mode: int = 0o755
    owner: str = "root"
    group: str = "root"
