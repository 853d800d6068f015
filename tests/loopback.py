"""Ports on loopback for the servers that tests start."""

from __future__ import annotations

import socket


def free_port() -> int:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        return int(unused.getsockname()[1])
