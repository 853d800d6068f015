"""A controller is lost during the jobs of Heat and Octavia."""

from __future__ import annotations

import pytest

from fournines.drills.checkers.jobs import LATER_SUCCEED, NOTHING_LEFT
from lab.cloud import add_services
from lab.cloud_work.tenant import job_verdicts, sql
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud", area="cloud-optional-jobs"), pytest.mark.destroys_lab]


def test_no_load_balancer_or_stack_stays_in_progress(plane: ControlPlane) -> None:
    add_services(plane, "heat", "octavia")

    # The short pause makes sure that the fault interrupts jobs.
    verdicts = job_verdicts(plane, "power-off-vip-holder", "--watch=1m", "--job=stack", "--job=load-balancer",
                            "--job-pause=1s", "--job-clients=2")

    assert LATER_SUCCEED in verdicts
    assert verdicts[NOTHING_LEFT]["truth"] == "true"
    assert sql(plane, "SELECT id FROM octavia.load_balancer WHERE provisioning_status LIKE 'PENDING%'") == []
    assert sql(plane, "SELECT id FROM heat.stack WHERE status = 'IN_PROGRESS' AND deleted_at IS NULL") == []
