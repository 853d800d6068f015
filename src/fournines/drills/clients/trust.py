"""Which servers the clients trust."""

from __future__ import annotations

import os
import ssl
from functools import cache


@cache   # loading the system's roots takes tens of milliseconds
def context(roots: str) -> ssl.SSLContext:
    """A context that verifies servers against the system's roots and ``roots``, which is PEM or empty."""
    made = ssl.create_default_context()
    if roots:
        made.load_verify_locations(cadata=roots)
    return made


@cache
def identified(roots: str, identity: str) -> ssl.SSLContext:
    """A context that verifies servers against ``roots`` and presents ``identity``, a certificate and its key.

    OpenSSL wants a path, so the key goes into a file that exists only in this process's memory."""
    made = ssl.create_default_context(cadata=roots)
    with os.fdopen(os.memfd_create("identity"), "w", encoding="ascii") as file:
        file.write(identity)
        file.flush()
        made.load_cert_chain(f"/proc/self/fd/{file.fileno()}")
    return made
