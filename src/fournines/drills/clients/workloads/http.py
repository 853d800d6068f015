"""HTTP requests through the VIP, with keep-alive and without retries."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import datetime

import httpx

from fournines.drills.clients import trust
from fournines.drills.clients.outcomes import HttpError, of_http_error, of_http_status
from fournines.drills.clients.throttling import Patience
from fournines.drills.clients.workloads.workload import (
    CONNECT_TIMEOUT_S,
    LOGIN_TIMEOUT_S,
    REPLY_TIMEOUT_S,
    Reply,
)
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import KeystoneSettings

HTTP_TIMEOUT = httpx.Timeout(REPLY_TIMEOUT_S, connect=CONNECT_TIMEOUT_S)
RENEW_AGAIN_S = 10.0   # between two attempts to renew a token
_NO_LIMIT = httpx.Limits(max_connections=None, max_keepalive_connections=20)


def client(ca: str = "") -> httpx.AsyncClient:
    """A client without a connection limit. It ignores the environment's proxy settings."""
    return httpx.AsyncClient(timeout=HTTP_TIMEOUT, trust_env=False, follow_redirects=False,
                             verify=trust.context(ca), limits=_NO_LIMIT)


def client_of(keystone: KeystoneSettings) -> httpx.AsyncClient:
    """The same with the account's TLS and proxy settings."""
    return httpx.AsyncClient(timeout=HTTP_TIMEOUT, trust_env=keystone.proxied, follow_redirects=False,
                             verify=trust.of_account(keystone), limits=_NO_LIMIT)


class Token:
    """A token that is renewed in the background after half its life, so that no probe waits for a login."""

    def __init__(self) -> None:
        self.latest = ""
        """That of the last login. Unlike ``value``, reading it starts no renewal."""
        self._login: tuple[httpx.AsyncClient, KeystoneSettings] | None = None
        self._renew_at_s = float("inf")
        self._renewal: asyncio.Task[None] | None = None

    async def log_in(self, web: httpx.AsyncClient, keystone: KeystoneSettings,
                     patience: Patience | None = None) -> httpx.Response:
        """Keystone's response. Raises httpx.HTTPError."""
        response = await authenticate(web, keystone, patience)
        self.latest, self._login = response.headers["X-Subject-Token"], (web, keystone)
        self._renew_at_s = time.monotonic() + _life_s(response) / 2
        return response

    @property
    def value(self) -> str:
        is_renewing = self._renewal is not None and not self._renewal.done()
        if time.monotonic() >= self._renew_at_s and not is_renewing:
            self._renew_at_s = time.monotonic() + RENEW_AGAIN_S
            self._renewal = asyncio.create_task(self._renew())
        return self.latest

    def refused(self, reply: Reply, status: int = httpx.codes.UNAUTHORIZED) -> None:
        """Renew it soon if a service has refused it, as after the loss of Keystone's keys."""
        if reply.status == status:
            self._renew_at_s = min(self._renew_at_s, time.monotonic() + 1.0)

    async def _renew(self) -> None:
        assert self._login is not None
        with contextlib.suppress(httpx.HTTPError, RuntimeError):   # the latter if the client was closed
            await self.log_in(*self._login)


def _life_s(login: httpx.Response) -> float:
    """By Keystone's clock. An hour if the response does not say."""
    try:
        token = login.json()["token"]
        issued, expires = (datetime.fromisoformat(token[key]) for key in ("issued_at", "expires_at"))
    except (ValueError, KeyError):
        return 3600.0
    return max(RENEW_AGAIN_S, (expires - issued).total_seconds())


async def ask(web: httpx.AsyncClient, method: str, url: str, desired: int, *, body: object = None,
              headers: Mapping[str, str] | None = None,
              check: Callable[[httpx.Response], str] | None = None) -> Reply:
    """One request. Its status decides the outcome, unless ``check`` returns an error for a good response."""
    sent_s = time.monotonic()
    try:
        answer = await web.request(method, url, json=body, headers=dict(headers or {}))
    except httpx.HTTPError as problem:
        return unanswered(problem, sent_s)
    if answer.status_code != desired:
        return wrong_status(answer, desired, sent_s)
    if check is not None and (error := check(answer)):
        return Reply(Outcome.FAIL, sent_s, error)
    return Reply(Outcome.OK, sent_s)


def wrong_status(answer: httpx.Response, desired: int, sent_s: float) -> Reply:
    """The outcome of a request whose response has another status than ``desired``."""
    status = answer.status_code
    return Reply(of_http_status(status, desired), sent_s, f"status {status}", status=status)


def unanswered(problem: httpx.HTTPError, sent_s: float) -> Reply:
    """The outcome of a request without a response."""
    match problem:
        case httpx.ConnectError() | httpx.ConnectTimeout() | httpx.PoolTimeout():
            error = HttpError.NOT_CONNECTED
        case httpx.TimeoutException():
            error = HttpError.NO_ANSWER
        case _:
            error = HttpError.BROKEN
    return Reply(of_http_error(error), sent_s, error.value)


async def log_in(web: httpx.AsyncClient, keystone: KeystoneSettings) -> str:
    """A token for the project, by password. Raises httpx.HTTPError."""
    return (await authenticate(web, keystone)).headers["X-Subject-Token"]


async def authenticate(web: httpx.AsyncClient, keystone: KeystoneSettings,
                       patience: Patience | None = None) -> httpx.Response:
    """Keystone's response to a login with the account's credentials. Raises httpx.HTTPError."""
    timeout = httpx.Timeout(max(LOGIN_TIMEOUT_S, web.timeout.read or 0.0), connect=web.timeout.connect)
    answer = await (patience or Patience()).send(lambda: web.post(
        f"{keystone.url}/v3/auth/tokens", json={"auth": credentials(keystone)}, timeout=timeout))
    if answer.status_code == httpx.codes.UNAUTHORIZED and keystone.fallback_user:
        fallback = replace(keystone, user=keystone.fallback_user, password=keystone.fallback_password,
                           fallback_user="")
        return await authenticate(web, fallback, patience)
    answer.raise_for_status()
    return answer


def credentials(keystone: KeystoneSettings) -> Mapping[str, object]:
    """The ``auth`` object of a login."""
    if keystone.auth is not None:
        return keystone.auth
    who = {"name": keystone.user, "domain": {"name": keystone.domain}, "password": keystone.password}
    return {"identity": {"methods": ["password"], "password": {"user": who}}, "scope": scope(keystone)}


def scope(keystone: KeystoneSettings) -> dict[str, object]:
    """The project scope of a Keystone login."""
    return {"project": {"name": keystone.project, "domain": {"name": keystone.domain}}}
