"""MySQL and RabbitMQ on disks that three nodes share. Whichever node is lost, there is one writer and no
write is lost."""

from __future__ import annotations

import re

import pytest

from fournines.drills.model.settings import AMQP
from fournines.layers.rabbitmq.artifacts import DATADIR
from lab.agents_on_node import given, in_maintenance, runs_the_real_service
from lab.both_loads import BothLoads, lose_all_power
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.test_replacing_pacemaker import replacing, started

# aio-pika leaks this when a connection attempt fails.
pytestmark = [pytest.mark.on_lab("san"),
              pytest.mark.filterwarnings(
    "ignore:coroutine 'Connection.close' was never awaited:RuntimeWarning")]
NODES = ("node1", "node2", "node3")
FAILOVER_S = 120.0   # 10 s are usual; these tests must not fail on timing


def pacemaker_says(plane: ControlPlane) -> str:
    """Pacemaker's status, for failure messages."""
    return on(plane.lab, NODES[0], "crm_mon", "--one-shot", "--inactive", "--failcounts", "--operations")


def loads(plane: ControlPlane) -> BothLoads:
    """At the example's addresses."""
    return BothLoads(plane, "192.168.42.101", "192.168.42.102")


def test_every_invariant_holds_and_a_second_apply_changes_nothing(plane: ControlPlane) -> None:
    told = plane.run("verify")
    assert told.code == 0, told.out + told.err
    plane.assert_no_plan()


def test_a_volume_is_mounted_where_its_service_runs(plane: ControlPlane) -> None:
    for singleton, volume in (("database", "mysql"), ("broker", "rabbitmq")):
        assert plane.holders(f"volume {volume}") == plane.holders(singleton)


def test_an_existing_file_system_is_not_formatted(plane: ControlPlane) -> None:
    active = plane.holder("database")
    for node in NODES:
        said = on(plane.lab, node, "sh", "-c",
                  "python3 -I -S /usr/lib/fournines/shared_disk.py format mysql 2>&1; echo exit $?")
        assert said.endswith("exit 1"), said
        assert ("in use" if node == active else "holds data: xfs") in said
    plane.wait_healthy()


def test_one_apply_restarts_services_with_their_new_settings(plane: ControlPlane) -> None:
    plane.change("buffer_pool_mib: 128", "buffer_pool_mib: 96")
    plane.change("disk_reserve_mb: 100", "disk_reserve_mb: 90")
    assert plane.run("verify").code == 0, "what is written and what runs are still the same"
    said = plane.run("plan").out
    for restart in ("restart p_mysql", "restart p_rabbitmq"):
        assert restart in said
    applied = plane.run("apply")
    assert applied.code == 0, applied.out + applied.err

    node = plane.holder("database")
    assert on(plane.lab, node, "mariadb", "--skip-column-names", "--execute",
              "SELECT @@innodb_buffer_pool_size") == str(96 << 20)
    plane.wait_healthy()
    node = plane.holder("broker")
    assert re.search(r'disk_free_limit,\s*"90MB"', on(plane.lab, node, "rabbitmqctl", "environment"))
    plane.assert_no_plan()


def test_a_restart_completes_although_its_apply_was_killed(plane: ControlPlane) -> None:
    """The restart first sets the broker's target role to Stopped, which must not stay."""
    def restarting() -> bool:
        asked = ("systemctl", "show", "--property=ActiveState", "--value", "fournines-restart.service")
        return "active" in {on(plane.lab, node, *asked) for node in NODES}

    plane.change("disk_reserve_mb: 100", "disk_reserve_mb: 80")
    applying = plane.start("apply")
    try:
        eventually(restarting, "the broker is being restarted")
    finally:
        applying.kill()
        applying.communicate()
    plane.wait_healthy()
    node = plane.holder("broker")
    assert re.search(r'disk_free_limit,\s*"80MB"', on(plane.lab, node, "rabbitmqctl", "environment"))
    plane.assert_no_plan()


