"""Log in and send one request to each API, on this node and through the VIP. Print the results as JSON.

The script is not installed. Each probe sends it on stdin, so it also works on nodes that an earlier version
deployed, and cannot import ``openstack_rest``. Its settings are JSON in the variable ``FOURNINES_CHECK``:

    routes     for each route, such as ``vip``: the services' ``origins`` and Keystone's ``identity`` URL
    requests   for each service: the ``path`` to GET, its ``headers`` and the ``user`` that sends it
    users      for each user: the ``password`` and the ``project``, and as ``own`` any login to try first
    tokens     the directory that keeps a token of each user, because a password costs Keystone a hash
    timeout_s  the longest wait for a response

For each route and service, the result has ``ok`` (null if it could not be tried), ``reason`` and ``seconds``.
"""

from __future__ import annotations

import http.client
import json
import os
import re
import ssl
import tempfile
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import Any, NamedTuple, TypeVar
from urllib.parse import urlsplit

Json = dict[str, Any]
Key = TypeVar("Key")
Value = TypeVar("Value")
VARIABLE, KEYSTONE = "FOURNINES_CHECK", "keystone"
DOMAIN = {"id": "default"}
STAGGER_S = 0.25
RETRY_PAUSE_S = 0.5
# A page's own stylesheets and scripts, which another part of its server delivers.
ASSETS = (re.compile(rb'<link [^>]*href="(/[^/"][^"]*\.css)"'),
          re.compile(rb'<script [^>]*src="(/[^/"][^"]*\.js)"'))


class Failure(Exception):
    """A request failed. ``status`` is 0 if there was no response. The text contains nothing that was sent."""

    def __init__(self, text: str, status: int = 0) -> None:
        super().__init__(text)
        self.status = status


class Token(NamedTuple):
    """``user`` and ``project`` are IDs."""

    text: str
    user: str
    project: str


@cache
def tls_context() -> ssl.SSLContext:
    """One for all requests, because loading the trust store costs more than a request."""
    return ssl.create_default_context()


def send(url: str, headers: Mapping[str, str], timeout_s: float,
         body: Json | None = None) -> tuple[str, bytes]:
    """GET, or POST ``body``. Return the header X-Subject-Token and the response's body."""
    parts, method = urlsplit(url), "POST" if body else "GET"
    what = f"{method} {parts.scheme}://{parts.netloc}{parts.path if body else ''}"
    connection = (http.client.HTTPSConnection(parts.netloc, timeout=timeout_s, context=tls_context())
                  if parts.scheme == "https" else http.client.HTTPConnection(parts.netloc, timeout=timeout_s))
    try:
        connection.request(method, parts._replace(scheme="", netloc="").geturl(),
                           json.dumps(body) if body else None,
                           {"Content-Type": "application/json", "Accept": "application/json", **headers})
        response = connection.getresponse()
        content = response.read()
    except TimeoutError:
        raise Failure(f"{what}: no response within {timeout_s:g} s") from None
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{what}: {getattr(error, 'strerror', None) or type(error).__name__}") from None
    finally:
        connection.close()
    if response.status >= http.client.BAD_REQUEST:
        raise Failure(f"{what}: {response.status} {response.reason}", response.status)
    return response.getheader("X-Subject-Token", ""), content


def load_assets(origin: str, page: bytes, timeout_s: float) -> None:
    """GET the first stylesheet and the first script that a page names. An API's response names none."""
    for pattern in ASSETS:
        if link := pattern.search(page):
            path = link[1].decode("ascii", "replace")
            try:
                send(origin + path, {}, timeout_s)
            except Failure as failure:
                raise Failure(f"{failure}, for the page's {path}", failure.status) from None


