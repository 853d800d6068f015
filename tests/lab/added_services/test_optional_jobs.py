"""Heat and Octavia are added to a running cloud, and a member uses each.

The other services with jobs have their own area: all five together leave two slow cores no idle time.
"""

from __future__ import annotations

import pytest

from fournines.drills.checkers.jobs import ALL_SUCCEED
from lab.cloud import add_services
from lab.cloud_work.tenant import SLOW_PACE, during, job_verdicts
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud", area="optional-jobs"), pytest.mark.destroys_lab]


def test_the_job_of_each_service_succeeds(plane: ControlPlane) -> None:
    add_services(plane, "heat", "octavia")
    jobs = ("--job=stack", "--job=load-balancer")
    assert ALL_SUCCEED in job_verdicts(plane, *during("sleep 60"), *jobs, *SLOW_PACE)
