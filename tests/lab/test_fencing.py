"""The DRBD pair on nodes that start without ipmitool, fenced through IPMI by a BMC that behaves like
hardware. The tests run in order, and the last one gives up a disk."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines.lab.bmc.behaviour import NORMAL, Behaviour
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.test_existing_data import CLUSTER, refusals
from lab.test_guide_two_node import EXAMPLE, FAILOVER_S, NODES, SEATS, devices, loads

# aio-pika leaks this when a connection attempt fails.
pytestmark = [pytest.mark.filterwarnings(
    "ignore:coroutine 'Connection.close' was never awaited:RuntimeWarning")]
FENCING = """
    fencing:
      - agent: fence_ipmilan
        parameters: {ip: 192.168.42.254, username: fournines, lanplus: true, cipher: 3}
        nodes: {node1: {ipport: 623}, node2: {ipport: 624}}
        secrets: {password: bmc}
        acts_within: 10s
   """


@pytest.fixture(scope="module")
def machines(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """The example's bare nodes."""
    made = ControlPlane(tmp_path_factory.mktemp("fencing") / "cluster.yaml")
    made.file.write_text(EXAMPLE.read_text())
    made.change("cluster: guide", "cluster: test-fencing")
    made.change(" {fencing: lab}", FENCING)
    try:
        up = made.run("lab", "up", "--bare", "--machines-only", made.file)
        assert up.code == 0, up.out + up.err
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("FOURNINES_SECRET_FENCING_BMC", made.lab.bmc.password)
            yield made
    finally:
        assert made.run("lab", "down", made.file).code == 0


@pytest.fixture
def plane(machines: ControlPlane) -> Iterator[ControlPlane]:
    """Applied and healthy, with a normal BMC afterwards."""
    applied = machines.run("apply", timeout_s=3600)
    assert applied.code == 0, applied.out + applied.err
    yield machines
    machines.lab.bmc.behave(dict.fromkeys(NODES, NORMAL))
    machines.wait_healthy()


def test_the_bmc_of_a_machine_that_is_off_fails_apply(can_host: None, tmp_path: Path) -> None:
    """In a lab of its own, which has a machine outside the cluster."""
    plane, spare = ControlPlane(tmp_path / "cluster.yaml"), "  - {name: spare, management: 192.168.42.83}\n"
    plane.file.write_text(CLUSTER.format(name="test-miswired").replace("layers:", f"{spare}layers:"))
    try:
        assert plane.run("lab", "up", "--machines-only", plane.file).code == 0
        plane.lab.machine("spare").power_off()
        plane.lab.bmc.behave({"node2": Behaviour(attached_to="spare")})
        plane.change(spare, "")
        assert "reports the power as off, but node2 is running" in refusals(plane)
    finally:
        assert plane.run("lab", "down", plane.file).code == 0


def test_the_nodes_start_without_ipmitool(machines: ControlPlane) -> None:
    assert on(machines.lab, "node1", "sh", "-c", "command -v ipmitool || true") == ""


def test_fence_test_restarts_the_right_machine(plane: ControlPlane) -> None:
    before = len(plane.lab.bmc.actions())

    said = plane.run("fence", "test", "node2", "--yes", "--json")

    assert said.code == 0, said.out + said.err
    assert [(each.by, each.node, each.asked) for each in plane.lab.bmc.actions()[before:]] == [
        ("IPMI", "node2", "ForceOff"), ("IPMI", "node2", "On")]


@pytest.mark.parametrize(("fault", "problem"), [
    (("read-only",), "fence_node2_1 (fence_ipmilan)"),
    (("miswired", "--to", "node1"), "node1 lost power instead of node2")])
def test_fence_test_fails_on_a_faulty_bmc(plane: ControlPlane, fault: tuple[str, ...], problem: str) -> None:
    assert plane.run("lab", "bmc", *fault, "--node", "node2").code == 0

    said = plane.run("fence", "test", "node2", "--yes")

    assert said.code == 1
    assert f"level 1 failed: {problem}" in said.out


@pytest.mark.parametrize("attempt", range(3))
def test_with_a_slow_bmc_a_partition_powers_off_exactly_one_node(plane: ControlPlane, attempt: int) -> None:
    lab = plane.lab
    before = len(lab.bmc.actions())

    def powered_off() -> list[str]:
        return [each.node for each in lab.bmc.actions()[before:] if each.asked == "ForceOff"]

    assert plane.run("lab", "bmc", "slow", "--delay", "5s").code == 0
    with loads(plane) as both:
        lab.fabric.part([[node] for node in NODES])
        try:
            eventually(lambda: bool(powered_off()), "a node is fenced", FAILOVER_S)
            both.wait_for_more(FAILOVER_S)
        finally:
            lab.fabric.part([])
        plane.wait_healthy()
    both.lose_nothing()
    assert len(set(powered_off())) == 1


def test_a_clock_jump_and_a_network_delay_fence_no_node(plane: ControlPlane) -> None:
    before = plane.lab.bmc.actions()
    with loads(plane) as both:
        assert plane.run("lab", "clock", "node2", "2m").code == 0
        assert plane.run("lab", "delay", "node2", "replication", "50").code == 0
        try:
            assert int(on(plane.lab, "node2", "date", "+%s")) > time.time() + 60
            assert "netem" in on(plane.lab, "node2", "tc", "qdisc")
            both.wait_for_more(FAILOVER_S)
        finally:
            assert plane.run("lab", "delay", "node2", "replication", "0").code == 0
            assert plane.run("lab", "clock", "node2", "2m", "--back").code == 0
    both.lose_nothing()
    assert plane.lab.bmc.actions() == before


def test_the_survivor_of_a_power_loss_is_promoted_after_confirmation(plane: ControlPlane) -> None:
    lab = plane.lab
    with loads(plane) as both:
        for machine in lab.machines:
            machine.power_off()
    assert plane.run("lab", "disk", "node2", SEATS["database"], "replace").code == 0
    for machine in lab.machines:
        machine.power_on()
    for machine in lab.machines:
        machine.wait_up()
    eventually(lambda: devices(plane, "node1")["mysql"]["disk"] in ("Consistent", "Outdated"),
               "the surviving replica is up", FAILOVER_S)
    command = ("recover", "promote", "mysql", "--node", "node1")
    assert "cannot ask for confirmation" in plane.run(*command).err

    promoted = plane.run(*command, "--yes")

    assert promoted.code == 0, promoted.out + promoted.err
    applied = plane.run("apply")
    assert applied.code == 0, applied.out + applied.err
    both.lose_nothing()
