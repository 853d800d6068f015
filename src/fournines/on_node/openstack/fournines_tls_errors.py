"""Keeps the error of a dead TLS connection from failing a healthy one.

With OpenSSL 3.4 or later, Python leaves a socket's error in its thread's queue. The next read that has to
wait, on any connection, then raises it (CPython issue 148594). A failover leaves one in every pool.

Installed in the site-packages of each service, where a .pth file calls ``install`` at Python's start.
"""

from __future__ import annotations

import ctypes
import functools
import ssl
from collections.abc import Callable
from typing import Any

_METHODS = ("do_handshake", "read", "send", "unwrap", "write")   # the others call these


def install() -> None:
    """Make ``ssl.SSLSocket`` empty the queue after each error of the system."""
    clear_errors = ctypes.PyDLL("libcrypto.so.3").ERR_clear_error
    for name in _METHODS:
        setattr(ssl.SSLSocket, name, _clearing(getattr(ssl.SSLSocket, name), clear_errors))


def _clearing(method: Callable[..., Any], clear_errors: Callable[[], object]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: Any, **options: Any) -> Any:
        try:
            return method(*arguments, **options)
        except OSError:
            clear_errors()
            raise

    return call
