"""Pacemaker with a single VIP, whose holder is lost, fenced and returns. test_services_together.py has the
rest of the example.

Fencing uses the stock fence_redfish and the lab's BMC, over TLS.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

import pytest

from fournines.drills.observe.sampling import sampling
from fournines.on_node.drills.node_sampler import COROSYNC
from fournines.operations.connection import Via, leave
from fournines.operations.context import open_cluster
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, one_at_a_time

pytestmark = pytest.mark.on_lab("pacemaker")

NODES = ("node1", "node2", "node3")
ADDRESS = "192.168.42.101"
RESTART = "membership: restart corosync.service"


def holders(plane: ControlPlane) -> list[str]:
    """The nodes that have the VIP."""
    return plane.owners(ADDRESS, NODES)


def test_every_invariant_holds(plane: ControlPlane) -> None:
    assert "invariants hold" in plane.wait_healthy().out
    assert len(holders(plane)) == 1


def test_a_second_apply_changes_nothing(plane: ControlPlane) -> None:
    plane.assert_no_plan()


def test_status_shows_when_fencing_was_last_tested(plane: ControlPlane) -> None:
    status = plane.run("status", "--json").data
    singletons = {singleton["name"]: singleton["holders"] for singleton in status["singletons"]}  # type: ignore[attr-defined]
    assert singletons["vip internal"] == holders(plane)
    assert len(singletons["controller of Pacemaker"]) == 1
    self_tests = status["self_tests"]
    assert isinstance(self_tests, list)
    assert len([self_test for self_test in self_tests if self_test["at"]]) == len(NODES)


def test_the_password_of_the_bmc_is_in_no_configuration_and_no_log(plane: ControlPlane) -> None:
    password = plane.lab.bmc.password
    for name in NODES:
        assert password not in on(plane.lab, name, "cibadmin", "--query")
        assert password not in on(plane.lab, name, "journalctl", "--no-pager")
        assert on(plane.lab, name, "stat", "-c", "%a %U", "/etc/corosync/authkey") == "400 root"


async def test_samplers_report_quorum_and_leave_nothing_running(plane: ControlPlane) -> None:
    leaves = next(name for name in NODES if name not in holders(plane))
    stay = [name for name in NODES if name != leaves]
    opened = open_cluster(plane.file)
    transports = opened.locate(Via.LAB).transports(opened.cluster)
    async with sampling(transports, [ADDRESS], majorities={COROSYNC: dict.fromkeys(NODES, "")}) as samples:
        async def until_all_of(nodes: Sequence[str]) -> None:
            def seen() -> bool:
                views = samples.views(COROSYNC)
                return all(views[name] and len(views[name][-1].members) == len(nodes) for name in nodes)

            await asyncio.to_thread(eventually, seen, f"{', '.join(nodes)} tell of a quorum of their own")

        await until_all_of(NODES)
        await asyncio.to_thread(on, plane.lab, leaves, "systemctl", "stop", "corosync")
        await until_all_of(stay)
        await asyncio.to_thread(on, plane.lab, leaves, "systemctl", "start", "pacemaker")
        await until_all_of(NODES)
    await leave({}, transports)
    eventually(lambda: not any("corosync-quorum" in on(plane.lab, name, "ps", "-eo", "comm=")
                               for name in NODES), "no monitor of the quorum is left")
    plane.wait_healthy()


def test_the_holder_of_the_vip_loses_power(plane: ControlPlane) -> None:
    lab, (lost,) = plane.lab, holders(plane)
    before = len(lab.bmc.actions())
    lab.machine(lost).power_off()
    eventually(lambda: holders(plane) not in ([], [lost]), f"another node than {lost} has the VIP")
    # The agent finds it off and powers it on. Fencing completes before anything starts elsewhere.
    assert {action.node for action in lab.bmc.actions()[before:]} == {lost}
    (taker,) = [name for name in holders(plane) if name != lost]
    assert f'target="{lost}"' in on(lab, taker, "crm_mon", "--one-shot", "--output-as=xml")
    plane.wait_healthy()
    assert holders(plane) != [lost]   # it is back, and leaves the VIP where it is
    plane.assert_no_plan()


def test_nothing_is_taken_over_while_the_bmc_is_unreachable(plane: ControlPlane) -> None:
    """The cluster blocks and reports it, instead of risking two active nodes."""
    lab, (lost,) = plane.lab, holders(plane)
    (survivor, *_) = [name for name in NODES if name != lost]
    lab.bmc.stop()
    try:
        lab.machine(lost).power_off()
        eventually(lambda: "UNCLEAN" in on(lab, survivor, "crm_mon", "--one-shot"), f"{lost} is missed")
        eventually(lambda: any(f"reboot of {lost}" in line and "last failed" in line for line in
                               on(lab, survivor, "crm_mon", "--one-shot").splitlines()),
                   "an attempt to fence has failed")
        assert holders(plane) == []
        verified = plane.run("verify")
        assert verified.code == 1
        assert f"{lost} is lost and not yet fenced" in verified.out.replace("\n", " ")
    finally:
        lab.bmc.start()
    eventually(lambda: len(holders(plane)) == 1, "fencing succeeded, and one node has the VIP")
    # A cleanup waits a minute for every member's reply, including one that is still joining.
    eventually(lambda: f"Online: [ {' '.join(NODES)} ]" in on(lab, survivor, "crm_mon", "--one-shot"),
               f"{lost} is back")
    on(lab, survivor, "crm_resource", "--cleanup")   # monitors of devices may have failed meanwhile
    plane.wait_healthy()


def test_a_holder_that_clients_cannot_reach_gives_up_the_vip(plane: ControlPlane) -> None:
    """Heartbeats continue on the other link, so no node is fenced. The VIP does not fail back."""
    lab, (cut,) = plane.lab, holders(plane)
    before = len(lab.bmc.actions())
    lab.machine(cut).cut("management")
    try:
        eventually(lambda: holders(plane) not in ([], [cut]), f"another node than {cut} has the VIP")
    finally:
        lab.machine(cut).heal("management")
    (taker,) = holders(plane)
    assert not lab.bmc.actions()[before:]
    on(lab, taker, "crm_resource", "--cleanup")   # its monitors of fencing devices have failed
    plane.wait_healthy()
    assert holders(plane) == [taker]


def test_an_isolated_node_is_fenced_and_never_a_second_holder(plane: ControlPlane) -> None:
    """It is alive but on neither network."""
    lab, (lost,) = plane.lab, holders(plane)
    before = len(lab.bmc.actions())
    for network in ("management", "replication"):
        lab.machine(lost).cut(network)
    eventually(lambda: any(name != lost for name in holders(plane)), "another node has the VIP")
    for network in ("management", "replication"):
        lab.machine(lost).heal(network)
    assert (lost, "ForceOff") in [(action.node, action.asked) for action in lab.bmc.actions()[before:]]
    plane.wait_healthy()
    assert len(holders(plane)) == 1


def test_a_new_token_timeout_restarts_one_member_at_a_time(plane: ControlPlane) -> None:
    plane.change("cluster: actpass", "cluster: actpass\noverrides: {corosync.token: 2500ms}")
    assert open_cluster(plane.file).timers.ms("corosync.consensus") == 3000
    applied = plane.run("apply", "--json")
    assert applied.code == 0, applied.out + applied.err
    assert one_at_a_time(applied.events, RESTART)
    for name in NODES:
        assert on(plane.lab, name, "corosync-cmapctl", "-g", "runtime.config.totem.token").endswith("2500")
    plane.wait_healthy()
    plane.assert_no_plan()
