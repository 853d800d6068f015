"""The optional services that have jobs are added to a running cloud, and a member uses each."""

from __future__ import annotations

import pytest

from fournines.drills.checkers.jobs import ALL_SUCCEED
from lab.cloud import add_services
from lab.cloud_work.tenant import SLOW_PACE, during, job_verdicts
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud-2026.2", area="optional-jobs-2026.2"), pytest.mark.destroys_lab]
OPTIONAL_JOBS = {"heat": "stack", "octavia": "load-balancer", "designate": "dns-record", "barbican": "secret",
                 "swift": "object"}


def test_the_job_of_each_service_succeeds(plane: ControlPlane) -> None:
    add_services(plane, *OPTIONAL_JOBS)
    jobs = [f"--job={job}" for job in OPTIONAL_JOBS.values()]
    assert ALL_SUCCEED in job_verdicts(plane, *during("sleep 60"), *jobs, *SLOW_PACE)
