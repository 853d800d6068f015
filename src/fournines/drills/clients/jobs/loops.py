"""Runs jobs one after another, as a tenant's automation would, and records each."""

from __future__ import annotations

import asyncio
import itertools
import math
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict

import httpx

from fournines.drills.clients.jobs.life_cycles import LIFE_CYCLES, Shared
from fournines.drills.clients.jobs.removal import remove_tagged
from fournines.drills.clients.jobs.steps import Steps
from fournines.drills.clients.openstack import ApiError, Session, describe
from fournines.drills.clients.throttling import Patience, reporting_waits
from fournines.drills.clients.workloads.workload import Emit
from fournines.drills.model.jobs import OVERDUE_S, Job, JobSettings
from fournines.drills.model.settings import KeystoneSettings

MOST_AT_ONCE = 2   # jobs of one loop, so that stuck ones stay within the default quota of ten volumes
CHECK_S = 0.5
CONNECT_AGAIN_S = 60.0


class JobLoops:
    """All loops of a run. A kind goes on only if its first job succeeds."""

    def __init__(self, keystone: KeystoneSettings, settings: JobSettings, tag: str, allowed: asyncio.Event,
                 emit: Emit) -> None:
        """No job starts while ``allowed`` is clear."""
        self._api = Session(keystone, CONNECT_AGAIN_S, Patience(math.inf))
        self._settings, self._tag, self._emit = settings, tag, emit
        self._shared = Shared(tag, settings.flavor, settings.network)
        self._allowed = allowed

    async def run(self) -> None:
        """Until it is cancelled. The runner then deletes what is left."""
        try:
            async with asyncio.TaskGroup() as group:
                for kind in self._settings.kinds:
                    group.create_task(self._run_kind(kind, group))
        finally:
            await self._api.close()

    async def _run_kind(self, kind: str, group: asyncio.TaskGroup) -> None:
        numbers = itertools.count(1)
        first = self._steps(kind, next(numbers))
        await self._run_job(first)
        if not first.job.error:
            for _ in range(self._settings.clients):
                group.create_task(self._loop(kind, numbers, group))

    async def _loop(self, kind: str, numbers: Iterator[int], group: asyncio.TaskGroup) -> None:
        running: list[Steps] = []
        while True:
            await asyncio.sleep(self._settings.pause_s)
            await self._allowed.wait()
            running.append(self._steps(kind, next(numbers)))
            group.create_task(self._run_job(running[-1]))
            while _must_wait(running):
                await asyncio.sleep(CHECK_S)
                running = [steps for steps in running if steps.job.ended_s is None]

    def _steps(self, kind: str, number: int) -> Steps:
        now_s = time.monotonic()
        return Steps(self._api, f"{self._tag}-{kind}-{number}", Job(kind, number, now_s, step_began_s=now_s),
                     self._settings.transitional, lambda job: self._emit({"event": "job", **asdict(job)}))

    async def _run_job(self, steps: Steps) -> None:
        """A job that fails has ended only once its owner has deleted all its resources."""
        life_cycle = LIFE_CYCLES[steps.job.kind]
        steps.begin("start")
        with reporting_waits(steps.throttled):
            try:
                await life_cycle.run(steps, self._shared)
            except (ApiError, httpx.HTTPError) as problem:
                steps.fail(describe(problem))
            except (KeyError, TypeError, ValueError) as problem:
                steps.fail(f"unexpected response: {problem!r}")
            if steps.job.error:
                steps.begin("delete what is left")
                await remove_tagged(self._api, steps.name, life_cycle.leaves,
                                    on_left=lambda left: steps.saw("; ".join(left)))
        steps.end()


def _must_wait(running: Sequence[Steps]) -> bool:
    """Whether a loop's jobs keep it from starting the next. One that is overdue does not."""
    overdue_before_s = time.monotonic() - OVERDUE_S
    return len(running) >= MOST_AT_ONCE or any(steps.job.step_began_s > overdue_before_s for steps in running)
