"""Uploads an object to Swift, downloads it and compares.

At the end, each object is downloaded again. One whose upload was acknowledged must be intact.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from dataclasses import dataclass, field
from urllib.parse import quote

import httpx

from fournines.drills.clients.outcomes import of_http_status
from fournines.drills.clients.workloads.http import authenticate, client, unanswered
from fournines.drills.clients.workloads.stored_data import (
    AT_ONCE,
    PREFIX,
    content_of,
    final_state,
    read_at_once,
)
from fournines.drills.clients.workloads.workload import Emit, Reply
from fournines.drills.model.settings import KeystoneSettings

CREATED, NOT_FOUND = 201, 404
EXPIRES_S = 86400   # Swift then removes what a killed drill has left


@dataclass(slots=True)
class ObjectWorkload:
    """See ``workload.Workload``."""

    url: str
    """Swift's URL, without the version."""
    keystone: KeystoneSettings
    run: str
    """Makes the object names unique."""
    emit: Emit
    """Gets the final state of each upload."""
    path: str
    period_s: float
    op: str = "upload"
    web: httpx.AsyncClient = field(default_factory=client)
    _token: str = field(default="", repr=False)
    _container: str = ""
    _values: list[str] = field(default_factory=list)

    async def start(self) -> None:
        """Log in, and create the container unless it exists."""
        answer = await authenticate(self.web, self.keystone)
        self._token = answer.headers["X-Subject-Token"]
        self._container = f"{self.url}/v1/AUTH_{answer.json()['token']['project']['id']}/{PREFIX}"
        (await self.web.put(self._container, headers={"X-Auth-Token": self._token})).raise_for_status()

    async def attempt(self, value: str) -> Reply:
        """The upload is acknowledged when two replicas are written. ``result`` describes the download."""
        sent_s = time.monotonic()
        self._values.append(value)
        try:
            stored = await self._request("PUT", value, content_of(self.run, value))
        except httpx.HTTPError as problem:
            return unanswered(problem, sent_s)
        if stored.status_code != CREATED:
            return Reply(of_http_status(stored.status_code, CREATED), sent_s, f"status {stored.status_code}")
        return await read_at_once(self._request("GET", value), content_of(self.run, value), sent_s)

    async def finish(self) -> None:
        """Record the state of each upload, then delete the objects."""
        gate = asyncio.Semaphore(AT_ONCE)

        async def check(value: str) -> None:
            async with gate:
                state = await final_state(self._request("GET", value), content_of(self.run, value), NOT_FOUND)
                self.emit({"event": "object", "path": self.path, "value": value, "state": state.value})

        async def remove(value: str) -> None:
            async with gate:
                with contextlib.suppress(httpx.HTTPError):   # it expires
                    await self._request("DELETE", value)

        await asyncio.gather(*map(check, self._values))
        await asyncio.gather(*map(remove, self._values))
        await self.web.aclose()

    async def _request(self, method: str, value: str, content: bytes | None = None) -> httpx.Response:
        expiry = {"X-Delete-After": str(EXPIRES_S)} if content else {}
        return await self.web.request(method, f"{self._container}/{quote(f'{self.run} {value}')}",
                                      content=content, headers={"X-Auth-Token": self._token, **expiry})
