"""A client that publishes to a broker in the lab and records what was confirmed."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
import uuid
from collections.abc import AsyncIterator, Coroutine
from itertools import pairwise
from types import TracebackType
from typing import Self

import aio_pika
import aiormq.exceptions
from aio_pika.abc import AbstractChannel, AbstractQueue

from fournines.lab.lab import Lab
from fournines.lab.network.bridges import enter_network

PERIOD_S, REPLY_S = 0.05, 3.0
LARGE_BYTES = 5000   # RabbitMQ keeps messages of over 4 KiB in another store
LOST = (TimeoutError, OSError, RuntimeError, aiormq.exceptions.AMQPError)


class AmqpLoad:
    """While open, publishes persistent messages to its own durable queue, one after another. ``confirmed``
    has the confirmed values with their times. A failed publish may or may not have arrived."""

    def __init__(self, lab: Lab, address: str, user: str, password: str, vhost: str) -> None:
        self._lab, self._name = lab, f"load-{uuid.uuid4()}"
        self._login = {"host": address, "login": user, "password": password, "virtualhost": vhost}
        self._stop = threading.Event()
        self._thread = threading.Thread(target=lambda: self._inside(self._publish()), daemon=True)
        self.confirmed: list[tuple[int, float]] = []
        self.failed = 0

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 traceback: TracebackType | None) -> None:
        self._stop.set()
        self._thread.join()

    def longest_gap_s(self) -> float:
        """The longest time between two consecutive confirms."""
        return max((later - earlier for (_, earlier), (_, later) in pairwise(self.confirmed)), default=0.0)

    def messages(self) -> set[int]:
        """Drain and delete the queue, and return its messages."""
        found: set[int] = set()
        taking = threading.Thread(target=lambda: self._inside(self._take(found)))
        taking.start()
        taking.join()
        return found

    def _inside(self, work: Coroutine[None, None, None]) -> None:
        """Runs in its own thread, which stays in the lab's network namespace."""
        enter_network(self._lab.fabric.path)
        asyncio.run(work)

    @contextlib.asynccontextmanager
    async def _queue(self) -> AsyncIterator[tuple[AbstractChannel, AbstractQueue]]:
        connection = await aio_pika.connect(**self._login, timeout=REPLY_S)
        try:
            async with asyncio.timeout(REPLY_S):
                # Otherwise a message returned for lack of a queue counts as confirmed.
                channel = await connection.channel(publisher_confirms=True, on_return_raises=True)
                queue = await channel.declare_queue(self._name, durable=True)
            yield channel, queue
        finally:
            with contextlib.suppress(*LOST):
                async with asyncio.timeout(REPLY_S):
                    await connection.close()

    async def _publish(self) -> None:
        value = 0
        while not self._stop.is_set():
            try:
                async with self._queue() as (channel, _):
                    while not self._stop.is_set():
                        value += 1
                        await self._one(channel, value)
                        self.confirmed.append((value, time.monotonic()))
                        await asyncio.sleep(PERIOD_S)
            except LOST:
                self.failed += 1
                await asyncio.sleep(PERIOD_S)

    async def _one(self, channel: AbstractChannel, value: int) -> None:
        body = (b"%d" % value).ljust(LARGE_BYTES if value % 10 == 0 else 0)
        message = aio_pika.Message(body, delivery_mode=aio_pika.DeliveryMode.PERSISTENT)
        await channel.default_exchange.publish(message, self._name, mandatory=True, timeout=REPLY_S)

    async def _take(self, found: set[int]) -> None:
        async with self._queue() as (_, queue):
            while (message := await queue.get(no_ack=True, fail=False)) is not None:
                found.add(int(message.body))
            await queue.delete()
