"""Mask secrets in text, including their JSON, URL and base64 encodings."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterable, Iterator
from urllib.parse import quote, quote_plus

MASK = "********"


class Mask:
    """Replaces every secret in a text by the same mask, whatever its length."""

    def __init__(self, values: Iterable[str]) -> None:
        forms = {form for value in values if value for form in _forms(value)}
        self._longest_first = sorted(forms, key=lambda form: (-len(form), form))

    def __call__(self, text: str) -> str:
        """The text without the secrets."""
        # One pattern of all forms would take minutes for a journal.
        present = [form for form in self._longest_first if form in text]
        return re.sub("|".join(map(re.escape, present)), MASK, text) if present else text


def _forms(value: str) -> Iterator[str]:
    yield value
    yield json.dumps(value)[1:-1]
    yield json.dumps(value, ensure_ascii=False)[1:-1]
    yield quote(value, safe="")
    yield quote(value)
    yield quote_plus(value)
    yield from _base64_forms(value.encode())


def _base64_forms(value: bytes) -> Iterator[str]:
    """The value alone, and embedded in a longer text such as HTTP's ``user:password``. An embedded value
    starts at one of three offsets, and its first and last characters depend on its neighbours."""
    for encode in (base64.b64encode, base64.urlsafe_b64encode):
        yield encode(value).decode()
        for offset in range(3):
            encoded = encode(bytes(offset) + value).decode()
            first = -(-offset * 8 // 6)
            end = (offset + len(value)) * 8 // 6
            if end - first >= 8:   # shorter strings would match ordinary text
                yield encoded[first:end]
