"""A cloud with Heat and Octavia is restored on blank controllers."""

from __future__ import annotations

import pytest

from lab.cloud import add_services, create_instance
from lab.controlplane import DEPLOY_TIMEOUT_S, ControlPlane
from lab.optional_services import heat, octavia
from lab.optional_services.client import CONTROLLERS, shown
from lab.test_backup import succeed

pytestmark = [pytest.mark.on_lab("cloud", area="optional-restore"), pytest.mark.destroys_lab]


def test_stacks_and_load_balancers_come_back_and_new_ones_work(plane: ControlPlane) -> None:
    def listed() -> list[object]:
        return [shown(plane, f"{kind} list") for kind in ("stack", "loadbalancer")]

    add_services(plane, "heat", "octavia")
    create_instance(plane, with_volume=False)
    for service in (heat, octavia):
        service.use(plane, "before")
    before = listed()
    succeed(plane, "backup", "--output", "cloud.tar.age")
    plane.reinstall_but_keep_osds(*CONTROLLERS)

    restored = plane.run("restore", "cloud.tar.age", "--yes", timeout_s=DEPLOY_TIMEOUT_S)

    assert restored.code == 0, restored.out + restored.err
    assert all(before)
    assert listed() == before
    for service in (heat, octavia):
        service.use(plane, "after")
    plane.assert_no_plan()
