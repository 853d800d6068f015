"""Helpers for the scenario scripts, which run a real HAProxy in a network namespace."""

from __future__ import annotations

import http.client
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import MappingProxyType

VIP, MEMBERS = "127.42.0.101", ("127.42.0.11", "127.42.0.12", "127.42.0.13")


class Player(BaseHTTPRequestHandler):
    """A request handler that logs nothing."""

    def say(self, status: int, content: bytes = b"",
            headers: Mapping[str, str] = MappingProxyType({})) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, format: str, *args: object) -> None:
        """Log nothing."""


def listen(address: str, port: int, what: type[Player]) -> ThreadingHTTPServer:
    server = ThreadingHTTPServer((address, port), what)
    server.socket.listen(100)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    return server


def request(method: str, path: str, body: str | None = None,
            headers: Mapping[str, str] = MappingProxyType({}), *, source: str = VIP,
            to: tuple[str, int] = (VIP, 5000)) -> http.client.HTTPResponse:
    """One request, by default to Keystone at the VIP."""
    with closing(http.client.HTTPConnection(*to, timeout=60, source_address=(source, 0))) as connection:
        connection.request(method, path, body, dict(headers))
        response = connection.getresponse()
        response.read()
        return response


def serve_database(address: str) -> None:
    """Start a database that tells each client its address, and keeps the connection."""
    listener, clients = socket.create_server((address, 3306)), []

    def serve() -> None:
        while True:
            client, _ = listener.accept()
            client.sendall(address.encode())
            clients.append(client)

    threading.Thread(target=serve, daemon=True).start()


def connect_database(address: str) -> tuple[socket.socket, str]:
    client = socket.create_connection((address, 3306), timeout=10)
    return client, client.recv(100).decode()


def is_ended(client: socket.socket, within_s: float) -> bool:
    client.settimeout(within_s)
    try:
        return not client.recv(1)
    except TimeoutError:
        return False


@contextmanager
def haproxy(settled_s: float, configuration: str = sys.argv[1]) -> Iterator[None]:
    """Run HAProxy, by default with the script's argument, and wait for its first health checks."""
    process = subprocess.Popen(["haproxy", "-db", "-f", configuration], stderr=subprocess.DEVNULL)
    try:
        time.sleep(settled_s)
        yield
    finally:
        process.terminate()
        process.wait(10)
