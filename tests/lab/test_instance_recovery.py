"""examples/cloud.yaml with instance recovery and a second Corosync link."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from fournines.drills.checkers.instances import MOVES, RUNS_ONCE
from fournines.layers.pacemaker_remote.artifacts import BANS
from lab.cloud import BOOT_ID, host_of, in_guest, openstack
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.test_cloud import COMPUTES, address  # noqa: F401 - address is a fixture

pytestmark = pytest.mark.on_lab("instance-recovery")

MARK = "written-before-the-failure"


def succeeds(plane: ControlPlane, *words: str) -> None:
    said = plane.run(*words)
    assert said.code == 0, said.out + said.err


def await_status(plane: ControlPlane, compute: str, words: str) -> None:
    deadline = time.monotonic() + 600
    while True:
        rows = {each["layer"]: each for each in plane.run("status", plane.file, "--json").data["members"]}
        said = rows["instance recovery"]["unhealthy"].get(compute, "")
        if words in said:
            return
        assert time.monotonic() < deadline, said
        time.sleep(5)


def boot_ids(plane: ControlPlane) -> list[str]:
    return [on(plane.lab, name, *BOOT_ID.split()) for name in sorted(COMPUTES)]


def connected_from(plane: ControlPlane, compute: str) -> str:
    """The controller through which Pacemaker watches the compute, or an empty string."""
    if not json.loads(on(plane.lab, "ctl1", BANS, "states"))[compute]["watched"]:
        return ""
    return on(plane.lab, "ctl1", "crm_resource", "--locate", "--quiet", f"--resource={compute}").strip()


def eventually(plane: ControlPlane, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 300
    while not holds():
        assert time.monotonic() < deadline, on(plane.lab, "ctl1", "crm_mon", "-1", "--include=all")
        time.sleep(2)


@contextmanager
def without_management(plane: ControlPlane, *nodes: str) -> Iterator[None]:
    """Nothing may be fenced meanwhile, and Pacemaker must watch all computes again without help."""
    before = boot_ids(plane)
    try:
        for node in nodes:
            plane.lab.machine(node).cut("management")
        yield
    finally:
        for node in nodes:
            plane.lab.machine(node).heal("management")
    eventually(plane, lambda: all(connected_from(plane, each) for each in COMPUTES))
    assert boot_ids(plane) == before


def test_network_fault_of_a_controller_fences_none(plane: ControlPlane, address: str) -> None:  # noqa: F811
    eventually(plane, lambda: connected_from(plane, "cmp1"))
    holder = connected_from(plane, "cmp1")
    with without_management(plane, holder):
        eventually(plane, lambda: connected_from(plane, "cmp1") not in ("", holder))


def test_network_fault_of_all_computes_fences_none(plane: ControlPlane) -> None:
    with without_management(plane, *COMPUTES):
        time.sleep(30)
        await_status(plane, "cmp1", "2 computes are lost at once")


def test_network_faults_do_not_keep_a_power_loss_from_being_recovered(
        plane: ControlPlane, address: str) -> None:  # noqa: F811
    source = host_of(plane)
    plane.lab.machine(source).power_off()
    await_status(plane, source, "its instances were evacuated")
    assert {source, host_of(plane)} == COMPUTES
    assert in_guest(plane, address, BOOT_ID)
    plane.lab.machine(source).wait_up()
    succeeds(plane, "node", "resume", source, str(plane.file))


def test_a_second_apply_has_nothing_to_do(plane: ControlPlane) -> None:
    plane.wait_healthy()
    plane.assert_no_plan()


def test_nothing_is_evacuated_until_the_bmc_answers(plane: ControlPlane, address: str) -> None:  # noqa: F811
    in_guest(plane, address, f"echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
    evacuations = ("server", "migration", "list", "--type=evacuation", "-fvalue", "-cId")
    source, before = host_of(plane), openstack(plane, *evacuations)
    plane.lab.bmc.stop()
    try:
        plane.lab.machine(source).power_off()
        await_status(plane, source, "fencing it has failed")
        time.sleep(90)   # Nova now counts it as down, and would allow an evacuation
        assert host_of(plane) == source
        assert openstack(plane, *evacuations) == before
    finally:
        plane.lab.bmc.start()
    await_status(plane, source, "its instances were evacuated")
    assert {source, host_of(plane)} == COMPUTES
    assert in_guest(plane, address, "sudo head -n 1 /dev/vdb") == MARK
    plane.lab.machine(source).wait_up()
    assert on(plane.lab, source, "virsh", "list", "--name").strip() == ""

    succeeds(plane, "node", "resume", source, str(plane.file))
    service = ("compute", "service", "list", "--host", source, "-fvalue", "-cStatus", "-cState")
    assert openstack(plane, *service).split() == ["enabled", "up"]


@pytest.mark.on_lab("instance-recovery", area="instance-recovery-operations")
def test_a_planned_reboot_is_not_fenced(plane: ControlPlane, address: str) -> None:  # noqa: F811
    def fenced() -> str:
        return on(plane.lab, "ctl1", "sh", "-c",
                  "journalctl --unit=pacemaker --grep='was terminated' --quiet || true")

    boot, source, before = in_guest(plane, address, BOOT_ID), host_of(plane), fenced()
    succeeds(plane, "reboot", "--node", source, "--yes")
    assert fenced() == before
    assert in_guest(plane, address, BOOT_ID) == boot


@pytest.mark.on_lab("instance-recovery", area="instance-recovery-operations")
def test_a_fenced_compute_can_be_replaced(plane: ControlPlane, address: str) -> None:  # noqa: F811
    in_guest(plane, address, f"echo {MARK} | sudo dd of=/dev/vdb conv=fsync")
    source = host_of(plane)
    succeeds(plane, "lab", "reinstall", source)
    await_status(plane, source, "its instances were evacuated")
    succeeds(plane, "node", "replace", source, "--yes")
    plane.wait_healthy()
    assert in_guest(plane, address, "sudo head -n 1 /dev/vdb") == MARK


@pytest.mark.on_lab("instance-recovery", area="instance-recovery-drills")
@pytest.mark.parametrize("fault", ["power-off", "freeze", "isolate"])
def test_the_drills_find_no_violation(plane: ControlPlane, fault: str) -> None:
    said = plane.run("drill", "run", f"{fault}-instance-host", plane.file, "--json", timeout_s=3600.0)
    verdicts = {each["question"]: each["truth"] for each in said.data["verdicts"]}
    for question in (MOVES, RUNS_ONCE, HEALTHY_AGAIN):
        assert verdicts[question] == "true", said.out
