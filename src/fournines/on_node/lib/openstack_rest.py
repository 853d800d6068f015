"""HTTP requests to OpenStack APIs and Keystone logins, for scripts on nodes. Standard library only.

Probes run these scripts often, and importing openstacksdk would cost each run more than a second.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

Json = dict[str, Any]
REQUEST_TIMEOUT_S = 30.0
DOMAIN = {"id": "default"}


class Refusal(Exception):
    """The API answered with an error, or with status 0 not at all."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(text)
        self.status = status


def ask(method: str, url: str, body: Json | None, headers: Mapping[str, str],
        timeout_s: float = REQUEST_TIMEOUT_S) -> tuple[Json, Mapping[str, str]]:
    """Send one request, never through a proxy. The error text never contains what was sent."""
    import urllib.error  # slow to import, and the probe that every plan runs needs neither
    import urllib.request

    request = urllib.request.Request(  # noqa: S310 - the URL is ours, and always http
        url, method=method, data=None if body is None else json.dumps(body).encode(),
        headers={"Content-Type": "application/json", "Accept": "application/json", **headers})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=timeout_s) as answer:
            text = answer.read()
            is_page = answer.headers.get_content_type() == "text/html"
            return (json.loads(text) if text and not is_page else {}), answer.headers
    except urllib.error.HTTPError as error:
        with error:
            said = error.read(400).decode("utf-8", "replace").strip()
        raise Refusal(error.code, f"{method} {url}: {error.code} {error.reason} {said}") from None
    except OSError as error:
        raise Refusal(0, f"{method} {url}: {error}") from None


def issue(url: str, identity: Json, project: str) -> tuple[str, Json]:
    """A new token for a project, and Keystone's description of it."""
    scope = {"project": {"name": project, "domain": DOMAIN}}
    answer, headers = ask("POST", f"{url}/auth/tokens", {"auth": {"identity": identity, "scope": scope}}, {})
    return headers["X-Subject-Token"], answer["token"]


def token(url: str, user: str, password: str, project: str) -> tuple[str, Json]:
    """Log in with a password."""
    login = {"user": {"name": user, "domain": DOMAIN, "password": password}}
    return issue(url, {"methods": ["password"], "password": login}, project)


def cached_login(login: Json, cache: Path) -> tuple[str, Json]:
    """Log in with the token in ``cache`` if it is valid, else with the password, whose hash costs Keystone a
    quarter of a second. ``login`` has ``url``, ``user``, ``password`` and ``project``. If it has
    ``own``, with another user and password, those are tried first."""
    try:
        identity = {"methods": ["token"], "token": {"id": cache.read_text(encoding="ascii")}}
        return issue(login["url"], identity, login["project"])
    except FileNotFoundError:
        pass
    except Refusal as refusal:
        if not 400 <= refusal.status < 500:   # else it has expired, or another probe is writing the file
            raise
    first = login.get("own", login)
    try:
        issued = token(login["url"], first["user"], first["password"], login["project"])
    except Refusal as refusal:
        if first is login or refusal.status != 401:
            raise
        issued = token(login["url"], login["user"], login["password"], login["project"])
    cache.parent.mkdir(exist_ok=True)
    cache.touch(0o600)
    cache.write_text(issued[0], encoding="ascii")
    return issued
