"""Heat and Octavia are added to a running cloud, lose a controller, and are restored on blank controllers.

The other services with jobs have their own area: all five together leave two slow cores no idle time.
"""

from __future__ import annotations

import pytest

from fournines.drills.checkers.jobs import ALL_SUCCEED, LATER_SUCCEED, NOTHING_LEFT
from lab.cloud import add_services, create_instance
from lab.cloud_work.tenant import SLOW_PACE, during, job_verdicts, sql
from lab.controlplane import ControlPlane
from lab.optional_services import heat, octavia
from lab.optional_services.client import CONTROLLERS, shown

pytestmark = [pytest.mark.on_lab("cloud", area="optional-jobs"), pytest.mark.destroys_lab]
JOBS = ("--job=stack", "--job=load-balancer")


@pytest.fixture(scope="module", autouse=True)
def _added(plane: ControlPlane) -> None:
    add_services(plane, "heat", "octavia")


def test_the_job_of_each_service_succeeds(plane: ControlPlane) -> None:
    assert ALL_SUCCEED in job_verdicts(plane, *during("sleep 60"), *JOBS, *SLOW_PACE)


def test_a_slow_stack_create_is_no_error(plane: ControlPlane) -> None:
    heat.create_while_keystone_stalls(plane)


def test_no_load_balancer_or_stack_stays_in_progress_after_a_loss(plane: ControlPlane) -> None:
    # The short pause makes sure that the fault interrupts jobs.
    verdicts = job_verdicts(plane, "power-off-vip-holder", "--watch=1m", *JOBS, "--job-pause=1s",
                            "--job-clients=2")

    assert LATER_SUCCEED in verdicts
    assert verdicts[NOTHING_LEFT]["truth"] == "true"
    assert sql(plane, "SELECT id FROM octavia.load_balancer WHERE provisioning_status LIKE 'PENDING%'") == []
    assert sql(plane, "SELECT id FROM heat.stack WHERE status = 'IN_PROGRESS' AND deleted_at IS NULL") == []


def test_stacks_and_load_balancers_are_restored_and_new_ones_work(plane: ControlPlane) -> None:
    def listed() -> list[object]:
        return [shown(plane, f"{kind} list") for kind in ("stack", "loadbalancer")]

    create_instance(plane, with_volume=False)
    for service in (heat, octavia):
        service.use(plane, "before")
    before = listed()
    plane.succeed("backup", "--output", "cloud.tar.age")
    plane.reinstall_but_keep_osds(*CONTROLLERS)

    plane.succeed("restore", "cloud.tar.age", "--yes")

    assert all(before)
    assert listed() == before
    for service in (heat, octavia):
        service.use(plane, "after")
    plane.assert_no_plan()
