"""The tenant's client of the fixture, the jobs and the tasks. Measured requests use ``workloads/http.py``."""

from __future__ import annotations

import asyncio
import contextlib
import math
import re
import socket
import time
from collections.abc import AsyncIterable, Awaitable, Callable, Mapping
from typing import Any, TypeAlias, TypeVar

import httpx

from fournines.drills.clients import trust
from fournines.drills.clients.jobs.resources import DELETED, Collection, Ref
from fournines.drills.clients.polling import polls
from fournines.drills.clients.throttling import Patience
from fournines.drills.clients.workloads.http import Token
from fournines.drills.model.settings import KeystoneSettings

Resource: TypeAlias = dict[str, Any]
Done = TypeVar("Done")

POLL_S = 3.0
TIMEOUT = httpx.Timeout(120.0, connect=5.0)
READ_ATTEMPTS = 5
_MARKUP = re.compile(r"<head>.*</head>|</?(html|body|h1|p|br)\b[^>]*>", re.DOTALL)   # of error pages
_TYPES = {"volume": ("block-storage", "volumev3")}   # the other services are named by their type
_VERSIONS = {"network": "/v2.0", "image": "/v2", "load-balancer": "/v2", "dns": "/v2", "key-manager": "/v1"}
"""The other endpoints contain their version."""
_KEEPALIVE = ((socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1), (socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 10),
              (socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 5))
"""So that a request to a lost controller ends soon after its address has moved."""


class ApiError(Exception):
    """An API refused a request, or a resource did not reach the expected state."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class Session:
    """Requests as one user in one project, to the account's endpoints or the catalog's internal ones.

    For ``connect_again_s``, a request is repeated if no connection could be made, so that nothing was sent.
    After status 429 it is repeated for as long as ``patience`` lasts.
    """

    def __init__(self, keystone: KeystoneSettings, connect_again_s: float = 0.0,
                 patience: Patience | None = None) -> None:
        self._keystone, self._connect_again_s = keystone, connect_again_s
        self.patience = patience or Patience()
        tls = trust.of_account(keystone)
        direct = None if keystone.proxied else httpx.AsyncHTTPTransport(verify=tls, socket_options=_KEEPALIVE)
        self.web = httpx.AsyncClient(timeout=TIMEOUT, trust_env=keystone.proxied, verify=tls,
                                     transport=direct)
        self._token, self._project = Token(), ""
        self._endpoints: dict[str, str] = {}

    def clock_s(self) -> float:
        """A clock for time limits, which does not count the waits after status 429."""
        return time.monotonic() - self.patience.waited_s

    async def log_in(self) -> None:
        """Raises httpx.HTTPError."""
        response = await self._token.log_in(self.web, self._keystone, self.patience)
        self._project = response.json()["token"].get("project", {}).get("id", "")
        if self._keystone.endpoints is not None:
            self._endpoints = dict(self._keystone.endpoints)
            return
        for service in response.json()["token"].get("catalog", ()):
            for endpoint in service["endpoints"]:
                if endpoint["interface"] == "internal":
                    version = _VERSIONS.get(service["type"], "")
                    self._endpoints[service["type"]] = endpoint["url"].rstrip("/") + version

    async def project(self) -> str:
        """The project's ID."""
        if not self._token.latest:
            await self.log_in()
        return self._project

    async def has(self, service: str) -> bool:
        """Whether the catalog has that service."""
        if not self._token.latest:
            await self.log_in()
        return any(kind in self._endpoints for kind in _TYPES.get(service, (service,)))

    def url(self, service: str, path: str) -> str:
        """``service`` is a type in the catalog, or ``volume``."""
        for kind in _TYPES.get(service, (service,)):
            if kind in self._endpoints:
                return f"{self._endpoints[kind]}{path}"
        raise ApiError(f"Keystone's catalog has no {service} service")

    def headers(self, service: str) -> dict[str, str]:
        """The token, and Nova's microversion."""
        headers = {"X-Auth-Token": self._token.latest}
        if service == "compute" and self._keystone.compute_version:
            headers["OpenStack-API-Version"] = f"compute {self._keystone.compute_version}"
        return headers

    async def request(self, method: str, service: str, path: str, body: object = None,
                      query: Mapping[str, str] | None = None, *, timeout_s: float | None = None) -> Resource:
        """The response's JSON. Raises ``ApiError`` for an error status, and httpx.HTTPError."""
        return _content(await self.send(method, service, path, body, query, timeout_s=timeout_s))

    async def send(self, method: str, service: str, path: str, body: object = None,
                   query: Mapping[str, str] | None = None, *, content: bytes | None = None,
                   accept: str = "*/*", timeout_s: float | None = None) -> httpx.Response:
        """One request with JSON or with ``content``, after a login if necessary.

        Raises like ``request``, and TimeoutError if one attempt takes longer than ``timeout_s``.
        """
        headers = {"Accept": accept}
        if content is not None:
            headers["Content-Type"] = "application/octet-stream"

        async def once() -> httpx.Response:
            async with asyncio.timeout(timeout_s):
                return await self.web.request(
                    method, self.url(service, path), json=body, params=query or None, content=content,
                    headers={**self.headers(service), **headers})

        end_s = time.monotonic() + self._connect_again_s
        while True:
            try:
                response = await self.patience.send(once) if self._token.latest else None
                if response is None or response.status_code == 401:
                    await self.log_in()
                    response = await self.patience.send(once)
                return _checked(response)
            except (httpx.ConnectError, httpx.ConnectTimeout):
                if time.monotonic() >= end_s:
                    raise
            await asyncio.sleep(POLL_S)

    async def read(self, service: str, path: str, accept: str = "*/*") -> bytes:
        """Download stored data, without a second attempt."""
        return (await self.send("GET", service, path, accept=accept)).content

    async def get(self, service: str, path: str, **query: str) -> Resource:
        """Like ``request``, but retried after a connection error or a server error."""
        return await retried(lambda: self.request("GET", service, path, query=query), READ_ATTEMPTS)

    async def find(self, collection: Collection, **query: str) -> list[Resource]:
        """The first page of a listing."""
        page = await self.get(collection.service, collection.path + collection.listing, **query)
        found: list[Resource] = page[collection.list_key]
        return found

    async def create(self, collection: Collection, **attributes: object) -> Resource:
        """The new resource, as far as the response describes it."""
        wrapper = collection.wrapper
        body = {wrapper: attributes} if wrapper and collection.wraps_requests else attributes
        response = await self.request("POST", collection.service, collection.path, body)
        created: Resource = response[wrapper] if wrapper else response
        return created

    async def show(self, ref: Ref, timeout_s: float | None = None) -> Resource:
        """The resource now, without a second attempt. One that is gone has only the status ``DELETED``."""
        collection = ref.collection
        try:
            response = await self.request("GET", collection.service, ref.path, timeout_s=timeout_s)
        except ApiError as problem:
            if problem.status == httpx.codes.NOT_FOUND:
                return {collection.status_field: DELETED}
            raise
        shown: Resource = response[collection.wrapper] if collection.wrapper else response
        return shown

    async def upload(self, image: str, content: Callable[[], AsyncIterable[bytes]]) -> None:
        """Store the data of a queued image. ``content`` is called for each attempt."""
        headers = {**self.headers("image"), "Content-Type": "application/octet-stream"}
        url = self.url("image", f"/images/{image}/file")
        _checked(await self.patience.send(lambda: self.web.put(url, content=content(), headers=headers)))

    async def delete(self, ref: Ref) -> None:
        """Ask for the deletion of a resource, unless it is already gone."""
        try:
            await self.request("DELETE", ref.collection.service, ref.path)
        except ApiError as problem:
            if problem.status != httpx.codes.NOT_FOUND:
                raise

    async def wait_for(self, ref: Ref, desired: str, within_s: float) -> Resource:
        """Poll a server or a volume until it has that status. Survives a failover."""
        kind, seen = ref.collection.name, "no response"
        async for _ in polls(POLL_S, within_s, self.clock_s):
            try:
                found = await self.show(ref)
            except (ApiError, httpx.HTTPError) as problem:
                if not is_transient(problem):
                    raise
                continue
            seen = ref.status(found)
            if seen == desired:
                return found
            if seen == DELETED:
                raise ApiError(f"the {kind} is gone", httpx.codes.NOT_FOUND)
            # A server that had failed keeps that status while it is deleted.
            if seen.startswith("error") and desired != DELETED:
                reason = failure_of(found) or f"see the {ref.collection.service} service's log"
                raise ApiError(f"the {kind} went into state {seen}: {reason}")
        raise ApiError(f"the {kind} was not {desired} within {within_s:g} s: {seen}")

    async def close(self) -> None:
        await self.web.aclose()


