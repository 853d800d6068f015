"""The addresses that this node has at the moment."""

from __future__ import annotations

import socket
from contextlib import suppress


def has(address: str) -> bool:
    """Whether the node has the address. Any address can be bound (ip_nonlocal_bind), but only a local one can
    be connected from. Nothing is sent."""
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind((address, 0))
        probe.connect((address, 9))
        return True
    return False