def log_in(settings: Json, route: str, user: str) -> Token:
    """A new token, in exchange for the kept one if that is still valid, else for the password."""
    url, account = f"{settings['routes'][route]['identity']}/auth/tokens", settings["users"][user]
    kept = Path(settings["tokens"], f"check-{user}.token")

    def issue(method: str, credentials: Json) -> Token:
        scope = {"project": {"name": account["project"], "domain": DOMAIN}}
        identity = {"methods": [method], method: credentials}
        text, content = send(url, {}, settings["timeout_s"], {"auth": {"identity": identity, "scope": scope}})
        try:
            described = json.loads(content)["token"]
            return Token(text, described["user"]["id"], described["project"]["id"])
        except (ValueError, KeyError, TypeError):
            raise Failure(f"POST {url}: the response is not a token") from None

    def with_password(user: str, password: str) -> Token:
        return issue("password", {"user": {"name": user, "domain": DOMAIN, "password": password}})

    try:
        return issue("token", {"id": kept.read_text(encoding="ascii")})
    except FileNotFoundError:
        pass
    except Failure as failure:
        if not 400 <= failure.status < 500:
            raise
    try:
        token = with_password(**account.get("own", {"user": user, "password": account["password"]}))
    except Failure as failure:
        if "own" not in account or failure.status != http.client.UNAUTHORIZED:
            raise
        token = with_password(user, account["password"])
    with suppress(OSError):   # the next run logs in again
        kept.parent.mkdir(exist_ok=True)
        with tempfile.NamedTemporaryFile("w", encoding="ascii", dir=kept.parent, delete=False) as file:
            file.write(token.text)
        os.replace(file.name, kept)
    return token


def staggered(tasks: Mapping[Key, Callable[[], Value]], timeout_s: float) -> dict[Key, Value | Failure]:
    """Run the tasks in turn, but start the next one beside a slow one. A burst would disturb a busy node, and
    a hung API must not delay the others."""
    results: dict[Key, Value | Failure] = {}

    def run(key: Key) -> None:
        try:
            results[key] = tasks[key]()
        except Failure as failure:
            results[key] = failure

    threads = [threading.Thread(target=run, args=(key,), daemon=True) for key in tasks]
    for thread in threads:
        thread.start()
        thread.join(STAGGER_S)
    deadline = time.monotonic() + timeout_s + 1
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    return {key: results.get(key, Failure(f"no complete response within {timeout_s:g} s")) for key in tasks}


def check(settings: Json, desired: list[tuple[str, str]]) -> dict[tuple[str, str], Json]:
    """The result for each (route, service). Keystone passes only if it also issues a token on that route."""
    requests, timeout_s = settings["requests"], settings["timeout_s"]
    users = dict.fromkeys(requests[service]["user"] for _, service in desired)
    tokens = staggered({(route, user): partial(log_in, settings, route, user)
                        for user in users for route in settings["routes"]}, timeout_s)

    def request(route: str, service: str) -> Json:
        asked = requests[service]
        own = tokens[route, asked["user"]]
        if service == KEYSTONE and isinstance(own, Failure):
            raise own
        others = (token for (_, user), token in tokens.items() if user == asked["user"])
        token = next((each for each in (own, *others) if isinstance(each, Token)), None)
        if token is None:
            return {"ok": None, "reason": "not tried: Keystone issued no token", "seconds": 0.0}
        began = time.monotonic()
        path = asked["path"].format(user=token.user, project=token.project)
        origin = settings["routes"][route]["origins"][service]
        _, content = send(origin + path, {**asked["headers"], "X-Auth-Token": token.text}, timeout_s)
        load_assets(origin, content, timeout_s)
        return {"ok": True, "reason": "", "seconds": round(time.monotonic() - began, 3)}

    results = staggered({key: partial(request, *key) for key in desired}, timeout_s)
    return {key: {"ok": False, "reason": str(result), "seconds": 0.0}
            if isinstance(result, Failure) else result for key, result in results.items()}


def report(settings: Json) -> Json:
    """Check everything. What fails at once is tried again, since a token may just have expired."""
    began = time.monotonic()
    results = check(settings, [(route, service) for route in settings["routes"]
                               for service in settings["requests"]])
    failed = [key for key, result in results.items() if not result["ok"]]
    if failed and time.monotonic() - began < settings["timeout_s"]:
        time.sleep(RETRY_PAUSE_S)
        results |= check(settings, failed)
    return {route: {service: results[route, service] for service in settings["requests"]}
            for route in settings["routes"]}


if __name__ == "__main__":
    print(json.dumps(report(json.loads(os.environ[VARIABLE]))))
