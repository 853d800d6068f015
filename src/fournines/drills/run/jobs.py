"""The runner's side of the jobs: which run, and the waits for them before the fault, the undo and the end."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Iterable, Sequence

from fournines.cluster.topology import Cluster
from fournines.drills.clients.endpoints import is_cloud
from fournines.drills.clients.polling import PENDING_POLL_S, until_none
from fournines.drills.clients.process import ClientProcess
from fournines.drills.model.jobs import (
    OVERDUE_S,
    PAUSE_JOBS,
    RESUME_JOBS,
    Job,
    JobKind,
    JobOptions,
    JobSettings,
)
from fournines.drills.run.preflight import Progress
from fournines.errors import DrillError, Refused
from fournines.layers.openstack.services import SERVICES, chosen, descriptions


def jobs_of(cluster: Cluster) -> set[str]:
    """The jobs that the cluster's services declare. A server also needs a compute node."""
    services = chosen(cluster) if "api" in cluster.layers else ()
    jobs = {job for service in services for job in service.jobs}
    return jobs if is_cloud(cluster) else jobs - {JobKind.SERVER}


def job_settings(options: JobOptions, offered: Collection[str], flavor: str, *,
                 optional: bool = False) -> JobSettings:
    """``offered`` are the jobs of the cloud's services. Raises ``Refused`` if the options name another."""
    possible = [kind for kind in JobKind if kind in offered]
    if not possible:
        raise Refused("the cloud has no service with jobs", hint="leave out --jobs")
    if missing := sorted(options.kinds - set(possible)):
        raise Refused(f"the cloud has no service for the job {', '.join(missing)}",
                      hint=f"choose from: {', '.join(possible)}")
    transitional = {}
    for service in SERVICES:
        for description in descriptions(service.name):
            for resource in description.resources:
                transitional[resource.name] = [state.lower() for state in resource.transitional]
    return JobSettings([kind.value for kind in possible if kind in options.kinds or not options.kinds],
                       transitional, options.settle_s, options.pause_s, options.clients, flavor,
                       optional and not options.kinds)


class JobWaits:
    """Waits for the jobs in the client process."""

    def __init__(self, settings: JobSettings, clients: ClientProcess, progress: Progress) -> None:
        self._settings, self._clients, self._tell = settings, clients, progress
        self.left_out: dict[str, str] = {}
        """The optional kinds whose first job did not succeed, with the reason."""

    async def first_round(self) -> None:
        """Wait until one job of each kind has succeeded. Raises ``DrillError`` if a required one does not."""
        self._tell(f"running one job of each kind first: {', '.join(self._settings.kinds)}")
        first = self._clients.first_jobs

        def pending() -> list[str]:
            unheard = [f"{kind} job" for kind in self._settings.kinds if kind not in first]
            return unheard + self._making_progress(job for job in first.values() if not job.error)

        await self._wait(pending)
        for kind, job in first.items():
            if job.error or job.ended_s is None:
                self.left_out[kind] = f"it could not {job.error or job.doing}"
        for kind, reason in self.left_out.items():
            if not self._settings.optional:
                raise DrillError(f"the {kind} job fails without any fault: {reason}",
                                 hint="repair the service, or choose other jobs with --job")
            self._tell(f"leaving out the {kind} job: {reason}")

    async def before_undo(self, injected_s: float, calm_s: float) -> None:
        """Wait until the interrupted jobs have settled, and those that began after ``calm_s`` have ended.

        So no job can owe its success to the node's return.
        """
        self._tell(f"the fault stays until the jobs have settled, or had {self._settings.settle_s:g} s to")
        await self._wait(lambda: self._making_progress(
            (job for job in self._clients.running_jobs if job.began_s < calm_s), injected_s),
            until_s=injected_s + self._settings.settle_s)
        await self.drain(injected_s, calm_s)
        self._clients.command(RESUME_JOBS)

    async def drain(self, settles_from_s: float, calm_s: float) -> None:
        """Let each kind start a job after ``calm_s``. Then start no more, and wait for those that run."""
        def not_started() -> list[str]:
            return [f"the next {kind} job" for kind, began_s in self._clients.last_job_began_s.items()
                    if began_s < calm_s and kind not in self.left_out]

        await self._wait(not_started,
                         until_s=max(calm_s, time.monotonic()) + self._settings.pause_s + 2 * OVERDUE_S)
        self._clients.command(PAUSE_JOBS)
        await asyncio.sleep(PENDING_POLL_S)   # for a job that began meanwhile
        await self._wait(lambda: self._making_progress(self._clients.running_jobs, settles_from_s))

    def _making_progress(self, jobs: Iterable[Job], from_s: float = 0.0) -> list[str]:
        """Describes the running jobs that are not stuck. A step's time counts from ``from_s`` at most."""
        stuck_before_s = time.monotonic() - self._settings.settle_s
        return [f"{job.name} to {job.doing}" for job in jobs
                if job.ended_s is None and job.kind not in self.left_out
                and max(job.step_began_s, from_s) > stuck_before_s]

    async def _wait(self, pending: Callable[[], Sequence[str]], until_s: float = float("inf")) -> None:
        await until_none(lambda: pending() if self._clients.is_running else (), self._tell,
                         until_s - time.monotonic())