def test_a_resource_stopped_by_hand_is_reported_and_started(plane: ControlPlane) -> None:
    """The cluster file does not have that target role."""
    node = plane.holder("broker")
    on(plane.lab, node, "crm_resource", "--resource", "p_rabbitmq", "--meta",
       "--set-parameter", "target-role", "--parameter-value", "Stopped")
    eventually(lambda: plane.holders("broker") == [], "the broker has stopped")
    plan = plane.run("plan", "--details")
    assert plan.code == 2, plan.out + plan.err
    assert f"start p_rabbitmq {node}" in plan.out
    applied = plane.run("apply")
    assert applied.code == 0, applied.out + applied.err
    assert plane.holders("broker") == [node]


@pytest.mark.parametrize(("agent", "singleton", "unit"), [("mariadb", "database", "mariadb.service"),
                                                          ("rabbitmq", "broker", "rabbitmq-server.service")])
def test_an_agent_runs_the_real_service(plane: ControlPlane, agent: str, singleton: str, unit: str) -> None:
    """The other agents are tested in test_services_together.py."""
    node = plane.holder(singleton)
    with in_maintenance(plane, node):
        runs_the_real_service(plane.lab, node, agent, {"unit": unit, **given(plane, agent)})
    plane.wait_healthy()


def test_a_stall_like_a_path_failover_fences_no_node(plane: ControlPlane) -> None:
    active, before = plane.holder("database"), plane.lab.bmc.actions()
    with loads(plane) as both:
        stalled = plane.run("lab", "disk", active, "mysql", "stall", "--for", "15s")
        assert stalled.code == 0, stalled.err
        both.wait_for_more(FAILOVER_S)
    both.lose_nothing()
    assert both.sql.longest_gap_s() > 10   # the stall took effect
    assert plane.lab.bmc.actions() == before
    assert plane.holders("database") == [active]


# A node that is frozen, or whose disk hangs, is fenced and so loses power too.
@pytest.mark.parametrize(("role", "loss"), [("database", "power"), ("broker", "power"),
                                            ("database", "freeze"), ("database", "disk")])
def test_a_lost_node_loses_nothing_and_never_writes_again(plane: ControlPlane, role: str, loss: str) -> None:
    active = plane.holder(role)
    machine, before = plane.lab.machine(active), len(plane.lab.bmc.actions())
    with loads(plane) as both:
        if loss == "power":
            machine.power_off()
        elif loss == "freeze":
            machine.freeze()
        else:   # writes neither complete nor fail, and the node looks healthy
            on(plane.lab, active, "fsfreeze", "--freeze", "/var/lib/mysql")
        both.wait_for_more(FAILOVER_S)
        assert {action.node for action in plane.lab.bmc.actions()[before:]} == {active}   # it was fenced
        plane.wait_healthy()
    both.lose_nothing()
    for singleton in ("database", "volume mysql", "broker", "volume rabbitmq"):
        assert len(plane.holders(singleton)) == 1, f"{singleton}:\n{pacemaker_says(plane)}"
        assert plane.holders(singleton) != [active]   # it is healthy again, and nothing fails back


def test_the_cluster_recovers_from_a_total_power_loss(plane: ControlPlane) -> None:
    """The load declares its queue just before."""
    lose_all_power(plane, loads(plane), NODES)


def test_a_drill_notices_confirmed_messages_that_were_not_on_disk(plane: ControlPlane) -> None:
    """The broker's next start remounts the volume with sync."""
    def lost_in_a_power_loss() -> int:
        done = plane.run("drill", "run", "power-off-all", "--watch", "10s", "--json")
        assert done.out, done.err
        (row,) = (row for row in done.data["rows"] if row["path"] == AMQP)
        print(f"{row['lost']} of {row['acknowledged']} messages lost")
        return row["lost"]

    on(plane.lab, plane.holder("broker"), "mount", "--options", "remount,async", DATADIR)
    assert lost_in_a_power_loss() > 0
    assert lost_in_a_power_loss() == 0


@pytest.mark.destroys_lab
def test_a_node_of_a_san_is_replaced_with_a_new_node_id(plane: ControlPlane) -> None:
    node = plane.holder("database")
    other = "node2" if node == "node1" else "node1"
    corosync = started(plane, other)

    plane.under_load(*replacing(node, readdress=(f"192.168.42.8{node[-1]}", "192.168.42.50")))

    assert f'id="50" uname="{node}"' in on(plane.lab, other, "cibadmin", "--query", "--scope=nodes")
    assert started(plane, other) == corosync
    plane.assert_no_plan()
