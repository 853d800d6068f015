"""The DRBD pair on nodes that start without ipmitool, fenced through IPMI by a BMC that can be as slow as
hardware. The tests run in order, and the last one gives up a disk."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from fournines.lab.bmc.behaviour import NORMAL
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, changed, only_machines
from lab.labs import LABS
from lab.package_updates import Archive, offer
from lab.test_guide_two_node import ADDRESSES, FAILOVER_S, NODES, SINGLETONS, devices, loads

# aio-pika leaks this when a connection attempt fails.
pytestmark = [pytest.mark.filterwarnings(
    "ignore:coroutine 'Connection.close' was never awaited:RuntimeWarning")]
PACKAGES = ("fence-agents-ipmilan", "ipmitool")
FENCING = """
    fencing:
      - agent: fence_ipmilan
        parameters: {ip: 192.168.42.254, username: fournines, lanplus: true, cipher: 3}
        nodes: {node1: {ipport: 623}, node2: {ipport: 624}}
        secrets: {password: bmc}
   """


@pytest.fixture(scope="module")
def machines(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """The example's nodes, with ipmitool in a repository instead of installed. A bare node would need many
    minutes to install everything under User-Mode Linux."""
    archive = Archive(tmp_path_factory.mktemp("archive"), "trixie")
    debs = [archive.download(package, archive.versions(package)[0]) for package in PACKAGES]
    text = changed(LABS["drbd"].example.read_text(),
                   {"cluster: guide": "cluster: test-fencing", " {fencing: lab}": FENCING})
    with only_machines(tmp_path_factory.mktemp("fencing"), text) as made:
        offer(made.lab.machines, debs)
        for node in NODES:
            on(made.lab, node, "dpkg", "--purge", *PACKAGES)
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("FOURNINES_SECRET_FENCING_BMC", made.lab.bmc.password)
            yield made


@pytest.fixture(scope="module")
def applied(machines: ControlPlane) -> ControlPlane:
    said = machines.run("apply", timeout_s=3600)
    assert said.code == 0, said.out + said.err
    return machines


@pytest.fixture
def plane(applied: ControlPlane) -> Iterator[ControlPlane]:
    """Healthy, and with a normal BMC afterwards."""
    applied.wait_healthy()
    yield applied
    applied.lab.bmc.behave(dict.fromkeys(NODES, NORMAL))


def move_services(plane: ControlPlane, to: str) -> None:
    if plane.holder("database") == to:
        return
    (other,) = set(NODES) - {to}
    on(plane.lab, other, "crm_standby", "--update", "on")
    eventually(lambda: plane.owners(ADDRESSES["database"], NODES) == [to], f"{to} has the VIP", FAILOVER_S)
    on(plane.lab, other, "crm_standby", "--delete")
    plane.wait_healthy()


def test_the_nodes_start_without_ipmitool(machines: ControlPlane) -> None:
    assert on(machines.lab, "node1", "sh", "-c", "command -v ipmitool || true") == ""


def test_fence_test_restarts_the_right_machine(plane: ControlPlane) -> None:
    before = len(plane.lab.bmc.actions())

    said = plane.run("fence", "test", "node1", "--yes", "--json")

    assert said.code == 0, said.out + said.err
    assert [(each.by, each.node, each.asked) for each in plane.lab.bmc.actions()[before:]] == [
        ("IPMI", "node1", "ForceOff"), ("IPMI", "node1", "On")]


@pytest.mark.parametrize("attempt", range(3))
def test_with_a_slow_bmc_a_partition_powers_off_exactly_one_node(plane: ControlPlane, attempt: int) -> None:
    """The first node wins, wherever the database runs."""
    move_services(plane, "node1" if attempt == 1 else "node2")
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
    assert powered_off() == ["node2"]


@pytest.mark.parametrize("drill", ["delay-packets-of-vip-holder", "clock-jumps-ahead"])
def test_a_drill_that_needs_a_kernel_takes_effect(plane: ControlPlane, drill: str) -> None:
    before = plane.lab.bmc.actions()

    said = plane.run("drill", "run", drill, "--watch", "10s", "--json")

    assert said.out, said.err
    took_effect, *_ = said.data["verdicts"]
    assert took_effect["truth"] == "true", said.out
    assert plane.lab.bmc.actions() == before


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
    assert plane.run("lab", "disk", "node2", SINGLETONS["database"], "replace").code == 0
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
    refilled = plane.run("apply")
    assert refilled.code == 0, refilled.out + refilled.err
    both.lose_nothing()
