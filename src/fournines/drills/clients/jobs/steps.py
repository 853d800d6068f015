"""The steps that jobs are made of: create, wait and delete, with a record of each.

A request that changes something is not repeated, so that an error shows. Polls and throttled requests are
repeated, and have no time limit: the checks decide what took too long.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace

import httpx

from fournines.drills.clients.jobs import removal, resources
from fournines.drills.clients.jobs.resources import DELETED, GONE, Ref, ref_of
from fournines.drills.clients.openstack import ApiError, Resource, Session, describe, failure_of, is_transient
from fournines.drills.model.jobs import INTACT, Job
from fournines.drills.model.operation import OTHER_BYTES

FIRST_POLL_S, LAST_POLL_S, POLL_GROWTH = 1.0, 5.0, 1.3
POLL_TIMEOUT_S = 20.0
UNEXPECTED_POLLS = 3   # a stable state other than the desired one, this often in a row, is a failure


class Steps:
    """The requests and the record of one job. Its methods raise ``ApiError`` and httpx.HTTPError."""

    def __init__(self, api: Session, name: str, job: Job, transitional: Mapping[str, Collection[str]],
                 record: Callable[[Job], None]) -> None:
        self.api, self.name, self.job = api, name, job
        self._transitional, self._record = transitional, record

    def begin(self, step: str) -> None:
        """End the current step, and record the next."""
        self._close_step()
        self._update(replace(self.job, step=step, step_began_s=time.monotonic(), seen=""))

    def saw(self, seen: str) -> None:
        if seen != self.job.seen:
            self._update(replace(self.job, seen=seen))

    def throttled(self, wait_s: float) -> None:
        self._update(replace(self.job, seen="throttled", throttled_s=self.job.throttled_s + wait_s))

    def fail(self, reason: str) -> None:
        self._update(replace(self.job, error=f"{self.job.step}: {reason}", failed_s=time.monotonic()))

    def end(self) -> None:
        self._close_step()
        self._update(replace(self.job, ended_s=time.monotonic()))

    def compare(self, read: bytes, written: bytes, what: str) -> None:
        """Record whether the data came back. If not, the job fails."""
        self._update(replace(self.job, contents=INTACT if read == written else OTHER_BYTES))
        if read != written:
            raise ApiError(f"{what} has wrong contents")

    async def create(self, collection: resources.Collection, *, name: str = "", **attributes: object) -> Ref:
        """Begin a step that creates a resource, by default with the job's name."""
        self.begin(f"create the {collection.name}")
        body = {collection.name_field: name or self.name, **attributes}
        return ref_of(collection, body | await self.api.create(collection, **body))

    async def delete(self, ref: Ref) -> None:
        """A step that lasts until the resource is gone."""
        self.begin(f"delete the {ref.collection.name}")
        await removal.delete(self.api, ref)
        await self.wait(ref, DELETED)

    async def wait(self, ref: Ref, desired: str, via: str | None = None) -> None:
        """Poll until the resource has that status. Fails if it comes to rest in another, except ``via``."""
        poll_s, unexpected = FIRST_POLL_S, 0
        while True:
            if (resource := await self._poll(ref)) is not None:
                status = ref.status(resource)
                if status == desired or (desired == DELETED and status in GONE):
                    return
                self.saw(f"{ref} is {status or 'there'}")
                unexpected = 0 if status == via or self._is_busy(ref, resource) else unexpected + 1
                if unexpected >= UNEXPECTED_POLLS:
                    raise ApiError(f"{ref} is {status or 'still there'}{_reason(resource)}")
            await asyncio.sleep(poll_s)
            poll_s = min(LAST_POLL_S, poll_s * POLL_GROWTH)

    def _is_busy(self, ref: Ref, resource: Resource) -> bool:
        """A server that is being deleted keeps its status, and has a task."""
        return (ref.status(resource) in self._transitional.get(ref.collection.name, ())
                or bool(resource.get("OS-EXT-STS:task_state")))

    async def _poll(self, ref: Ref) -> Resource | None:
        """The resource, or None if the service did not answer."""
        try:
            return await self.api.show(ref, POLL_TIMEOUT_S)
        except (ApiError, httpx.HTTPError, TimeoutError) as problem:
            if not is_transient(problem):
                raise
            self.saw(f"{ref} cannot be read: {describe(problem)}")
            return None

    def _close_step(self) -> None:
        took_s = time.monotonic() - self.job.step_began_s
        if self.job.step and took_s > self.job.slowest_s:
            self.job = replace(self.job, slowest=self.job.doing, slowest_s=took_s)

    def _update(self, job: Job) -> None:
        self.job = job
        self._record(job)


def _reason(resource: Resource) -> str:
    reason = " ".join(failure_of(resource).split())[:200]
    return f": {reason}" if reason else ""
