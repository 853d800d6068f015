"""Log in and send one request to each API, on this node and through the VIPs. Print the results as JSON.

The script is not installed. Each probe sends it on stdin, so it also works on nodes that an earlier version
deployed. Its settings are JSON in the variable ``FOURNINES_CHECK``:

    routes     for each route, such as ``vip``:
        identity   Keystone's URL
        requests   for each service: the ``origin`` and ``path`` to GET, its ``headers``, and the ``user``
                   that sends it, or an empty one for a request without a token
        vip        the address behind the origins, or empty for this node's own servers
        is_public  whether that is the public VIP, whose name a node may be unable to resolve
    users      for each user: the ``password`` and the ``project``, and as ``own`` any login to try first
    tokens     the directory that keeps a token of each user, because a password costs Keystone a hash
    timeout_s  the longest wait for a response

For each route and service, the result has ``ok`` (null if it could not be tried), ``reason``, ``seconds``,
and ``over_loopback`` if this node holds the route's VIP.
"""

from __future__ import annotations

import http.client
import json
import os
import threading
import time
from collections.abc import Callable, Mapping
from email.message import Message
from functools import partial
from pathlib import Path
from typing import TypeVar
from urllib.parse import urlsplit

from fournines.on_node.lib import addresses, rest
from fournines.on_node.lib.keystone import Token, cached_login
from fournines.on_node.lib.rest import ApiError, Json

Key = TypeVar("Key")
Value = TypeVar("Value")
VARIABLE, KEYSTONE = "FOURNINES_CHECK", "keystone"
STAGGER_S = 0.25
RETRY_PAUSE_S = 0.5


def send(url: str, headers: Mapping[str, str], timeout_s: float, body: Json | None = None, *,
         public_vip: str = "") -> rest.Response:
    """GET, or POST ``body``. Raises ApiError, with a text that is short and the same for each user."""
    parts, method = urlsplit(url), "POST" if body else "GET"
    what = f"{method} {parts.scheme}://{parts.netloc}{parts.path if body else ''}"
    content = json.dumps(body).encode() if body else None
    try:
        response = rest.request(method, url, {**rest.JSON_HEADERS, **headers}, content, timeout_s,
                                public_vip=public_vip)
    except TimeoutError:
        raise ApiError(0, f"{what}: no response within {timeout_s:g} s") from None
    except rest.NO_RESPONSE as error:
        raise ApiError(0, f"{what}: {getattr(error, 'strerror', None) or type(error).__name__}") from None
    if response.status >= http.client.BAD_REQUEST:
        raise ApiError(response.status, f"{what}: {response.status} {response.reason}")
    return response


def load_assets(origin: str, page: bytes, timeout_s: float, public_vip: str = "") -> None:
    """GET the first stylesheet and the first script that a page names. An API's response names none."""
    for pattern in (rest.STYLESHEET, rest.SCRIPT):
        if link := pattern.search(page):
            path = link[1].decode("ascii", "replace")
            try:
                send(origin + path, {}, timeout_s, public_vip=public_vip)
            except ApiError as failure:
                raise ApiError(failure.status, f"{failure}, for the page's {path}") from None


def public_vip_of(route: Json) -> str:
    """The address that the route's requests connect to in place of the name in their URLs, if any."""
    return str(route["vip"]) if route["is_public"] else ""


def log_in(settings: Json, route: str, user: str) -> Token:
    """A new token, through that route."""
    through = settings["routes"][route]

    def post(url: str, body: Json) -> tuple[Json, Message]:
        response = send(url, {}, settings["timeout_s"], body, public_vip=public_vip_of(through))
        return json.loads(response.content), response.headers

    login = {"url": through["identity"], "user": user, **settings["users"][user]}
    return cached_login(login, Path(settings["tokens"], f"check-{user}.token"), post)


def staggered(tasks: Mapping[Key, Callable[[], Value]], timeout_s: float) -> dict[Key, Value | ApiError]:
    """Run the tasks in turn, but start the next one beside a slow one. A burst would disturb a busy node, and
    a hung API must not delay the others."""
    results: dict[Key, Value | ApiError] = {}

    def run(key: Key) -> None:
        try:
            results[key] = tasks[key]()
        except ApiError as failure:
            results[key] = failure

    threads = [threading.Thread(target=run, args=(key,), daemon=True) for key in tasks]
    for thread in threads:
        thread.start()
        thread.join(STAGGER_S)
    deadline = time.monotonic() + timeout_s + 1
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    late = ApiError(0, f"no complete response within {timeout_s:g} s")
    return {key: results.get(key, late) for key in tasks}


def check(settings: Json, desired: list[tuple[str, str]]) -> dict[tuple[str, str], Json]:
    """The result for each (route, service). Keystone passes only if it also issues a token on that route.

    The public route's login is part of Keystone's request, so that the others do not wait for it."""
    routes, timeout_s = settings["routes"], settings["timeout_s"]
    logins: dict[tuple[str, str], Callable[[], Token]] = {}
    for route, service in desired:
        user = routes[route]["requests"][service]["user"]
        for name, each in routes.items():
            if user and not each["is_public"]:
                logins[name, user] = partial(log_in, settings, name, user)
    tokens = staggered(logins, timeout_s)

    def token_for(route: str, service: str, user: str) -> Token | None:
        own = tokens.get((route, user))
        if service == KEYSTONE:
            if isinstance(own, ApiError):
                raise own
            return own or log_in(settings, route, user)
        others = (token for (_, owner), token in tokens.items() if owner == user)
        return next((each for each in (own, *others) if isinstance(each, Token)), None)

    def request(route: str, service: str) -> Json:
        asked, public_vip = routes[route]["requests"][service], public_vip_of(routes[route])
        path, headers = asked["path"], asked["headers"]
        if asked["user"]:
            token = token_for(route, service, asked["user"])
            if token is None:
                return {"ok": None, "reason": "not tried: Keystone issued no token", "seconds": 0.0}
            path = path.format(user=token.user, project=token.project)
            headers = {**headers, "X-Auth-Token": token.text}
        began = time.monotonic()
        content = send(asked["origin"] + path, headers, timeout_s, public_vip=public_vip).content
        load_assets(asked["origin"], content, timeout_s, public_vip)
        return {"ok": True, "reason": "", "seconds": round(time.monotonic() - began, 3)}

    results = staggered({key: partial(request, *key) for key in desired}, timeout_s)
    return {key: {"ok": False, "reason": str(result), "seconds": 0.0}
            if isinstance(result, ApiError) else result for key, result in results.items()}


def report(settings: Json) -> Json:
    """Check everything. What fails at once is tried again, since a token may just have expired."""
    began, routes = time.monotonic(), settings["routes"]
    results = check(settings, [(route, service) for route in routes for service in routes[route]["requests"]])
    failed = [key for key, result in results.items() if not result["ok"]]
    if failed and time.monotonic() - began < settings["timeout_s"]:
        time.sleep(RETRY_PAUSE_S)
        results |= check(settings, failed)
    by_route: Json = {}
    for name, route in routes.items():
        over_loopback = bool(route["vip"]) and addresses.has(route["vip"])
        by_route[name] = {service: {**results[name, service], "over_loopback": over_loopback}
                          for service in route["requests"]}
    return by_route


if __name__ == "__main__":
    print(json.dumps(report(json.loads(os.environ[VARIABLE]))))
