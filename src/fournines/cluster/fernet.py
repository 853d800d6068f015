"""Keystone's Fernet keys and their rotation. The caller provides new keys.

The order is that of Keystone's key repository. Key 0 is staged: every node can decrypt with it, and none
encrypts. The last is the primary, which encrypts. Those between only decrypt. Rotation makes the staged key
primary, so a node that still has the old keys can read new tokens. (Keystone administrator guide, "Fernet -
Frequently Asked Questions".)
"""

from __future__ import annotations

import base64
import binascii
import json
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from typing import Self

LEAST_ACTIVE_KEYS = 3   # staged, primary and previous primary: with fewer, a rotation invalidates tokens


def former_of(name: str) -> str:
    """The secret that exists while all keys of the secret ``name`` are being replaced, and lists those."""
    return f"{name}.former"


@dataclass(frozen=True, slots=True)
class FernetKeys:
    """The keys by their number in the repository: each 32 bytes in URL-safe base64."""

    keys: tuple[str, ...] = field(repr=False)

    def __post_init__(self) -> None:
        if len(self.keys) < 2:
            raise ValueError("a Fernet key repository has at least a staged and a primary key")
        if any(not _is_key(key) for key in self.keys):
            raise ValueError("a Fernet key is 32 bytes in URL-safe base64")

    @property
    def staged(self) -> str:
        """The next primary."""
        return self.keys[0]

    @property
    def primary(self) -> str:
        """The key that encrypts new tokens."""
        return self.keys[-1]

    @property
    def capacity(self) -> int:
        """The ``max_active_keys`` with which a rotation drops at most one key, and leaves no file unused."""
        return max(LEAST_ACTIVE_KEYS, len(self.keys))

    def rotations_to_drop(self, unwanted: Collection[str]) -> int:
        """How many rotations at ``capacity`` it takes until none of these keys is left."""
        oldest_first = (*self.keys[1:], self.staged)
        places = [place for place, key in enumerate(oldest_first, start=1) if key in unwanted]
        free_places = self.capacity - len(self.keys)
        return max(places) + free_places if places else 0

    def with_secondary(self, others: Iterable[str]) -> FernetKeys:
        """With those of ``others`` that are missing, as the oldest keys."""
        missing = [key for key in others if key not in self.keys]
        return FernetKeys((self.staged, *missing, *self.keys[1:]))

    def rotated(self, new_key: str, max_active_keys: int = LEAST_ACTIVE_KEYS) -> FernetKeys:
        """Promote the staged key, stage ``new_key``, and drop the oldest beyond ``max_active_keys``."""
        if max_active_keys < LEAST_ACTIVE_KEYS:
            raise ValueError(f"max_active_keys must be at least {LEAST_ACTIVE_KEYS}")
        kept = (*self.keys[1:], self.staged)[-(max_active_keys - 1):]
        return FernetKeys((new_key, *kept))

    def as_json(self) -> str:
        """One JSON list, for the secret store."""
        return json.dumps(self.keys)

    @classmethod
    def from_json(cls, text: str) -> Self:
        """Parse the output of ``as_json``. Raises ValueError for anything else."""
        keys = json.loads(text)
        if not isinstance(keys, list) or not all(isinstance(key, str) for key in keys):
            raise ValueError("not a list of keys")
        return cls(tuple(keys))


def _is_key(key: str) -> bool:
    try:
        return len(base64.urlsafe_b64decode(key)) == 32
    except (binascii.Error, ValueError):
        return False
