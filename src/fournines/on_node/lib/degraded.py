"""The peers' verdict that this node is slow or loses packets. ``haproxy/degraded_node.lua`` collects it."""

from __future__ import annotations

import socket

PORT, PATH = 8404, "/degraded"
STATUS = 410
_REPLY_S = 5.0


def is_degraded() -> bool | None:
    """None if the local HAProxy runs and does not reply."""
    try:
        with socket.create_connection(("127.0.0.1", PORT), _REPLY_S) as haproxy:
            haproxy.sendall(f"GET {PATH} HTTP/1.0\r\n\r\n".encode())
            with haproxy.makefile("rb") as response:
                return response.readline().split()[1:2] == [str(STATUS).encode()]
    except ConnectionRefusedError:
        return False
    except OSError:
        return None
