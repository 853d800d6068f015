"""Uploads and downloads a large image slowly, across the fault. A task: it runs once in a drill.

A fault may break a transfer, so each direction starts again until it succeeds, as a user would. A cloud that
disconnects slow clients never lets it complete.
"""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import time
from collections.abc import AsyncIterator

import httpx

from fournines.drills.clients.jobs.resources import IMAGES
from fournines.drills.clients.openstack import ApiError, Session, describe, retried
from fournines.drills.clients.workloads.stored_data import PREFIX
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.operation import OTHER_BYTES, Outcome
from fournines.drills.model.settings import KeystoneSettings

CHUNK = 1 << 18
CHUNKS = 256             # 64 MiB, far more than the socket buffers on the way hold
BYTES_PER_S = 2 << 20
PAUSE_S = 10.0           # the download stops reading once, like a client that waits for its disk


class TransferWorkload:
    """See ``workload.Workload``."""

    op = "upload and download"
    period_s = 0.0

    def __init__(self, keystone: KeystoneSettings, run: str, path: str) -> None:
        self.path, self._run, self._api = path, run, Session(keystone)
        self._name = f"{PREFIX} transfer {run}"   # the upload path deletes leftovers with this prefix
        self._restarts = 0

    async def start(self) -> None:
        await self._api.log_in()

    async def attempt(self, value: str) -> Reply:
        sent_s = time.monotonic()
        try:
            image = await retried(self._upload, on_problem=self._count)
            intact = await retried(lambda: self._download(image), on_problem=self._count)
        except (ApiError, httpx.HTTPError) as problem:
            return Reply(Outcome.UNKNOWN, sent_s, describe(problem))
        summary = f"{CHUNK * CHUNKS >> 20} MiB each way, restarts: {self._restarts}"
        return Reply(Outcome.OK, sent_s, result=summary if intact else OTHER_BYTES)

    async def finish(self) -> None:
        with contextlib.suppress(ApiError, httpx.HTTPError):
            for image in await self._api.find(IMAGES, name=self._name):
                await self._api.delete(IMAGES.ref(image["id"]))
        await self._api.close()

    def _count(self, problem: Exception) -> None:
        """Requests that found no server did not interrupt a transfer."""
        self._restarts += not isinstance(problem, httpx.ConnectError | httpx.ConnectTimeout)

    def _chunk(self, number: int) -> bytes:
        """The first is empty, so that Glance's format inspection sees a raw image."""
        return hashlib.shake_128(f"{self._run} {number}".encode()).digest(CHUNK) if number else bytes(CHUNK)

    async def _upload(self) -> str:
        """To a new image each time: an interrupted upload may leave its image in the state ``saving``."""
        async def slowly() -> AsyncIterator[bytes]:
            for number in range(CHUNKS):
                yield self._chunk(number)
                await asyncio.sleep(CHUNK / BYTES_PER_S)

        image = await self._api.create(IMAGES, name=self._name, disk_format="raw", container_format="bare")
        await self._api.upload(image["id"], slowly)
        return str(image["id"])

    async def _download(self, image: str) -> bool:
        """Whether the bytes are those that were uploaded."""
        count, intact = 0, True
        api = self._api
        request = api.web.build_request("GET", api.url("image", f"/images/{image}/file"),
                                        headers=api.headers("image"))
        response = await api.patience.send(lambda: api.web.send(request, stream=True))
        async with contextlib.aclosing(response):
            response.raise_for_status()
            async for chunk in response.aiter_bytes(CHUNK):
                intact &= chunk == self._chunk(count)
                count += 1
                await asyncio.sleep(PAUSE_S if count == CHUNKS // 4 else CHUNK / BYTES_PER_S)
        return intact and count == CHUNKS
