"""The cloud example moves from 2026.1 to 2026.2 while tenants' jobs run."""

from __future__ import annotations

import pytest

from lab.cloud import BOOT_ID, create_instance, in_guest
from lab.cloud_work.tenant import SLOW_PACE, during, job_verdicts
from lab.controlplane import ControlPlane

pytestmark = [pytest.mark.on_lab("cloud-2026.1", area="cloud-to-2026.2"), pytest.mark.destroys_lab]


def test_the_instance_and_the_clients_live_through_the_upgrade(plane: ControlPlane) -> None:
    if "release: 2026.2" in plane.file.read_text():
        pytest.skip("the kept lab has been upgraded")
    address = create_instance(plane)
    boot = in_guest(plane, address, BOOT_ID)

    job_verdicts(plane, *during("sed -i 's/^release: 2026.1/release: 2026.2/' cluster.yaml",
                                "fournines upgrade --yes"), *SLOW_PACE, timeout_s=7200)

    assert plane.run("repair", "--dry-run", "--older-than", "1m").code == 0
    assert in_guest(plane, address, BOOT_ID) == boot
    assert set(map(tuple, plane.run("status", "--json").data["releases"].values())) == {("2026.2",)}
    plane.assert_no_plan()
