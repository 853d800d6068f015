"""A controller is lost during the jobs of Designate, Barbican and Swift.

They have a lab without computes, because a cloud with all optional services needs over 22 GB of memory.
"""

from __future__ import annotations

import pytest

from fournines.drills.checkers.jobs import LATER_SUCCEED
from fournines.drills.run.tenant import LAB_BASELINE_S
from lab.cloud_work.tenant import job_verdicts
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("quotas")


def test_dns_records_secrets_and_objects_survive_a_loss(plane: ControlPlane) -> None:
    # Each of the three changes of a DNS job waits about 75 s for the lost name server.
    # Each object job leaves a deleted container, which Swift's daemons keep sweeping, so the pace is slow.
    # The baseline begins when the first DNS job ends. With a pause of that length, the fault hits the second.
    verdicts = job_verdicts(plane, "power-off-vip-holder", "--watch=2m", "--settle=10m",
                            f"--job-pause={LAB_BASELINE_S:g}s", skipped=())
    assert LATER_SUCCEED in verdicts
