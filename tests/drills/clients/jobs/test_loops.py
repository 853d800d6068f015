"""Jobs and the removal of their resources, against a simulated API."""

from __future__ import annotations

import asyncio
import itertools
import time
import uuid
from collections.abc import Callable, Mapping
from dataclasses import replace

import pytest

from drills.made_up_cloud import ENDPOINTS, Cloud
from fournines.drills.clients.history import job_of
from fournines.drills.clients.jobs.life_cycles import LIFE_CYCLES
from fournines.drills.clients.jobs.loops import JobLoops
from fournines.drills.clients.jobs.removal import remove_tagged
from fournines.drills.clients.openstack import Session
from fournines.drills.model.jobs import INTACT, Job, JobKind, JobOptions
from fournines.drills.model.operation import OTHER_BYTES
from fournines.drills.run.jobs import job_settings
from fournines.layers.openstack.services import SERVICES, descriptions

TAG = "fournines-drill-run"
Jobs = dict[int, Job]


@pytest.fixture(autouse=True)
def quick_polls(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("steps.FIRST_POLL_S", "steps.LAST_POLL_S", "removal.POLL_S", "loops.CHECK_S"):
        monkeypatch.setattr(f"fournines.drills.clients.jobs.{name}", 0.01)


async def run_until(cloud: Cloud, kind: str, enough: Callable[[Jobs], bool], network: str = "") -> Jobs:
    jobs: Jobs = {}
    allowed, done = asyncio.Event(), asyncio.Event()
    allowed.set()

    def hear(event: Mapping[str, object]) -> None:
        job = job_of(event)
        jobs[job.number] = job
        if enough(jobs):
            done.set()

    settings = replace(job_settings(JobOptions(pause_s=0.01), {kind}, ""), network=network)
    running = asyncio.create_task(JobLoops(cloud.keystone, settings, TAG, allowed, hear).run())
    try:
        await asyncio.wait_for(done.wait(), 60)
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
    return jobs


def ended(number: int) -> Callable[[Jobs], bool]:
    return lambda jobs: number in jobs and jobs[number].ended_s is not None


async def removed(cloud: Cloud, within_s: float = 60.0) -> list[str]:
    api = Session(cloud.keystone)
    try:
        return await remove_tagged(api, TAG, within_s=within_s)
    finally:
        await api.close()


def test_every_job_that_a_service_declares_exists() -> None:
    declared = {job for service in SERVICES for variant in descriptions(service.name) for job in variant.jobs}
    assert declared == set(JobKind) == set(LIFE_CYCLES)


@pytest.mark.parametrize("kind", ["volume", "backup", "image", "server", "network"])
async def test_a_job_succeeds_and_leaves_only_what_is_shared(cloud: Cloud, kind: str) -> None:
    jobs = await run_until(cloud, kind, ended(2))
    assert (jobs[1].error, jobs[2].error) == ("", "")
    assert jobs[2].contents == (INTACT if kind in ("backup", "image") else "")
    assert not [name for name in cloud.names if name.startswith((f"{TAG}-{kind}-1", f"{TAG}-{kind}-2"))]
    assert await removed(cloud) == []
    assert cloud.names == []


@pytest.mark.parametrize("kind", ["backup", "network"])
async def test_a_throttled_job_and_its_removal_wait(cloud: Cloud, kind: str,
                                                    monkeypatch: pytest.MonkeyPatch) -> None:
    """Every other request is refused: logins, changes, polls and listings."""
    monkeypatch.setattr("fournines.drills.clients.throttling.LEAST_WAIT_S", 0.01)
    refusals = itertools.cycle((True, False))
    cloud.throttles, cloud.retry_after = lambda method, path: next(refusals), "0"
    job = (await run_until(cloud, kind, ended(1)))[1]
    assert job.error == ""
    assert job.throttled_s >= 0.1
    assert await removed(cloud) == []
    assert cloud.names == []


async def test_a_poll_waits_for_longer_than_its_own_timeout(cloud: Cloud,
                                                            monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fournines.drills.clients.jobs.steps.POLL_TIMEOUT_S", 0.5)
    polled_s: list[float] = []

    def first_poll(method: str, path: str) -> bool:
        if method == "GET":
            polled_s.append(time.monotonic())
        return method == "GET" and len(polled_s) == 1

    cloud.throttles = first_poll
    job = (await run_until(cloud, "volume", ended(1)))[1]
    assert (job.error, job.throttled_s) == ("", 1.0)
    assert polled_s[1] - polled_s[0] >= 1.0


async def test_the_server_job_needs_no_disk_and_no_network_of_its_own(cloud: Cloud) -> None:
    cloud.disk_gib = 0
    cloud.add_provider_network("campus")
    job = (await run_until(cloud, "server", ended(1), network="campus"))[1]
    assert job.error == ""
    assert "POST /network/v2.0/networks" not in cloud.writes
    assert not [name for name in cloud.names if name.startswith(f"{TAG}-server-1")]


async def test_a_server_that_fails_leaves_no_boot_volume(cloud: Cloud) -> None:
    cloud.disk_gib = 0
    cloud.failing.add("servers")
    job = (await run_until(cloud, "server", ended(1)))[1]
    assert job.error.startswith("create the server")
    assert set(cloud.names) == {f"{TAG}-shared"}


async def test_a_half_restored_volume_that_is_available_is_noticed(cloud: Cloud) -> None:
    cloud.restores_half = True
    job = (await run_until(cloud, "backup", ended(1)))[1]
    assert job.contents == OTHER_BYTES
    assert "has wrong contents" in job.error
    assert cloud.names == [f"{TAG}-shared"]


async def test_a_failed_job_ends_once_its_resources_are_deleted(cloud: Cloud) -> None:
    cloud.failing.add("snapshots")
    job = (await run_until(cloud, "volume", ended(1)))[1]
    assert job.error.startswith("create the snapshot: snapshot ")
    assert job.error.endswith(" is error")
    assert cloud.names == []


async def test_a_stuck_job_does_not_keep_the_next_from_starting(cloud: Cloud,
                                                               monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fournines.drills.clients.jobs.loops.OVERDUE_S", 0.2)

    def stuck_twice(jobs: Jobs) -> bool:
        if jobs[1].ended_s is not None:
            cloud.stuck.add("volumes")
        return 3 in jobs and bool(jobs[3].seen)

    jobs = await run_until(cloud, "volume", stuck_twice)
    assert [jobs[number].ended_s for number in (2, 3)] == [None, None]
    assert jobs[2].doing.endswith("is creating)")
    assert [sentence.split()[-1] for sentence in await removed(cloud, 0.0)] == ["creating", "creating"]


async def test_removal_reads_every_page_and_touches_nothing_else(cloud: Cloud) -> None:
    others = [f"{TAG}2-volume-1", "fournines-drills", "web", None]
    for name in (*others, *(f"{TAG}-volume-{number}" for number in range(5))):
        cloud.add("volumes", name=name)
    cloud.add("images", name=f"{TAG}-shared", owner="another project")
    assert await removed(cloud) == []
    assert cloud.names == sorted(map(str, (*others, f"{TAG}-shared")))


async def test_removal_deletes_only_orphaned_vip_ports_on_its_own_networks(
        cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(ENDPOINTS, "load-balancer", "/octavia")
    own, foreign = cloud.add("networks", name=f"{TAG}-shared"), cloud.add("networks", name="web")
    balancer = cloud.add("loadbalancers", name="web")
    cloud.add("ports", name=f"ovn-lb-vip-{balancer['id']}", network_id=own["id"])
    cloud.add("ports", name=f"ovn-lb-vip-{uuid.uuid4()}", network_id=foreign["id"])
    kept = cloud.names
    cloud.add("ports", name=f"ovn-lb-vip-{uuid.uuid4()}", network_id=own["id"])

    assert await removed(cloud, 0.0) == [f"network {own['id']} is active"]
    assert cloud.names == kept
