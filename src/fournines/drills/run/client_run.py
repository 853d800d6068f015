"""The part of a run that needs no node: the clients, the jobs, the removal of their resources, the result.

``runner.py`` adds faults and what only the nodes can tell. ``outside/run.py`` adds neither.
"""

from __future__ import annotations

import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager

from fournines.drills.analysis.result import Result
from fournines.drills.clients.fixture_process import run_removal
from fournines.drills.clients.history import Event, HistoryWriter
from fournines.drills.clients.process import NOT_READY_HINT, ClientProcess, client_process
from fournines.drills.model.jobs import tag_of
from fournines.drills.model.schedule import Timeline
from fournines.drills.model.settings import ClientSettings
from fournines.drills.run.jobs import JobWaits
from fournines.drills.run.preflight import Progress
from fournines.drills.store.reevaluate import reevaluate
from fournines.drills.store.writer import VERDICT, RunFolder


def run_name(folder: RunFolder) -> str:
    """The name of a run's table, queue and uploads: its time, and something unique."""
    return f"run_{folder.stamp}_{time.monotonic_ns():x}"


class ClientRun:
    """The clients of one run. ``prefix`` is a command that starts a program on their network."""

    def __init__(self, folder: RunFolder, settings: ClientSettings, prefix: Sequence[str],
                 progress: Progress) -> None:
        self._folder, self._settings, self._prefix, self._tell = folder, settings, prefix, progress
        self._jobs: JobWaits | None = None
        self._must_remove = False
        """Whether resources with the run's tag may exist."""
        self._left: tuple[str, ...] | None = None

    @asynccontextmanager
    async def _clients(self, on_event: Callable[[Event], None] | None = None) -> AsyncIterator[ClientProcess]:
        self._must_remove |= self._settings.jobs is not None
        with HistoryWriter(self._folder.history) as history:
            async with client_process(self._prefix, self._settings, history, self._folder.clients_log,
                                      on_event) as clients:
                yield clients

    async def _await_service(self, clients: ClientProcess, hint: str = NOT_READY_HINT) -> None:
        """Raises ``DrillError`` unless every path is served and every job works."""
        self._tell("waiting until every client path is served")
        await clients.ready(hint=hint)
        if self._settings.jobs is not None:
            self._jobs = JobWaits(self._settings.jobs, clients, self._tell)
            await self._jobs.first_round()

    async def _stop(self, clients: ClientProcess, began_s: float, injected_s: float,
                    healed_s: float) -> tuple[Timeline, bool]:
        """End the measurement. Also returns whether the clients could read everything back."""
        timeline = Timeline(began_s, injected_s, healed_s, time.monotonic())
        self._tell("stopping the clients and reading back their writes")
        finished = await clients.stop()
        await self._remove_resources()
        return timeline, finished

    async def _remove_resources(self) -> None:
        """Delete what has the run's tag, unless that is done. Call it however the run ends."""
        if self._must_remove and self._settings.keystone is not None:
            self._left = await run_removal(self._prefix, self._settings.keystone, tag_of(self._settings.run),
                                           self._tell)
            self._must_remove = False

    def _evaluate(self) -> Result:
        result = reevaluate(self._folder.path)
        self._folder.write(VERDICT, result.as_data())
        return result
