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

from fournines.drills.clients.throttling import Patience
from fournines.drills.clients.workloads.http import Token, client, unanswered, wrong_status
from fournines.drills.clients.workloads.stored_data import (
    AT_ONCE,
    PREFIX,
    READ_BACK_S,
    Retirement,
    content_of,
    final_state,
    read_at_once,
)
from fournines.drills.clients.workloads.workload import Emit, Reply
from fournines.drills.model.operation import ImageState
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
    _token: Token = field(default_factory=Token, repr=False)
    _container: str = ""
    _values: list[str] = field(default_factory=list)
    tag: str = ""
    """In a shared project: the container's name. ``url`` is then the account's, and only a few are kept."""
    _retirement: Retirement = field(default_factory=Retirement)

    async def start(self) -> None:
        """Log in, and create the container unless it exists."""
        project = (await self._token.log_in(self.web, self.keystone)).json()["token"]["project"]["id"]
        self._container = f"{self.url}/{self.tag}" if self.tag else f"{self.url}/v1/AUTH_{project}/{PREFIX}"
        headers = {"X-Auth-Token": self._token.value}
        (await Patience().send(lambda: self.web.put(self._container, headers=headers))).raise_for_status()

    async def attempt(self, value: str) -> Reply:
        """The upload is acknowledged when two replicas are written. ``result`` describes the download."""
        sent_s = time.monotonic()
        self._values.append(value)
        try:
            stored = await self._request("PUT", value, content_of(self.run, value))
        except httpx.HTTPError as problem:
            return unanswered(problem, sent_s)
        if stored.status_code != CREATED:
            reply = wrong_status(stored, CREATED, sent_s)
            self._token.refused(reply)
            return reply
        if self.tag:
            self._retirement.start(self._values, self._retire)
        return await read_at_once(self._request("GET", value), content_of(self.run, value), sent_s)

    async def finish(self) -> None:
        """Record the state of each upload, then delete the objects."""
        await self._retirement.finish()
        gate = asyncio.Semaphore(AT_ONCE)

        async def check(value: str) -> None:
            async with gate:
                await self._check(value)

        async def remove(value: str) -> None:
            async with gate:
                await self._remove(value)

        await asyncio.gather(*map(check, self._values))
        await asyncio.gather(*map(remove, self._values))
        await self.web.aclose()

    async def _check(self, value: str) -> ImageState:
        download = self._patiently("GET", value)
        state = await final_state(download, content_of(self.run, value), NOT_FOUND)
        self.emit({"event": "object", "path": self.path, "value": value, "state": state.value})
        return state

    async def _remove(self, value: str) -> None:
        with contextlib.suppress(httpx.HTTPError):   # it expires
            await self._patiently("DELETE", value)

    async def _retire(self, value: str) -> bool:
        """Record the state of one upload and delete it. False if it could not be read."""
        if await self._check(value) is ImageState.UNREAD:
            return False
        await self._remove(value)
        return True

    async def _patiently(self, method: str, value: str) -> httpx.Response:
        """A request that is no probe, and may be slow or throttled."""
        return await Patience(READ_BACK_S).send(lambda: self._request(method, value, wait_s=READ_BACK_S))

    async def _request(self, method: str, value: str, content: bytes | None = None,
                       wait_s: float = 0.0) -> httpx.Response:
        expiry = {"X-Delete-After": str(EXPIRES_S)} if content else {}
        return await self.web.request(method, f"{self._container}/{quote(f'{self.run} {value}')}",
                                      content=content, headers={"X-Auth-Token": self._token.value, **expiry},
                                      timeout=wait_s or self.web.timeout)
