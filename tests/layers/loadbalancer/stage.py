"""Helpers for the scenario scripts, which run a real HAProxy in a network namespace."""

from __future__ import annotations

import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import MappingProxyType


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
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    return server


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
