"""The main loop of the client process, ``python -m fournines.drills.clients``.

Its first input line is the settings as JSON, which keeps passwords out of its arguments. A line ``start
PATH`` starts a task, ``pause jobs`` lets no job start until ``resume jobs``, and ``stop`` ends the process
gracefully. The end of its input ends it at once. It prints the events of ``history.py``, and the status
events {"event": "ready"}, {"event": "waiting", "path", "error"} and {"event": "finished"}.

It runs in a lab's client network namespace or, for real hosts, on the operator's machine.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import sys
import time
import traceback
from collections.abc import Coroutine, Mapping, Sequence
from pathlib import Path
from typing import NoReturn

from fournines.drills.clients.history import completed, invoked
from fournines.drills.clients.throttling import describe_wait, reporting_waits
from fournines.drills.clients.workloads.paths import tasks, workloads
from fournines.drills.clients.workloads.workload import LOGIN_TIMEOUT_S, Emit, Reply, Workload
from fournines.drills.model.jobs import PAUSE_JOBS, RESUME_JOBS, tag_of
from fournines.drills.model.operation import Operation, Outcome
from fournines.drills.model.schedule import Grid, spread
from fournines.drills.model.settings import ClientSettings, from_data

START_RETRY_S = 1.0
AHEAD_OF_THE_CLUSTER = -15   # niceness: a starved client would measure its own delay
OUTPUT_BUFFER = 1 << 20      # 30 s of events, so that a slow runner does not block the clients
MOST_SETTINGS = 1 << 24      # bytes; they may have a whole bundle of certificates
LAST_PROBES_S = 15.0      # for the last probes; longer than any client's timeouts together
START_TIMEOUT_S = LOGIN_TIMEOUT_S + LAST_PROBES_S
FINISH_TIMEOUT_S = 240.0
NO_TASKS: Mapping[Workload, asyncio.Event] = {}


def emit(event: Mapping[str, object]) -> None:
    """Print one event with one write, so that a killed process leaves complete lines."""
    data = json.dumps(event, separators=(",", ":")).encode() + b"\n"
    while data:
        data = data[os.write(1, data):]


async def start(workload: Workload, record: Emit | None = None) -> None:
    """Retry until the workload starts, and report each error. ``record`` replaces ``emit``."""
    def report(error: str) -> None:
        (record or emit)({"event": "waiting", "path": workload.path, "error": error})

    def throttled(wait_s: float) -> None:
        report(describe_wait(wait_s))
        timeout.reschedule(time.monotonic() + wait_s + START_TIMEOUT_S)

    while True:
        try:
            async with asyncio.timeout(START_TIMEOUT_S) as timeout:
                with reporting_waits(throttled):
                    await workload.start()
            return
        except Exception as problem:   # any error means that it is not served yet
            report(f"{type(problem).__name__}: {problem}")
        await asyncio.sleep(START_RETRY_S)


async def probe(workload: Workload, number: int, value: str, intended_s: float,
                record: Emit | None = None) -> None:
    """One operation, from its ``invoke`` to its end."""
    begun = Operation(workload.path, workload.op, number, value, intended_s, None, None, Outcome.UNKNOWN)
    record = record or emit
    record(invoked(begun))
    try:
        answer = await workload.attempt(value)
    except asyncio.CancelledError:
        task = asyncio.current_task()
        if task is not None and task.cancelling():
            raise
        answer = Reply(Outcome.UNKNOWN, None, "cancelled by the client library")
    except Exception as problem:   # a bug must not look like an outage
        answer = Reply(Outcome.UNKNOWN, None, f"unexpected {type(problem).__name__}")
    record(completed(Operation(workload.path, workload.op, number, value, intended_s, answer.sent_s,
                               time.monotonic(), answer.outcome, answer.error, answer.result)))


async def keep_asking(workload: Workload, grid: Grid, prefix: str, stop: asyncio.Event,
                      record: Emit | None = None) -> None:
    """Send each probe when it is due, even if earlier ones are pending. Then wait for the last ones."""
    under_way: set[asyncio.Task[None]] = set()
    number = 0
    while not stop.is_set():
        due_s = grid.due_s(number)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(max(0.0, due_s - time.monotonic())):
                await stop.wait()
        if stop.is_set():
            break
        task = asyncio.create_task(probe(workload, number, f"{prefix}{number}", due_s, record))
        under_way.add(task)
        task.add_done_callback(under_way.discard)
        number += 1
    if under_way:
        _, late = await asyncio.wait(under_way, timeout=LAST_PROBES_S)
        for task in late:
            task.cancel()
        await asyncio.gather(*late, return_exceptions=True)


async def _run_once(workload: Workload, trigger: asyncio.Event) -> None:
    await trigger.wait()
    await probe(workload, 0, "task", time.monotonic())


async def drive(paths: Sequence[Workload], stop: asyncio.Event,
                triggers: Mapping[Workload, asyncio.Event] = NO_TASKS) -> None:
    """Start every workload, probe until ``stop``, and finish them. Each task runs once, on its trigger."""
    starting = [asyncio.create_task(start(workload)) for workload in (*paths, *triggers)]
    once = [asyncio.create_task(_run_once(*task)) for task in triggers.items()]
    stopping = asyncio.create_task(stop.wait())
    while not stopping.done() and not all(task.done() for task in starting):
        await asyncio.wait([stopping, *(task for task in starting if not task.done())],
                           return_when=asyncio.FIRST_COMPLETED)
    if not stop.is_set():
        emit({"event": "ready"})
        grids = spread(time.monotonic(), [workload.period_s for workload in paths])
        await asyncio.gather(*(keep_asking(workload, grid, f"{index}-", stop)
                               for index, (workload, grid) in enumerate(zip(paths, grids, strict=True))))
    for task in (*starting, *once, stopping):
        task.cancel()
    await asyncio.gather(*starting, *once, stopping, return_exceptions=True)
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(FINISH_TIMEOUT_S):
            await asyncio.gather(*(workload.finish() for workload in (*paths, *triggers)))
    emit({"event": "finished"})


async def and_leave(running: Coroutine[None, None, None]) -> NoReturn:
    """Run the coroutine, then exit at once.

    A normal exit would wait for probe threads that hang on dead connections, and for library tasks that
    ignore cancellation.
    """
    code = 1
    try:
        await running
        code = 0
    except BrokenPipeError:
        pass   # the runner was killed
    except Exception:
        traceback.print_exc()
    finally:
        os._exit(code)


def _raise_priority() -> None:
    with contextlib.suppress(OSError):   # not root, so not in a lab either
        os.setpriority(os.PRIO_PROCESS, 0, AHEAD_OF_THE_CLUSTER)
        # A session has its own niceness; see autogroups in sched(7).
        Path("/proc/self/autogroup").write_text(str(AHEAD_OF_THE_CLUSTER))


async def listen() -> tuple[ClientSettings, asyncio.StreamReader]:
    """The settings, and a reader for the rest of the input."""
    reader = asyncio.StreamReader(limit=MOST_SETTINGS)
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    return from_data(json.loads(await reader.readline())), reader


async def obey(reader: asyncio.StreamReader, stop: asyncio.Event,
               triggers: Mapping[Workload, asyncio.Event] = NO_TASKS,
               jobs_allowed: asyncio.Event | None = None) -> None:
    """Follow the runner's commands. The end of the input means that the runner is gone."""
    while line := await reader.readline():
        command = line.decode().strip()
        if command == "stop":
            stop.set()
        elif command == PAUSE_JOBS and jobs_allowed is not None:
            jobs_allowed.clear()
        elif command == RESUME_JOBS and jobs_allowed is not None:
            jobs_allowed.set()
        for workload, trigger in triggers.items():
            if command == f"start {workload.path}":
                trigger.set()
    os._exit(1)


async def _run_jobs(settings: ClientSettings, allowed: asyncio.Event, stop: asyncio.Event) -> None:
    if settings.jobs is None or settings.keystone is None:
        return
    from fournines.drills.clients.jobs.loops import JobLoops  # httpx is slow to import

    loops = JobLoops(settings.keystone, settings.jobs, tag_of(settings.run), allowed, emit)
    async with asyncio.TaskGroup() as group:
        running = group.create_task(loops.run())
        await stop.wait()
        running.cancel()


async def main() -> None:
    """Read the settings and run the workloads."""
    settings, reader = await listen()
    if settings.ahead:
        _raise_priority()
    stop = asyncio.Event()
    triggers = {task: asyncio.Event() for task in tasks(settings)}
    jobs_allowed = asyncio.Event()
    jobs_allowed.set()
    obeying = asyncio.create_task(obey(reader, stop, triggers, jobs_allowed))
    await asyncio.gather(drive(workloads(settings, emit), stop, triggers),
                         _run_jobs(settings, jobs_allowed, stop))
    obeying.cancel()
