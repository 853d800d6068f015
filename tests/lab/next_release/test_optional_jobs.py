"""The optional services that have jobs are added to a running cloud, which then loses a controller."""

from __future__ import annotations

import pytest

from lab.cloud import add_services
from lab.cloud_work.tenant import OPTIONAL_JOBS, assert_optional_jobs_survive_a_loss
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud-2026.2", area="optional-jobs-2026.2"), pytest.mark.destroys_lab]


def test_no_load_balancer_or_stack_stays_in_progress(plane: ControlPlane) -> None:
    add_services(plane, *OPTIONAL_JOBS)
    assert_optional_jobs_survive_a_loss(plane)
