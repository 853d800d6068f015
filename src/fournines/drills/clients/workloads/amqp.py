"""Publishes persistent, mandatory messages with confirms to a durable queue, and consumes them.

Like a service, it has one connection for each direction. The publisher closes its connection after a missing
confirm. The next probe opens a new one, which all waiting probes share.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

import aio_pika
import aiormq.exceptions
from aio_pika.abc import AbstractChannel, AbstractConnection

from fournines.drills.clients import trust
from fournines.drills.clients.outcomes import AmqpError, of_amqp
from fournines.drills.clients.polling import polls
from fournines.drills.clients.workloads.workload import CONNECT_TIMEOUT_S, Emit, Reply
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import AmqpSettings

RETRY_S = 0.2
DRAIN_TIMEOUT_S = 30.0
DELETE_TIMEOUT_S = 20.0   # both must fit in the client's time to finish
QUIET_S = 1.0          # without a delivery, before an empty queue counts as drained
HANDSHAKE_TIMEOUT_S = 5.0
_BROKEN = (aiormq.exceptions.AMQPError, OSError, RuntimeError, EOFError)
"""aiormq raises RuntimeError or its InvalidStateError for a channel that has just closed."""


async def _connect(settings: AmqpSettings) -> AbstractConnection:
    return await aio_pika.connect(
        host=settings.host, port=settings.port, login=settings.user, password=settings.password,
        virtualhost=settings.vhost, timeout=CONNECT_TIMEOUT_S, heartbeat=settings.heartbeat_s,
        ssl=bool(settings.ca), ssl_context=trust.context(settings.ca) if settings.ca else None)


@asynccontextmanager
async def connected(settings: AmqpSettings) -> AsyncIterator[AbstractConnection]:
    """A connection that is always closed afterwards, without waiting for a dead peer."""
    async with asyncio.timeout(HANDSHAKE_TIMEOUT_S):
        connection = await _connect(settings)
    try:
        yield connection
    finally:
        await _close(connection)


async def _close(connection: AbstractConnection) -> None:
    with contextlib.suppress(TimeoutError, *_BROKEN):
        async with asyncio.timeout(CONNECT_TIMEOUT_S):
            await connection.close()


class _Publisher:
    """One connection at a time, opened by the first probe that needs it."""

    def __init__(self, settings: AmqpSettings) -> None:
        self._settings = settings
        self._opening = asyncio.Lock()
        self._current: tuple[AbstractConnection, AbstractChannel] | None = None
        self._closing: set[asyncio.Task[None]] = set()

    async def channel(self) -> AbstractChannel:
        async with self._opening:
            if self._current is not None and self._current[1].is_closed:
                self.give_up(self._current[1])
            if self._current is None:
                self._current = await self._open()
            return self._current[1]

    async def _open(self) -> tuple[AbstractConnection, AbstractChannel]:
        async with asyncio.timeout(HANDSHAKE_TIMEOUT_S):
            connection = await _connect(self._settings)
            try:
                return connection, await connection.channel(publisher_confirms=True, on_return_raises=True)
            except BaseException:
                self._close_later(connection)
                raise

    def give_up(self, channel: AbstractChannel) -> None:
        """Close the connection of ``channel``, if it is still the current one."""
        if self._current is not None and self._current[1] is channel:
            self._close_later(self._current[0])
            self._current = None

    def _close_later(self, connection: AbstractConnection) -> None:
        task = asyncio.create_task(_close(connection))
        self._closing.add(task)
        task.add_done_callback(self._closing.discard)

    async def close(self) -> None:
        if self._current is not None:
            self.give_up(self._current[1])
        await asyncio.gather(*self._closing)


@dataclass(slots=True)
class AmqpWorkload:
    """``emit`` gets the consumer's events. See ``workload.Workload``."""

    settings: AmqpSettings
    emit: Emit
    path: str
    period_s: float
    op: str = "publish"
    _publisher: _Publisher | None = None
    _consuming: asyncio.Task[None] | None = None
    _last_received_s: float = 0.0
    _listening: bool = False

    async def start(self) -> None:
        """Declare the run's queue, and start to consume from it.

        A classic queue is consumed only at the end. Its broker delivers a message before it is on disk, so a
        consumer that keeps up would never notice that a power loss erases messages.
        """
        async with connected(self.settings) as connection:
            await _declare(await connection.channel(), self.settings)
        self._publisher = _Publisher(self.settings)
        if self.settings.queue_type != "classic":
            self._start_consumer()

    def _start_consumer(self) -> None:
        if self._consuming is None:
            self._consuming = asyncio.create_task(self._consume(), name="consumer")

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        if self._publisher is None:
            raise RuntimeError("started first")
        try:
            channel = await self._publisher.channel()
        except (TimeoutError, *_BROKEN):
            return Reply(of_amqp(AmqpError.NOT_CONNECTED), None, AmqpError.NOT_CONNECTED.value)
        sent_s = time.monotonic()
        try:
            await self._publish(channel, value)
        except aiormq.exceptions.PublishError:
            return _unconfirmed(AmqpError.RETURNED, sent_s)
        except aiormq.exceptions.DeliveryError:
            return _unconfirmed(AmqpError.NACKED, sent_s)
        except TimeoutError:
            self._publisher.give_up(channel)
            return _unconfirmed(AmqpError.NO_CONFIRM, sent_s)
        except _BROKEN:
            self._publisher.give_up(channel)
            return _unconfirmed(AmqpError.LOST, sent_s)
        return Reply(Outcome.OK, sent_s)

    async def _publish(self, channel: AbstractChannel, value: str) -> None:
        message = aio_pika.Message(value.encode(), delivery_mode=aio_pika.DeliveryMode.PERSISTENT)
        await channel.default_exchange.publish(message, self.settings.queue, mandatory=True,
                                               timeout=self.settings.confirm_timeout_s)

    async def _consume(self) -> None:
        while True:
            with contextlib.suppress(TimeoutError, *_BROKEN):
                async with connected(self.settings) as connection:
                    channel = await connection.channel()
                    await channel.set_qos(prefetch_count=100)
                    queue = await channel.get_queue(self.settings.queue, ensure=False)
                    async with queue.iterator() as messages:
                        self._listening = True
                        async for message in messages:
                            self._received(message.body.decode())
                            await message.ack()
            self._listening = False
            await asyncio.sleep(RETRY_S)

    def _received(self, value: str) -> None:
        self._last_received_s = time.monotonic()
        self.emit({"event": "received", "path": self.path, "value": value, "t_done": self._last_received_s})

    async def finish(self) -> None:
        """Drain the queue, then delete it in any case.

        If it stayed, the next drill would report a lost consumer once the broker drops the old connection.
        """
        self._start_consumer()
        empty = False
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(DRAIN_TIMEOUT_S):
                while not empty:
                    empty = await self._is_drained()
        self.emit({"event": "drained", "path": self.path, "empty": empty})
        if self._consuming is not None:
            self._consuming.cancel()
            await asyncio.gather(self._consuming, return_exceptions=True)
        if self._publisher is not None:
            await self._publisher.close()
        await self._delete()

    async def _delete(self) -> None:
        """Retry until a broker confirms.

        An interrupted deletion leaves a quorum queue without replicas, which makes the cluster unhealthy
        until it is deleted again. That takes 5 s.
        """
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(DELETE_TIMEOUT_S):
                async for _ in polls(RETRY_S):
                    with contextlib.suppress(TimeoutError, *_BROKEN):
                        async with connected(self.settings) as connection:
                            await (await connection.channel()).queue_delete(self.settings.queue)
                        return

    async def _is_drained(self) -> bool:
        """A dead consumer that the broker still counts may hold unacknowledged messages.

        They are not in the message count, and are requeued when the broker drops that consumer.
        """
        await asyncio.sleep(RETRY_S)
        try:
            async with connected(self.settings) as connection:
                declared = await (await connection.channel()).declare_queue(self.settings.queue, passive=True)
                left, consumers = (declared.declaration_result.message_count,
                                   declared.declaration_result.consumer_count)
        except (TimeoutError, *_BROKEN):
            return False
        alone = self._listening and consumers == 1
        return left == 0 and alone and time.monotonic() - self._last_received_s >= QUIET_S


async def _declare(channel: AbstractChannel, settings: AmqpSettings) -> None:
    await channel.declare_queue(settings.queue, durable=True, arguments={"x-queue-type": settings.queue_type})


def _unconfirmed(error: AmqpError, sent_s: float) -> Reply:
    return Reply(of_amqp(error), sent_s, error.value)
