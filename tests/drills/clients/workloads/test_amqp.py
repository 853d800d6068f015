"""The end of the AMQP client: its queue is deleted, though brokers are lost meanwhile."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import pytest

from fournines.drills.clients.workloads import amqp
from fournines.drills.model.settings import AmqpSettings


@dataclass
class Brokers:
    """A connection and its channel, which are lost at the first ``losses`` deletions."""

    losses: float
    asked: list[str] = field(default_factory=list)

    @asynccontextmanager
    async def connected(self, settings: AmqpSettings) -> AsyncIterator[Brokers]:
        yield self

    async def channel(self) -> Brokers:
        return self

    async def declare_queue(self, name: str, *, passive: bool) -> None:
        raise ConnectionResetError

    async def queue_delete(self, name: str) -> None:
        self.asked.append(name)
        if len(self.asked) <= self.losses:
            raise ConnectionResetError


async def finished(brokers: Brokers, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The deletions that were attempted."""
    monkeypatch.setattr(amqp, "connected", brokers.connected)
    monkeypatch.setattr(amqp, "RETRY_S", 0.001)
    monkeypatch.setattr(amqp, "DRAIN_TIMEOUT_S", 0.01)
    settings = AmqpSettings("192.0.2.1", 5672, "drills", "a secret", queue="run_1")
    await amqp.AmqpWorkload(settings, lambda event: None, "amqp", 0.1).finish()
    return brokers.asked


async def test_an_interrupted_deletion_is_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    assert await finished(Brokers(losses=2), monkeypatch) == ["run_1"] * 3


async def test_the_client_ends_without_a_confirmed_deletion(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(amqp, "DELETE_TIMEOUT_S", 0.05)
    assert await finished(Brokers(losses=float("inf")), monkeypatch)
