"""How much an audit reads. A parsed file takes a hundred times its size in memory. No I/O."""

from __future__ import annotations

import re
from dataclasses import dataclass
from itertools import islice

from fournines.audit.cloud import Unread
from fournines.limits import (
    AUDIT_BYTES,
    AUDIT_FILE_BYTES,
    AUDIT_FILE_LINES,
    AUDIT_FILE_WORDS,
    AUDIT_WORDS,
    size,
    too_large,
)

_WORD = re.compile(rb"(?m)^[ \t]*#.*|[\w./:-]+|\S")
_WRONG_FILE = "check that the file has the right name"


def oversized(shown: str, count: int) -> Unread | None:
    """Why a file of that many bytes is not read, if it is too large."""
    return Unread(shown, too_large(AUDIT_FILE_BYTES), _WRONG_FILE) if count > AUDIT_FILE_BYTES else None


def beyond_total(shown: str) -> Unread:
    """For a file that comes after too many others."""
    return Unread(shown, f"the files have more than {size(AUDIT_BYTES)} or {AUDIT_WORDS:,} words in all",
                  "audit the controllers with a part of the other nodes at a time")


@dataclass(slots=True)
class Budget:
    """What has been parsed so far."""

    byte_count: int = 0
    words: int = 0

    def refusal(self, shown: str, content: bytes) -> Unread | None:
        """Count a file that is about to be parsed, or say why it must not be."""
        if found := oversized(shown, len(content)):
            return found
        if content.count(b"\n") > AUDIT_FILE_LINES:
            return Unread(shown, f"it has more than {AUDIT_FILE_LINES:,} lines", _WRONG_FILE)
        if self._is_spent():
            return beyond_total(shown)
        words = sum(1 for _ in islice(_WORD.finditer(content), AUDIT_FILE_WORDS + 1))
        if words > AUDIT_FILE_WORDS:
            return Unread(shown, f"it has more than {AUDIT_FILE_WORDS:,} words", _WRONG_FILE)
        self.byte_count += len(content)
        self.words += words
        return beyond_total(shown) if self._is_spent() else None

    def _is_spent(self) -> bool:
        return self.byte_count > AUDIT_BYTES or self.words > AUDIT_WORDS
