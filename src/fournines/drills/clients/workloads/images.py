"""Creates an image, uploads its data, downloads it and compares.

At the end, each acknowledged image is downloaded again by name. It must exist exactly once and be intact,
whichever node stored it.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from urllib.parse import urlencode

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

TIDY_S = 5.0   # to list leftovers, and again to delete them; the start may take 15 s
CREATED, STORED = 201, 204


@dataclass(slots=True)
class ImageWorkload:
    """See ``workload.Workload``."""

    url: str
    """Glance's URL, without the version."""
    keystone: KeystoneSettings
    run: str
    """Makes the image names unique."""
    emit: Emit
    """Gets the final state of each upload."""
    path: str
    period_s: float
    op: str = "upload"
    web: httpx.AsyncClient = field(default_factory=client)
    _token: Token = field(default_factory=Token, repr=False)
    _values: list[str] = field(default_factory=list)
    tag: str = ""
    """In a shared project: the prefix of the names. No other image is touched, and only a few are kept."""
    _retirement: Retirement = field(default_factory=Retirement)

    async def start(self) -> None:
        """Log in, and delete images left by killed or very long drills.

        The next drill continues if time runs out.
        """
        await self._token.log_in(self.web, self.keystone)
        if self.tag:
            return
        left: dict[str, str] = {}
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(TIDY_S):
                async for image, name in self._listed(f"{PREFIX} "):
                    left[image] = name
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(TIDY_S):
                await self._remove(left)

    async def attempt(self, value: str) -> Reply:
        """The upload is acknowledged when Glance has stored it. ``result`` describes the download."""
        sent_s = time.monotonic()
        self._values.append(value)
        try:
            made = await self._request("POST", "", json={
                "name": self._name(value), "disk_format": "raw", "container_format": "bare"})
            if made.status_code != CREATED:
                self._token.refused(reply := wrong_status(made, CREATED, sent_s))
                return reply
            image = str(made.json()["id"])
            stored = await self._request("PUT", f"/{image}/file", content=content_of(self.run, value),
                                     headers={"Content-Type": "application/octet-stream"})
            if stored.status_code != STORED:
                return wrong_status(stored, STORED, sent_s)
        except httpx.HTTPError as problem:
            return unanswered(problem, sent_s)
        if self.tag:
            self._retirement.start(self._values, self._retire)
        download = self._request("GET", f"/{image}/file")
        return await read_at_once(download, content_of(self.run, value), sent_s)

    async def finish(self) -> None:
        """Record the state of each upload, then delete the images."""
        await self._retirement.finish()
        try:
            found = {image: name async for image, name in self._listed(self._name(""))}
        except (httpx.HTTPError, ValueError, KeyError):
            found = None
        gate = asyncio.Semaphore(AT_ONCE)

        async def check(value: str) -> None:
            async with gate:
                ids = [] if found is None else [image for image, name in found.items()
                                                if name == self._name(value)]
                state = ImageState.UNREAD if found is None else await self._state(ids, value)
                self._record(value, len(ids), state)

        await asyncio.gather(*map(check, self._values))
        await self._remove(found or {})
        await self.web.aclose()

    async def _retire(self, value: str) -> bool:
        """Record the final state of one upload and delete it. False if it could not be read."""
        try:
            found = {image: name async for image, name in self._listed(self._name(value), exactly=True)}
        except (httpx.HTTPError, ValueError, KeyError):
            return False
        if (state := await self._state(list(found), value)) is ImageState.UNREAD:
            return False
        self._record(value, len(found), state)
        await self._remove(found)
        return True

    def _record(self, value: str, copies: int, state: ImageState) -> None:
        self.emit({"event": "image", "path": self.path, "value": value, "copies": copies,
                   "state": state.value})

    async def _state(self, ids: list[str], value: str) -> ImageState:
        if not ids:
            return ImageState.MISSING
        # An image whose upload never finished has no data, and answers with the status of a stored one.
        download = self._patiently("GET", f"/{ids[0]}/file")
        return await final_state(download, content_of(self.run, value), STORED)

    async def _listed(self, prefix: str, *, exactly: bool = False) -> AsyncIterator[tuple[str, str]]:
        """The ID and name of every image with that prefix. Raises httpx.HTTPError, KeyError or ValueError."""
        page = f"?{urlencode({'name': prefix})}" if exactly else "?limit=100&sort=created_at:desc"
        while page:
            answer = await self._patiently("GET", page)
            answer.raise_for_status()
            data = answer.json()
            for item in data["images"]:
                if str(item["name"]).startswith(prefix):
                    yield str(item["id"]), str(item["name"])
            page = str(data.get("next", "")).partition("/v2/images")[2]

    async def _remove(self, images: dict[str, str]) -> None:
        gate = asyncio.Semaphore(AT_ONCE)

        async def remove(image: str) -> None:
            async with gate:
                with contextlib.suppress(httpx.HTTPError):   # the next drill removes it
                    await self._patiently("DELETE", f"/{image}")

        await asyncio.gather(*map(remove, images))

    def _name(self, value: str) -> str:
        return f"{self.tag}-upload-{value}" if self.tag else f"{PREFIX} {self.run} {value}"

    async def _patiently(self, method: str, what: str) -> httpx.Response:
        """A request that is no probe, and may be slow or throttled."""
        return await Patience(READ_BACK_S).send(lambda: self._request(method, what, wait_s=READ_BACK_S))

    async def _request(self, method: str, what: str, *, json: object = None, content: bytes | None = None,
                       headers: dict[str, str] | None = None, wait_s: float = 0.0) -> httpx.Response:
        return await self.web.request(method, f"{self.url}/v2/images{what}", json=json, content=content,
                                      headers={"X-Auth-Token": self._token.value, **(headers or {})},
                                      timeout=wait_s or self.web.timeout)
