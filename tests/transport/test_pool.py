"""Connection limits."""

from __future__ import annotations

import asyncio

from fournines.blueprint.requests import Run
from fournines.transport import pool as limits
from fournines.transport.pipe import PipeNode
from fournines.transport.pool import Pool
from fournines.transport.transport import CommandTransport


class CountingTransport(CommandTransport):
    """Runs a real agent locally, and records how many are connected at each login."""

    def __init__(self, name, connected, counts):
        super().__init__(name)
        self.connected, self.counts = connected, counts

    async def open(self, argv):
        self.connected.add(self.name)
        self.counts.append(len(self.connected))
        return await super().open(argv)

    async def close(self):
        self.connected.discard(self.name)


async def test_idle_connections_make_room_and_reconnect():
    pool, connected, counts = Pool(max_open=3, max_busy=2), set(), []
    nodes = [pool.node(PipeNode(pool.transport(CountingTransport(f"n{n}", connected, counts))))
             for n in range(5)]
    try:
        replies = await asyncio.gather(*(node.ask([Run(("echo", node.name))]) for node in nodes * 2))
        assert [reply["stdout"] for (reply,) in replies] == [f"{node.name}\n" for node in nodes * 2]
        assert max(counts) == 3
        logins = len(counts)
        await nodes[-1].ask([Run(("true",))])
        assert len(counts) == logins
    finally:
        await asyncio.gather(*(node.close() for node in nodes))
    assert not connected


async def test_logins_are_limited_but_dead_nodes_give_up_their_slots(monkeypatch):
    monkeypatch.setattr(limits, "LOGIN_SLOT_S", 0.2)
    started, all_started = [], asyncio.Event()

    class DeadTransport:
        async def open(self, argv):
            started.append(self)
            if len(started) == 2 * limits.MAX_LOGINS:
                all_started.set()
            await all_started.wait()

    pool = Pool()
    logins = asyncio.gather(*(pool.transport(DeadTransport()).open([]) for _ in range(2 * limits.MAX_LOGINS)))
    await asyncio.sleep(0)
    assert len(started) == limits.MAX_LOGINS
    await asyncio.wait_for(logins, 30)
