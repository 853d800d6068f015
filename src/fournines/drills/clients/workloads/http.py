"""HTTP requests through the VIP, with keep-alive and without retries."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import replace

import httpx

from fournines.drills.clients import trust
from fournines.drills.clients.outcomes import HttpError, of_http_error, of_http_status
from fournines.drills.clients.workloads.workload import CONNECT_TIMEOUT_S, REPLY_TIMEOUT_S, Reply
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import KeystoneSettings

HTTP_TIMEOUT = httpx.Timeout(REPLY_TIMEOUT_S, connect=CONNECT_TIMEOUT_S)


def client(ca: str = "") -> httpx.AsyncClient:
    """A client without a connection limit. It ignores the environment's proxy settings."""
    return httpx.AsyncClient(timeout=HTTP_TIMEOUT, trust_env=False, follow_redirects=False,
                             verify=trust.context(ca),
                             limits=httpx.Limits(max_connections=None, max_keepalive_connections=20))


async def ask(web: httpx.AsyncClient, method: str, url: str, desired: int, *, body: object = None,
              headers: Mapping[str, str] | None = None) -> Reply:
    """One request. Its status decides the outcome."""
    sent_s = time.monotonic()
    try:
        answer = await web.request(method, url, json=body, headers=dict(headers or {}))
    except httpx.HTTPError as problem:
        return unanswered(problem, sent_s)
    outcome = of_http_status(answer.status_code, desired)
    return Reply(outcome, sent_s, "" if outcome is Outcome.OK else f"status {answer.status_code}")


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


async def authenticate(web: httpx.AsyncClient, keystone: KeystoneSettings) -> httpx.Response:
    """Keystone's response to a password login. Raises httpx.HTTPError."""
    who = {"name": keystone.user, "domain": {"name": keystone.domain}, "password": keystone.password}
    answer = await web.post(f"{keystone.url}/v3/auth/tokens", json={"auth": {
        "identity": {"methods": ["password"], "password": {"user": who}}, "scope": scope(keystone)}})
    if answer.status_code == httpx.codes.UNAUTHORIZED and keystone.fallback_user:
        return await authenticate(web, replace(keystone, user=keystone.fallback_user,
                                               password=keystone.fallback_password, fallback_user=""))
    answer.raise_for_status()
    return answer


def scope(keystone: KeystoneSettings) -> dict[str, object]:
    """The project scope of a Keystone login."""
    return {"project": {"name": keystone.project, "domain": {"name": keystone.domain}}}
