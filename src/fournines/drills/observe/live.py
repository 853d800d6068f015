"""The state of each client path and job during a run, in constant memory. Another thread may read it."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, replace

from fournines.drills.clients.history import Event, job_of
from fournines.drills.model.jobs import Job
from fournines.drills.model.operation import THROTTLED
from fournines.drills.model.outside import Mark
from fournines.drills.model.settings import in_time_s


@dataclass(frozen=True, slots=True)
class PathState:
    """What one path has seen so far. The report computes the gaps' exact bounds afterwards."""

    requests: int = 0
    missed: int = 0
    """The requests that failed or were late."""
    latency_s: float = 0.0
    newest_s: float = 0.0
    """When the newest of the requests that have ended was due."""
    down_since_s: float | None = None
    error: str = ""
    longest_gap_s: float = 0.0


@dataclass(frozen=True, slots=True)
class JobState:
    """The jobs of one kind so far."""

    newest: Job
    succeeded: int = 0
    failed: int = 0


class LiveState:
    """Follows the clients' events. ``on_change`` gets a sentence when a path fails or is served again."""

    def __init__(self, on_change: Callable[[str], None] = lambda sentence: None) -> None:
        self._on_change = on_change
        self.slow_s = 1.0
        self.paths: dict[str, PathState] = {}
        self.jobs: dict[str, JobState] = {}
        self.marks: list[Mark] = []
        self.began_s: float | None = None
        """When the baseline ended."""

    def mark(self, label: str) -> Mark:
        """Label this moment."""
        self.marks.append(Mark(time.monotonic(), label.strip() or f"mark {len(self.marks) + 1}"))
        return self.marks[-1]

    def hear(self, event: Event) -> None:
        match event:
            case {"event": "ok" | "fail" | "unknown", "t_intended": float(due_s), "t_done": float(done_s)}:
                path = str(event["path"])
                error = "" if event["event"] == "ok" else str(event["error"])
                if not error and done_s - due_s > in_time_s(path, self.slow_s):
                    error = "slow"
                self._hear_request(path, due_s, done_s, error)
            case {"event": "job"}:
                self._hear_job(job_of(event))

    def _hear_request(self, path: str, due_s: float, done_s: float, error: str) -> None:
        state = self.paths.get(path, PathState())
        if error == THROTTLED:
            if state.error != THROTTLED:
                self._on_change(f"{path} is throttled: {error}")
            self.paths[path] = replace(state, requests=state.requests + 1, error=error)
            return
        state = replace(state, requests=state.requests + 1, missed=state.missed + bool(error))
        if due_s >= state.newest_s:   # an older request that has timed out says nothing about now
            if error and state.down_since_s is None:
                state = replace(state, down_since_s=due_s)
                self._on_change(f"{path} is not served: {error}")
            elif not error and state.down_since_s is not None:
                gap_s = done_s - state.down_since_s
                state = replace(state, down_since_s=None, longest_gap_s=max(gap_s, state.longest_gap_s))
                self._on_change(f"{path} is served again after about {gap_s:.0f} s")
            state = replace(state, newest_s=due_s, latency_s=done_s - due_s, error=error)
        self.paths[path] = state

    def _hear_job(self, job: Job) -> None:
        state = self.jobs.get(job.kind, JobState(job))
        if job.number >= state.newest.number:
            state = replace(state, newest=job)
        if job.ended_s is not None and job.error:
            state = replace(state, failed=state.failed + 1)
            self._on_change(f"{job.name} failed to {job.error}")
        elif job.ended_s is not None:
            state = replace(state, succeeded=state.succeeded + 1)
        self.jobs[job.kind] = state
