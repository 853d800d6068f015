"""The cluster's lock, with the real agent behind a pipe. Each controller's lock file is in one directory."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from fake_node import FakeNode
from fournines.blueprint.requests import Reply, Request
from fournines.errors import Refused, RequestFailed
from fournines.transport import lock
from fournines.transport.lock import HoldLock, cluster_lock
from fournines.transport.pipe import PipeNode
from fournines.transport.transport import CommandTransport

pytestmark = pytest.mark.asyncio
NAMES = ("ctl1", "ctl2", "ctl3")
HOLDER = """
import asyncio, sys
from fournines.transport import lock, pipe, transport
async def main():
    lock.FILE = sys.argv[1]
    async with lock.cluster_lock([pipe.PipeNode(transport.CommandTransport("ctl1"))], "the killed run"):
        print("held", flush=True)
        await asyncio.sleep(600)
asyncio.run(main())
"""


class Controller(PipeNode):
    """One run's connection. While ``flowing`` is clear, it stays open and nothing arrives."""

    def __init__(self, name: str) -> None:
        super().__init__(CommandTransport(name))
        self.flowing = asyncio.Event()
        self.flowing.set()
        self.answers: asyncio.Queue[Reply] = asyncio.Queue()

    async def ask(self, requests: Sequence[Request], **options) -> list[Reply]:
        await self.flowing.wait()
        replies = await super().ask([replace(each, path=f"{each.path}.{self.name}") for each in requests])
        self.answers.put_nowait(replies[0])
        return replies

    async def renewed(self, times: int) -> None:
        self.answers = asyncio.Queue()
        for _ in range(times):
            await self.answers.get()


@pytest.fixture(autouse=True)
def quick(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lock, "FILE", str(tmp_path / "lock"))
    monkeypatch.setattr(lock, "RENEW_EVERY_S", 0.02)
    monkeypatch.setattr(lock, "GRACE_S", 0.0)


@asynccontextmanager
async def run(holder: str, names: Sequence[str] = NAMES) -> AsyncIterator[list[Controller]]:
    nodes = [Controller(name) for name in names]
    try:
        async with asyncio.timeout(120), cluster_lock(nodes, holder):
            yield nodes
    finally:
        await asyncio.gather(*(node.close() for node in nodes))


async def attempt(holder: str, names: Sequence[str] = NAMES) -> str:
    """The refusal, or an empty string."""
    try:
        async with run(holder, names):
            return ""
    except Refused as refusal:
        return refusal.message


async def test_a_second_run_is_refused_until_the_first_has_ended() -> None:
    async with run("apply by ann"):
        assert await attempt("drain by bob") == "another run is under way: apply by ann"
        assert await attempt("drain by bob", ["ctl3"]) == "another run is under way: apply by ann"
    assert await attempt("drain by bob") == ""


async def test_of_runs_that_start_together_exactly_one_proceeds() -> None:
    async def contend(holder: str, names: Sequence[str]) -> None:
        async with run(holder, names):
            await asyncio.Event().wait()

    tasks = [asyncio.create_task(contend("ann", NAMES)), asyncio.create_task(contend("bob", NAMES[::-1]))]
    (loser,), (winner,) = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    name = ("ann", "bob")[tasks.index(winner)]
    assert isinstance(loser.exception(), Refused)
    assert await attempt("eve", ["ctl1"]) == f"another run is under way: {name}"
    winner.cancel()
    await asyncio.wait([winner])
    assert winner.cancelled()


async def test_a_killed_run_leaves_no_lock(monkeypatch: pytest.MonkeyPatch) -> None:
    holder = await asyncio.create_subprocess_exec(sys.executable, "-c", HOLDER, f"{lock.FILE}.ctl1",
                                                  stdout=asyncio.subprocess.PIPE)
    try:
        assert await holder.stdout.readline() == b"held\n"
        assert "the killed run" in await attempt("the next run")
    finally:
        holder.kill()
        await holder.wait()
    monkeypatch.setattr(lock, "GRACE_S", 30.0)   # far below the lease
    assert await attempt("the next run") == ""


async def test_a_silent_holder_loses_the_lock_and_stops_if_it_returns(monkeypatch) -> None:
    async def falls_silent() -> None:
        async with run("ann") as nodes:
            for node in nodes:
                node.flowing.clear()
            assert await attempt("bob") == ""
            for node in nodes:
                node.flowing.set()
            await asyncio.Event().wait()

    monkeypatch.setattr(lock, "LEASE_S", 0.3)
    monkeypatch.setattr(lock, "GRACE_S", 30.0)
    with pytest.raises(Refused, match="another run has taken the cluster's lock: bob"):
        await falls_silent()


async def test_a_renewal_replaces_the_lease(node: PipeNode) -> None:
    request = HoldLock(f"{lock.FILE}.ctl1", "ann", 0.2)
    assert await node.ask([request, replace(request, lease_s=600.0)]) == [
        {"held": True, "last": ""}, {"held": True, "last": "ann"}]
    await asyncio.sleep(0.4)
    assert await attempt("bob") == "another run is under way: ann"


async def test_a_rebooted_controller_is_locked_again_even_after_a_refused_run_had_it() -> None:
    async with run("ann") as (first, _, _):
        await first.renewed(1)
        first.flowing.clear()
        await first.close()
        await asyncio.to_thread(Path(f"{lock.FILE}.ctl1").unlink)
        assert await attempt("bob") == "another run is under way: ann"
        first.flowing.set()
        await first.renewed(3)
        assert await attempt("bob", ["ctl1"]) == "another run is under way: ann"


async def test_an_unreachable_controller_is_passed_over_and_locked_when_it_returns() -> None:
    down, locked = FakeNode("ctl1", unreachable="powered off"), asyncio.Event()
    down.script(HoldLock, lambda _: locked.set() or {"held": True, "last": ""})
    async with asyncio.timeout(60), cluster_lock([down, FakeNode("ctl2")], "ann"):
        assert not locked.is_set()
        down.unreachable = ""
        await locked.wait()


@pytest.mark.parametrize("is_free", [True, False])
async def test_controllers_that_answer_late_stop_a_run_only_for_one_that_is_under_way(is_free: bool) -> None:
    late, asked = FakeNode("ctl1", unreachable="no answer"), asyncio.Queue()
    holders = iter(["bob"])
    late.script(HoldLock, lambda _: asked.put_nowait(1) or {"held": is_free, "last": next(holders, "ann")})
    with nullcontext() if is_free else pytest.raises(Refused, match="has taken the cluster's lock: bob"):
        async with asyncio.timeout(60), cluster_lock([late], "ann"):
            late.unreachable = ""
            for _ in range(3):
                await asked.get()


async def test_a_lock_file_that_cannot_be_created_is_an_error(monkeypatch, tmp_path: Path) -> None:
    monkeypatch.setattr(lock, "FILE", str(tmp_path / "missing" / "lock"))
    with pytest.raises(RequestFailed, match=r"ctl1: cannot lock .*No such file"):
        await attempt("ann")
