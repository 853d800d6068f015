"""Which servers the clients trust."""

from __future__ import annotations

import ssl
from functools import cache


@cache   # loading the system's roots takes tens of milliseconds
def context(roots: str) -> ssl.SSLContext:
    """A context that verifies servers against the system's roots and ``roots``, which is PEM or empty."""
    made = ssl.create_default_context()
    if roots:
        made.load_verify_locations(cadata=roots)
    return made