async def retried(work: Callable[[], Awaitable[Done]], attempts: float = math.inf,
                  on_problem: Callable[[Exception], None] = lambda problem: None) -> Done:
    """Repeat ``work`` after each transient problem."""
    while True:
        attempts -= 1
        try:
            return await work()
        except (ApiError, httpx.HTTPError) as problem:
            if not attempts or not is_transient(problem):
                raise
            on_problem(problem)
        await asyncio.sleep(POLL_S)


def failure_of(resource: Resource) -> str:
    """What Nova, Cinder's backups or Heat say about a failure, if anything."""
    return str(resource.get("fault", {}).get("message") or resource.get("fail_reason")
               or resource.get("stack_status_reason") or "")


def is_transient(problem: Exception) -> bool:
    """Whether a client would retry: there was no response, or a server error."""
    if isinstance(problem, httpx.HTTPStatusError):
        return problem.response.is_server_error
    return problem.status >= 500 if isinstance(problem, ApiError) else True


def describe(problem: Exception) -> str:
    """One line. Some of httpx's errors have no text."""
    return str(problem).partition("\n")[0] or type(problem).__name__


def _checked(response: httpx.Response) -> httpx.Response:
    if response.is_error:
        request, text = response.request, " ".join(_MARKUP.sub(" ", response.text).split())[:300]
        if response.status_code == httpx.codes.TOO_MANY_REQUESTS:
            text = f"throttled for longer than the drill waits: {text}"
        raise ApiError(f"{request.method} {request.url.path}: status {response.status_code}: {text}",
                       response.status_code)
    return response


def _content(response: httpx.Response) -> Resource:
    with contextlib.suppress(ValueError):
        found: Resource = response.json()
        return found
    return {}
