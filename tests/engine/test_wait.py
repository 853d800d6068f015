from __future__ import annotations

import asyncio
from itertools import pairwise

import pytest

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.engine import wait
from fournines.engine.wait import wait_until
from fournines.errors import GateTimeout, Interrupted


class Polls:
    """Returns one evaluation after the other, then repeats the last."""

    def __init__(self, *evaluations: Evaluation) -> None:
        self.evaluations, self.count = list(evaluations), 0

    async def __call__(self) -> Evaluation:
        self.count += 1
        return self.evaluations.pop(0) if len(self.evaluations) > 1 else self.evaluations[0]


JOINING, SYNCED = Evaluation(False, overall("state is Joining")), Evaluation(True, overall("state is Synced"))
UNKNOWN = Evaluation(None, overall("no answer"))


async def test_it_returns_as_soon_as_the_condition_holds() -> None:
    polls = Polls(UNKNOWN, JOINING, SYNCED)
    assert await wait_until(polls, "the member", 5) is SYNCED
    assert polls.count == 3


async def test_each_new_reason_is_reported_once() -> None:
    seen: list[str] = []
    polls = Polls(UNKNOWN, UNKNOWN, JOINING, SYNCED)
    await wait_until(polls, "the member", 5, progress=lambda last, elapsed_s: seen.append(last))
    assert seen == ["no answer", "state is Joining"]


async def test_a_timeout_reports_what_was_found() -> None:
    with pytest.raises(GateTimeout, match=r"after 0\.01 s\nexpected: the member\nfound: state is Joining"):
        await wait_until(Polls(JOINING), "the member", 0.01)


async def test_a_hanging_poll_times_out() -> None:
    async def hang() -> Evaluation:
        await asyncio.Event().wait()
        return SYNCED

    with pytest.raises(GateTimeout, match="found: no answer at all"):
        await wait_until(hang, "the member", 0.01)


async def test_it_polls_at_least_once() -> None:
    assert await wait_until(Polls(SYNCED), "the member", 0.001) is SYNCED


async def test_an_interrupt_stops_it_between_polls() -> None:
    stop = asyncio.Event()
    stop.set()
    polls = Polls(JOINING)
    with pytest.raises(Interrupted):
        await wait_until(polls, "the member", 60, stop=stop)
    assert polls.count == 1


async def test_slow_polls_are_spaced_out(
        monkeypatch: pytest.MonkeyPatch) -> None:
    """A poll that takes 2 s runs every 10 s, and more often at first."""
    now_s, poll_times, probe_s = 0.0, list[float](), 2.0
    loop = asyncio.get_running_loop()
    monkeypatch.setattr(loop, "time", lambda: now_s)

    async def poll() -> Evaluation:
        nonlocal now_s
        poll_times.append(now_s)
        now_s += probe_s
        return JOINING

    async def pause(pause_s: float, stop: asyncio.Event | None) -> None:
        nonlocal now_s
        now_s += pause_s

    monkeypatch.setattr(wait, "_pause", pause)
    with pytest.raises(GateTimeout):
        await wait_until(poll, "the member", 120)
    intervals = [later - earlier for earlier, later in pairwise(poll_times)]
    assert intervals[0] == pytest.approx(2.2)
    assert intervals[-2] == pytest.approx(10.0)
    assert sorted(intervals[:-1]) == intervals[:-1]
    poll_times.clear()
    now_s, probe_s = 0.0, 0.01
    with pytest.raises(GateTimeout):
        await wait_until(poll, "the member", 20)
    assert max(later - earlier for earlier, later in pairwise(poll_times)) == pytest.approx(1.01)
