"""Starts, records and stops the client process, on the runner's side."""

from __future__ import annotations

import asyncio
import contextlib
import json
import math
import sys
import time
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

from fournines.drills.clients.history import Event, HistoryWriter, job_of
from fournines.drills.clients.polling import until_none
from fournines.drills.model.jobs import Job
from fournines.drills.model.settings import TASKS, ClientSettings
from fournines.errors import DrillError

READY_TIMEOUT_S = 120.0
STOP_TIMEOUT_S = 270.0    # longer than the clients' own limits together
KILL_GRACE_S = 2.0
NOT_READY_HINT = "a drill needs a working cluster: see 'fournines verify'"
RECENT_S = 20.0   # a path that is still starting reports an error more often than this


class ClientProcess:
    """The running client process. Its events are appended to ``record`` as they arrive."""

    def __init__(self, process: Process, record: HistoryWriter, log: Path,
                 on_event: Callable[[Event], None] | None = None) -> None:
        if process.stdin is None or process.stdout is None:
            raise ValueError("the process must have been started with pipes")
        self._process, self._record, self._log = process, record, log
        self._on_event = on_event
        self._stdin, self._stdout = process.stdin, process.stdout
        self._ready, self._finished = asyncio.Event(), asyncio.Event()
        self._waiting: dict[str, str] = {}
        self._others_ready: list[asyncio.Event] = []
        self._served_s: dict[str, float] = {}
        self._failed_s: dict[str, float] = {}
        self._started_tasks: set[str] = set()
        self._running_tasks: set[str] = set()
        self._running_jobs: dict[str, Job] = {}
        self.first_jobs: dict[str, Job] = {}
        """The latest record of the first job of each kind."""
        self.last_job_began_s: dict[str, float] = {}
        """When the newest job of each kind began."""
        self._listening = asyncio.create_task(self._listen(), name="client events")

    async def _listen(self) -> None:
        while line := await self._stdout.readline():
            if not line.endswith(b"\n"):
                return   # incomplete: the process was killed
            self.hear(json.loads(line))

    def hear(self, event: Event) -> None:
        """Take one event, from the process or from a client path that the runner drives itself."""
        path = str(event.get("path"))
        if self._on_event is not None:
            self._on_event(event)
        match event:
            case {"event": "ready"}:
                self._ready.set()
            case {"event": "finished"}:
                self._finished.set()
            case {"event": "waiting"}:
                self._waiting[path] = str(event["error"])
                self._failed_s[path] = time.monotonic()
            case _:
                self._record.write(event)
        match event:
            case {"event": "ok" | "fail" | "unknown"} if path in TASKS:
                self._running_tasks.discard(path)
            case {"event": "ok", "t_intended": float(due_s)}:
                self._served_s[path] = max(due_s, self._served_s.get(path, due_s))
            case {"event": "invoke"} if path not in TASKS:
                self._served_s.setdefault(path, -math.inf)
            case {"event": "job"}:
                self._hear_job(job_of(event))

    def _hear_job(self, job: Job) -> None:
        self._running_jobs[job.name] = job
        if job.ended_s is not None:
            del self._running_jobs[job.name]
        if job.number == 1:
            self.first_jobs[job.kind] = job
        self.last_job_began_s[job.kind] = max(job.began_s, self.last_job_began_s.get(job.kind, job.began_s))

    @property
    def running_jobs(self) -> list[Job]:
        return list(self._running_jobs.values())

    @property
    def is_running(self) -> bool:
        return not self._listening.done()

    def command(self, line: str) -> None:
        """Send one of the commands that ``probe_loop.py`` describes."""
        self._stdin.write(f"{line}\n".encode())

    def also_wait_for(self) -> asyncio.Event:
        """An event that must be set, too, before ``ready`` returns."""
        self._others_ready.append(asyncio.Event())
        return self._others_ready[-1]

    def start_task(self, path: str) -> None:
        """Start one of the clients' tasks, unless it has been started before."""
        if path not in self._started_tasks:
            self._started_tasks.add(path)
            self._running_tasks.add(path)
            self.command(f"start {path}")

    async def tasks_ended(self, timeout_s: float, progress: Callable[[str], None]) -> None:
        """Wait until the tasks that have been started have ended, or the timeout."""
        await until_none(lambda: sorted(self._running_tasks) if self.is_running else [], progress, timeout_s)

    async def settled(self, timeout_s: float, progress: Callable[[str], None]) -> None:
        """Wait until every task has ended and every path has had a success since now, or the timeout."""
        since_s = time.monotonic()

        def pending() -> list[str]:
            unserved = [path for path, served_s in self._served_s.items() if served_s < since_s]
            return [] if self._listening.done() else [*sorted(self._running_tasks), *unserved]

        await until_none(pending, progress, timeout_s)

    async def ready(self, timeout_s: float = READY_TIMEOUT_S, hint: str = NOT_READY_HINT) -> None:
        """Wait until every path has started. Raises ``DrillError`` with the errors of those that have not."""
        events = (self._ready, *self._others_ready)

        async def all_set() -> None:
            for event in events:
                await event.wait()

        waiting = asyncio.create_task(all_set())
        try:
            await asyncio.wait({waiting, self._listening}, timeout=timeout_s,
                               return_when=asyncio.FIRST_COMPLETED)
        finally:
            waiting.cancel()
        if not all(event.is_set() for event in events):
            said = "; ".join(f"{path}: {error}" for path, error in self._waiting.items()
                             if self._failed_s[path] > time.monotonic() - RECENT_S)
            said = said or self._log_tail()
            raise DrillError(f"the clients cannot start: {said}", hint=hint)

    async def stop(self) -> bool:
        """Let pending requests end and queues drain. False if that did not complete."""
        with contextlib.suppress(OSError):
            self._stdin.write(b"stop\n")
            await self._stdin.drain()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(STOP_TIMEOUT_S):
                await self._listening
        return self._finished.is_set()

    def _log_tail(self) -> str:
        return self._log.read_text(errors="replace").strip()[-500:] or "their process printed no error"

    async def close(self) -> None:
        """End the process, by force if necessary."""
        self._stdin.close()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(KILL_GRACE_S):
                await self._process.wait()
        if self._process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                self._process.kill()
            await self._process.wait()
        self._listening.cancel()
        await asyncio.gather(self._listening, return_exceptions=True)


@asynccontextmanager
async def client_process(prefix: Sequence[str], settings: ClientSettings, record: HistoryWriter,
                         log: Path,
                         on_event: Callable[[Event], None] | None = None) -> AsyncIterator[ClientProcess]:
    """Run the client process in this context. It has its own session, so that only the runner gets Ctrl-C."""
    command = [*prefix, sys.executable, "-m", "fournines.drills.clients"]
    with log.open("wb") as errors:
        try:
            process = await asyncio.create_subprocess_exec(
                *command, stdin=PIPE, stdout=PIPE, stderr=errors, start_new_session=True)
        except OSError as problem:
            raise DrillError(f"the clients cannot be started: {command[0]}: {problem.strerror}") from None
    clients = ClientProcess(process, record, log, on_event)
    try:
        if process.stdin is not None:
            process.stdin.write(settings.to_line())
        yield clients
    finally:
        await clients.close()
