"""End this node's TCP connections to an address that has moved to another node.

The new holder knows none of them, but their owners would only learn that from their next request, which
then fails. This does what ``ss --kill`` does, and also selects by age. Source: sock_diag(7).
"""

from __future__ import annotations

import errno
import os
import socket
import struct
import time
from collections.abc import Iterator

_NETLINK_SOCK_DIAG = 4
_ERROR, _DONE, _BY_FAMILY, _DESTROY = 2, 3, 20, 21   # message types
_REQUEST, _ACK, _DUMP = 0x1, 0x4, 0x300
_ESTABLISHED = 1 << 1
_BYTECODE, _IS_DESTINATION, _INFO = 1, 8, 2
_HEADER, _ATTRIBUTE = struct.Struct("=IHH8x"), struct.Struct("=HH")
_SOCKET_ID, _ATTRIBUTES_AT = slice(4, 52), 72   # in inet_diag_msg
_LAST_ACK_MS = struct.Struct("=56xI")   # tcp_info.tcpi_last_ack_recv
_ANY_SOCKET = bytes(48)
_REPLY_S = 1.0


def end(address: str, silent_since_s: float) -> int:
    """End the connections to the address that have had no ACK since that monotonic time, and count them.
    Raises OSError, also if the kernel lacks CONFIG_INET_DIAG_DESTROY."""
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel:
        kernel.settimeout(_REPLY_S)
        silent_ms = 1000 * (time.monotonic() - silent_since_s)
        _send(kernel, _BY_FAMILY, _DUMP, _ANY_SOCKET + _only_to(address))
        dead = [reply[_SOCKET_ID] for reply in _replies(kernel) if _last_ack_ms(reply) >= silent_ms]
        for socket_id in dead:
            _send(kernel, _DESTROY, _ACK, socket_id)
            list(_replies(kernel))
    return len(dead)


def _only_to(address: str) -> bytes:
    """A filter of one operation, which accepts by jumping to its end and rejects by jumping beyond."""
    condition = struct.pack("=BB2xi4s", socket.AF_INET, 32, -1, socket.inet_aton(address))
    length = 4 + len(condition)
    operation = struct.pack("=BBH", _IS_DESTINATION, length, length + 4)
    return _ATTRIBUTE.pack(_ATTRIBUTE.size + length, _BYTECODE) + operation + condition


def _send(kernel: socket.socket, kind: int, flags: int, selection: bytes) -> None:
    body = struct.pack("=BBBxI", socket.AF_INET, socket.IPPROTO_TCP, 1 << (_INFO - 1), _ESTABLISHED)
    body += selection
    kernel.send(_HEADER.pack(_HEADER.size + len(body), kind, _REQUEST | flags) + body)


def _replies(kernel: socket.socket) -> Iterator[bytes]:
    """Up to the end of a dump, or an acknowledgement. A socket that has closed meanwhile is no error."""
    while True:
        datagram, offset = kernel.recv(1 << 16), 0
        while offset < len(datagram):
            length, kind, _flags = _HEADER.unpack_from(datagram, offset)
            body = datagram[offset + _HEADER.size:offset + length]
            if kind in (_DONE, _ERROR):
                code = -struct.unpack_from("=i", body)[0]
                if code not in (0, errno.ENOENT, errno.ESTALE):
                    raise OSError(code, os.strerror(code))
                return
            yield body
            offset += _aligned(length)


def _last_ack_ms(reply: bytes) -> int:
    """How long ago the last ACK arrived, or 0 if the kernel does not say."""
    offset = _ATTRIBUTES_AT
    while offset < len(reply):
        length, kind = _ATTRIBUTE.unpack_from(reply, offset)
        if kind == _INFO:
            return int(_LAST_ACK_MS.unpack_from(reply, offset + _ATTRIBUTE.size)[0])
        offset += _aligned(length)
    return 0


def _aligned(length: int) -> int:
    return (length + 3) & ~3
