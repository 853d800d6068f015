"""HTTP requests, never through a proxy. Importing openstacksdk would cost each probe more than a second."""

from __future__ import annotations

import http.client
import json
import os
import re
import socket
import ssl
from collections.abc import Iterable, Mapping
from email.message import Message
from functools import lru_cache
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from fournines.on_node.lib.errors import Refused

Json = dict[str, Any]
TIMEOUT_S = 30.0
JSON_HEADERS = {"Content-Type": "application/json", "Accept": "application/json"}
NO_RESPONSE = (OSError, http.client.HTTPException)
# A page's own stylesheets and scripts, which another part of its server delivers.
STYLESHEET = re.compile(rb'<link [^>]*href="(/[^/"][^"]*\.css)"')
SCRIPT = re.compile(rb'<script [^>]*src="(/[^/"][^"]*\.js)"')
_QUOTED_BYTES = 400


class ApiError(Refused):
    """An API answered with an error, or with status 0 not at all. The text contains nothing that was sent."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


def is_lasting(error: Refused) -> bool:
    """Whether an API has refused the request itself, so that a retry cannot help."""
    return isinstance(error, ApiError) and 400 <= error.status < 500


class Response(NamedTuple):
    """A complete response, with any status."""

    status: int
    reason: str
    headers: Message
    content: bytes


def request(method: str, url: str, headers: Mapping[str, str], body: bytes | Iterable[bytes] | None = None,
            timeout_s: float = TIMEOUT_S, *, public_vip: str = "") -> Response:
    """Send one request, and follow no redirect. Raises one of ``NO_RESPONSE``.

    With ``public_vip``, connect to that address. The certificate must still have the name in the URL."""
    parts = urlsplit(url)
    context = _tls_context(_trust_store_changed_ns(), bool(public_vip)) if parts.scheme == "https" else None
    connection = (http.client.HTTPSConnection(parts.netloc, timeout=timeout_s, context=context) if context
                  else http.client.HTTPConnection(parts.netloc, timeout=timeout_s))
    try:
        if public_vip:
            connection.sock = socket.create_connection((public_vip, connection.port), timeout_s)
            connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if context:
                connection.sock = context.wrap_socket(connection.sock, server_hostname=connection.host)
        connection.request(method, parts._replace(scheme="", netloc="").geturl(), body, dict(headers))
        response = connection.getresponse()
        return Response(response.status, response.reason, response.headers, response.read())
    finally:
        connection.close()


def ask(method: str, url: str, body: Json | bytes | Iterable[bytes] | None, headers: Mapping[str, str],
        timeout_s: float = TIMEOUT_S) -> tuple[Json, Message]:
    """The JSON and the headers of an API's response. Raises ApiError."""
    content = json.dumps(body).encode() if isinstance(body, dict) else body
    try:
        response = request(method, url, {**JSON_HEADERS, **headers}, content, timeout_s)
    except NO_RESPONSE as error:
        raise ApiError(0, f"{method} {url}: {error}") from None
    if response.status >= http.client.MULTIPLE_CHOICES:
        said = response.content[:_QUOTED_BYTES].decode("utf-8", "replace").strip()
        raise ApiError(response.status, f"{method} {url}: {response.status} {response.reason} {said}")
    is_page = response.headers.get_content_type() == "text/html"
    return (json.loads(response.content) if response.content and not is_page else {}), response.headers


def _trust_store_changed_ns() -> int:
    bundle = ssl.get_default_verify_paths().cafile
    return os.stat(bundle).st_mtime_ns if bundle else 0


@lru_cache(maxsize=2)
def _tls_context(_changed_ns: int, is_public: bool) -> ssl.SSLContext:
    """Loading the trust store costs more than a request, so a daemon does that only when it has changed."""
    context = ssl.create_default_context()
    if is_public:   # Python 3.13 refuses some certificates that browsers and older clients accept
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context
