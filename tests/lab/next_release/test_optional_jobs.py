"""The optional services that have jobs are added to a running cloud, which then loses a controller."""

from __future__ import annotations

import pytest

from fournines.drills.checkers.jobs import LATER_SUCCEED
from lab.cloud import add_services
from lab.cloud_work.tenant import job_verdicts, sql
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud-2026.2", area="optional-jobs-2026.2"), pytest.mark.destroys_lab]
JOBS = {"heat": "stack", "octavia": "load-balancer", "designate": "dns-record", "barbican": "secret",
        "swift": "object"}


def test_no_load_balancer_or_stack_stays_in_progress(plane: ControlPlane) -> None:
    add_services(plane, *JOBS)

    verdicts = job_verdicts(plane, "power-off-vip-holder", "--watch", "1m",
                            *(f"--job={job}" for job in JOBS.values()))

    assert LATER_SUCCEED in verdicts
    assert sql(plane, "SELECT id FROM octavia.load_balancer WHERE provisioning_status LIKE 'PENDING%'") == []
    assert sql(plane, "SELECT id FROM heat.stack WHERE status = 'IN_PROGRESS' AND deleted_at IS NULL") == []
