"""A BMC that is read-only or attached to the wrong machine is found before Pacemaker relies on it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from fournines.lab.bmc.behaviour import NORMAL, Behaviour
from fournines.lab.lab import Lab
from lab.controlplane import ControlPlane, only_machines
from lab.test_existing_data import CLUSTER, applies, refusals

SPARE = "  - {name: spare, management: 192.168.42.83}\n"


@pytest.fixture(scope="module")
def room(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[ControlPlane, Lab]]:
    """A pair that is not applied yet, and its lab, which also has a machine outside the cluster."""
    text = CLUSTER.format(name="test-faulty-bmc").replace("layers:", f"{SPARE}layers:")
    with only_machines(tmp_path_factory.mktemp("bmc"), text) as plane:
        lab = plane.lab
        plane.change(SPARE, "")
        yield plane, lab


def test_the_bmc_of_a_machine_that_is_off_fails_apply(room: tuple[ControlPlane, Lab]) -> None:
    plane, lab = room
    lab.machine("spare").power_off()
    lab.bmc.behave({"node2": Behaviour(attached_to="spare")})
    try:
        assert "reports the power as off, but node2 is running" in refusals(plane)
    finally:
        lab.machine("spare").power_on()


@pytest.mark.parametrize(("fault", "problem"), [
    (Behaviour(read_only=True), "fence_node2_1 (fence_redfish)"),
    (Behaviour(attached_to="spare"), "the agent reported success, but node2 kept running"),
    (Behaviour(attached_to="node1"), "node1 lost power instead of node2")], ids=str)
def test_a_bmc_that_passes_apply_fails_fence_test(
        room: tuple[ControlPlane, Lab], fault: Behaviour, problem: str) -> None:
    plane, lab = room
    lab.bmc.behave({"node2": fault})
    try:
        applies(plane)

        said = plane.run("fence", "test", "node2", "--yes")
    finally:
        lab.bmc.behave({"node2": NORMAL})

    assert said.code == 1, said.out + said.err
    assert f"level 1 failed: {problem}" in said.out
    plane.wait_healthy()
