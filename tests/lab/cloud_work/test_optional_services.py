"""A controller is lost during the jobs of Heat, Octavia, Designate, Barbican and Swift."""

from __future__ import annotations

import pytest

from lab.cloud_work.tenant import assert_optional_jobs_survive_a_loss
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud-with-services")


def test_no_load_balancer_or_stack_stays_in_progress(plane: ControlPlane) -> None:
    assert_optional_jobs_survive_a_loss(plane)
