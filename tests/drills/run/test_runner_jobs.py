"""Drills with jobs, on a simulated cluster and API."""

from __future__ import annotations

import io
from dataclasses import replace
from pathlib import Path

import pytest
from rich.console import Console

from drills.made_up import MadeUpMachine, brief, interrupted
from drills.made_up_cloud import Cloud
from fournines.cluster.topology import Recovery
from fournines.drills.catalog.no_fault import no_fault
from fournines.drills.checkers.jobs import ALL_SUCCEED, LATER_SUCCEED, NOTHING_LEFT
from fournines.drills.model.jobs import JobKind, JobOptions
from fournines.drills.observe.environment import Environment
from fournines.drills.run.jobs import job_settings
from fournines.drills.run.runner import run
from fournines.drills.store.reader import read_run
from fournines.drills.views.junit import junit
from fournines.drills.views.page import run_page
from fournines.drills.views.result_view import show_result
from fournines.drills.views.run_view import run_view
from fournines.errors import DrillError, Refused

POWER_OFF = brief("power-off-vip-holder")


def with_jobs(env: Environment, cloud: Cloud, *kinds: str, settle_s: float = 60.0) -> Environment:
    clients = env.clients
    return replace(env, cluster=replace(env.cluster, recovery=Recovery(2.0)),
                   clients=lambda name: replace(clients(name), keystone=cloud.keystone, run=name),
                   jobs=job_settings(JobOptions(settle_s=settle_s, pause_s=0.1), kinds, ""))


async def test_a_node_stays_off_until_stuck_jobs_have_had_their_time(
        env: Environment, cloud: Cloud, machine: MadeUpMachine, tmp_path: Path) -> None:
    def tell(message: str) -> None:
        if message.startswith("power off"):
            cloud.stuck.add("volumes")
        if message.startswith("power on"):
            cloud.stuck.clear()

    result = await run(POWER_OFF, with_jobs(env, cloud, "volume", "image", settle_s=6.0), tmp_path, tell)
    truths = {verdict.question: verdict.truth for verdict in result.verdicts}
    assert False in (truths["jobs that the fault interrupted settle within 6 s"], truths[LATER_SUCCEED])
    assert (truths[f"{LATER_SUCCEED} on return"], truths[NOTHING_LEFT]) == (True, True)
    assert [(row.kind, bool(row.stuck)) for row in result.jobs] == [("volume", True), ("image", False)]
    assert (machine.power, cloud.names) == ("on", [])

    recorded, screen = read_run(result.folder), Console(file=io.StringIO(), record=True)
    view = run_view(recorded)
    show_result(screen, recorded.result)
    assert recorded.result.jobs == result.jobs
    assert "settled after" in screen.export_text()
    assert "Whether a tenant's work got done" in run_page(recorded, view)
    assert "is creating" in junit([view])


async def test_without_a_fault_every_job_must_succeed(env: Environment, cloud: Cloud, tmp_path: Path) -> None:
    def tell(message: str) -> None:
        if message.startswith("running:"):
            cloud.failing.add("volumes")

    result = await run(replace(no_fault("true"), baseline_s=0.1), with_jobs(env, cloud, "volume"), tmp_path,
                       tell)
    (verdict,) = (verdict for verdict in result.verdicts if verdict.question == ALL_SUCCEED)
    assert verdict.truth is False
    assert "is error" in verdict.because


async def test_a_job_that_fails_by_itself_prevents_the_fault(env: Environment, cloud: Cloud,
                                                             machine: MadeUpMachine, tmp_path: Path) -> None:
    cloud.failing.add("servers")
    with pytest.raises(DrillError, match="the server job fails without any fault: it could not create the"):
        await run(POWER_OFF, with_jobs(env, cloud, "server"), tmp_path)
    assert (machine.done, cloud.names) == ([], [])


async def test_ctrl_c_undoes_the_fault_and_deletes_the_jobs_resources(
        env: Environment, cloud: Cloud, machine: MadeUpMachine, tmp_path: Path) -> None:
    await interrupted(with_jobs(env, cloud, "backup"), tmp_path, "the fault stays", POWER_OFF)
    assert cloud.writes
    assert (machine.power, cloud.names) == ("on", [])


def test_a_job_without_its_service_is_refused() -> None:
    with pytest.raises(Refused, match="no service for the job stack"):
        job_settings(JobOptions(frozenset({JobKind.STACK})), {"image"}, "")
