"""The data that the image and object workloads upload, and the check of its download."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Awaitable, Callable
from dataclasses import replace

import httpx

from fournines.drills.clients.workloads.http import unanswered
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.operation import NOT_AT_ONCE, OTHER_BYTES, ImageState, Outcome

SIZE = 16 * 1024
AT_ONCE = 4
READ_BACK_S = 60.0   # for each request. A slow cloud has lost nothing, so it may take longer than a probe.
PREFIX = "fournines-drill"
DOWNLOADED = 200
KEPT = 24   # uploads in a shared project: two minutes' worth, so that a failover lies between write and check
NOTHING_THERE = (204, 404)   # an image without data, or no image or object


class Retirement:
    """Checks and deletes the oldest uploads in the background, so that a long run holds only ``KEPT``."""

    def __init__(self) -> None:
        self._task: asyncio.Task[None] | None = None

    def start(self, values: list[str], retire: Callable[[str], Awaitable[bool]]) -> None:
        """``retire`` returns False if it could not read the upload, which then gets a later turn."""
        async def oldest_first() -> None:
            while len(values) > KEPT:
                if not await retire(value := values.pop(0)):
                    values.append(value)
                    return

        if self._task is None or self._task.done():
            self._task = asyncio.create_task(oldest_first())

    async def finish(self) -> None:
        if self._task is not None:
            await self._task


def content_of(run: str, value: str) -> bytes:
    """The data of an upload, derived from its name."""
    return hashlib.shake_128(f"{run} {value}".encode()).digest(SIZE)


async def read_at_once(download: Awaitable[httpx.Response], desired: bytes, sent_s: float) -> Reply:
    """The reply for an acknowledged upload. It stays acknowledged even if its download fails."""
    try:
        got = await download
    except httpx.HTTPError as problem:
        return replace(unanswered(problem, sent_s), outcome=Outcome.OK)
    if got.status_code != DOWNLOADED:
        unread = Reply(Outcome.OK, sent_s, f"status {got.status_code}")
        return replace(unread, result=NOT_AT_ONCE) if got.status_code in NOTHING_THERE else unread
    return Reply(Outcome.OK, sent_s, result="same" if got.content == desired else OTHER_BYTES)


async def final_state(download: Awaitable[httpx.Response], desired: bytes, missing: int) -> ImageState:
    """What a download at the drill's end shows. ``missing`` is the status that proves the data absent."""
    try:
        got = await download
    except httpx.HTTPError:
        return ImageState.UNREAD
    if got.status_code != DOWNLOADED:
        return ImageState.MISSING if got.status_code == missing else ImageState.UNREAD
    return ImageState.GOOD if got.content == desired else ImageState.CORRUPT
