"""Asks servers outside the cluster for a reply, all at once. Prints, as JSON, why each URL gave none.

    outside_servers.py SECONDS URL...

A hung server still accepts connections, so each gets a request in its own protocol. No credentials are sent.
dns://NAME asks every resolver of the node for that name, unless /etc/hosts has it.
"""

from __future__ import annotations

import json
import socket
import ssl
import struct
import sys
import threading
import time
from pathlib import Path
from urllib.parse import urlsplit

HOSTS, RESOLVERS = Path("/etc/hosts"), Path("/etc/resolv.conf")
PORTS = {"ldap": 389, "ldaps": 636, "https": 443, "nfs": 2049, "dns": 53}
_ANONYMOUS_BIND = bytes.fromhex("300c 020101 6007 020103 0400 8000")   # RFC 4511
_NFS_NULL_CALL = struct.pack(">11I", 1 << 31 | 40, 1, 0, 2, 100003, 4, 0, 0, 0, 0, 0)   # RFC 5531


def ask_server(url: str, timeout_s: float) -> str:
    """Empty if it replies."""
    parts = urlsplit(url)
    page = f"GET {parts.path} HTTP/1.1\r\nHost: {parts.netloc}\r\nConnection: close\r\n\r\n".encode()
    link = socket.create_connection((parts.hostname, parts.port or PORTS[parts.scheme]), timeout_s)
    if parts.scheme in ("ldaps", "https"):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE   # the reply is not used
        link = context.wrap_socket(link, server_hostname=parts.hostname)
    with link:
        link.sendall({"https": page, "nfs": _NFS_NULL_CALL}.get(parts.scheme, _ANONYMOUS_BIND))
        reply = link.recv(4096)
    if reply.startswith(b"HTTP/") and reply[9:10] == b"5":
        return f"status {reply[9:12].decode()}"
    return "" if reply else "it closes the connection"


def _rows(path: Path) -> list[list[str]]:
    return [line.partition("#")[0].lower().split() for line in path.read_text(errors="replace").splitlines()]


def ask_resolvers(url: str, timeout_s: float) -> str:
    """Empty if all reply. A silent one delays the lookups that another then answers."""
    name = urlsplit(url).hostname or ""
    if any(name in row[1:] for row in _rows(HOSTS)):
        return ""
    labels = b"".join(bytes([len(label)]) + label for label in name.rstrip(".").encode().split(b"."))
    query = struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, 1, 1)   # RFC 1035
    resolvers = [row[1] for row in _rows(RESOLVERS) if row[1:] and row[0] == "nameserver"]
    silent = []
    for address in resolvers:
        try:
            with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET,
                               socket.SOCK_DGRAM) as link:
                link.settimeout(timeout_s / len(resolvers))
                link.connect((address, PORTS["dns"]))
                link.send(query)
                link.recv(512)
        except OSError:
            silent.append(address)
    return f"no reply from {', '.join(silent)}" if silent else ""


def problems(urls: list[str], timeout_s: float) -> dict[str, str]:
    """By URL; empty for those that reply. Threads are left behind, because a lookup has no timeout."""
    results = dict.fromkeys(urls, "timed out")

    def ask(url: str) -> None:
        try:
            results[url] = (ask_resolvers if url.startswith("dns:") else ask_server)(url, timeout_s)
        except TimeoutError:
            pass
        except (OSError, ValueError) as error:
            results[url] = str(error)

    threads = [threading.Thread(target=ask, args=(url,), daemon=True) for url in urls]
    for thread in threads:
        thread.start()
    deadline = time.monotonic() + timeout_s + 1
    for thread in threads:
        thread.join(max(deadline - time.monotonic(), 0))
    return dict(results)


if __name__ == "__main__":
    print(json.dumps(problems(sys.argv[2:], float(sys.argv[1]))))
