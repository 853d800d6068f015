"""Log in and send one request to each API, on this node and through the VIPs. Print the results as JSON.

The script is not installed. Each probe sends it on stdin, so it also works on nodes that an earlier version
deployed, and cannot import ``openstack_rest``. Its settings are JSON in the variable ``FOURNINES_CHECK``:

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
import re
import socket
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
def tls_context(*, is_public: bool) -> ssl.SSLContext:
    """One for all requests, because loading the trust store costs more than a request."""
    context = ssl.create_default_context()
    if is_public:   # Python 3.13 refuses some certificates that browsers and older clients accept
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def holds(address: str) -> bool:
    """Whether this node has the address. Any address can be bound (ip_nonlocal_bind), but only a local one
    can be connected from. Nothing is sent."""
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind((address, 0))
        probe.connect((address, 9))
        return True
    return False


def send(url: str, headers: Mapping[str, str], timeout_s: float, body: Json | None = None, *,
         public_vip: str = "") -> tuple[str, bytes]:
    """GET, or POST ``body``. Return the header X-Subject-Token and the response's body.

    With ``public_vip``, connect to that address. The certificate must still have the name in the URL."""
    parts, method = urlsplit(url), "POST" if body else "GET"
    what = f"{method} {parts.scheme}://{parts.netloc}{parts.path if body else ''}"
    context = tls_context(is_public=bool(public_vip)) if parts.scheme == "https" else None
    connection = (http.client.HTTPSConnection(parts.netloc, timeout=timeout_s, context=context) if context
                  else http.client.HTTPConnection(parts.netloc, timeout=timeout_s))
    try:
        if public_vip:
            connection.sock = socket.create_connection((public_vip, connection.port), timeout_s)
            connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if context:
                connection.sock = context.wrap_socket(connection.sock, server_hostname=connection.host)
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


def load_assets(origin: str, page: bytes, timeout_s: float, public_vip: str = "") -> None:
    """GET the first stylesheet and the first script that a page names. An API's response names none."""
    for pattern in ASSETS:
        if link := pattern.search(page):
            path = link[1].decode("ascii", "replace")
            try:
                send(origin + path, {}, timeout_s, public_vip=public_vip)
            except Failure as failure:
                raise Failure(f"{failure}, for the page's {path}", failure.status) from None


def public_vip_of(route: Json) -> str:
    """The address that the route's requests connect to in place of the name in their URLs, if any."""
    return str(route["vip"]) if route["is_public"] else ""


def log_in(settings: Json, route: str, user: str) -> Token:
    """A new token, in exchange for the kept one if that is still valid, else for the password."""
    url, account = f"{settings['routes'][route]['identity']}/auth/tokens", settings["users"][user]
    kept = Path(settings["tokens"], f"check-{user}.token")

    def issue(method: str, credentials: Json) -> Token:
        scope = {"project": {"name": account["project"], "domain": DOMAIN}}
        identity = {"methods": [method], method: credentials}
        text, content = send(url, {}, settings["timeout_s"], {"auth": {"identity": identity, "scope": scope}},
                             public_vip=public_vip_of(settings["routes"][route]))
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
            if isinstance(own, Failure):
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
        _, content = send(asked["origin"] + path, headers, timeout_s, public_vip=public_vip)
        load_assets(asked["origin"], content, timeout_s, public_vip)
        return {"ok": True, "reason": "", "seconds": round(time.monotonic() - began, 3)}

    results = staggered({key: partial(request, *key) for key in desired}, timeout_s)
    return {key: {"ok": False, "reason": str(result), "seconds": 0.0}
            if isinstance(result, Failure) else result for key, result in results.items()}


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
        over_loopback = bool(route["vip"]) and holds(route["vip"])
        by_route[name] = {service: {**results[name, service], "over_loopback": over_loopback}
                          for service in route["requests"]}
    return by_route


if __name__ == "__main__":
    print(json.dumps(report(json.loads(os.environ[VARIABLE]))))
