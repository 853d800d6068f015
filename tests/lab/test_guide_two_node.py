"""The HA Guide's two nodes: MySQL and RabbitMQ on DRBD, on UML machines, with real fencing."""

from __future__ import annotations

import json

import pytest

from fournines.drills.checkers.actions import UNTOUCHED
from lab.agents_on_node import ocf_tester
from lab.both_loads import BothLoads, lose_all_power
from lab.conftest import on
from lab.controlplane import ControlPlane, one_at_a_time

# aio-pika leaks this when a connection attempt fails.
pytestmark = [pytest.mark.on_lab("drbd"),
              pytest.mark.filterwarnings(
    "ignore:coroutine 'Connection.close' was never awaited:RuntimeWarning")]
NODES = ("node1", "node2")
FAILOVER_S = 300.0   # 115 s were observed; these tests must not fail on timing
SINGLETONS = {"database": "mysql", "broker": "rabbitmq"}   # and the volume of each
ADDRESSES = {"database": "192.168.42.101", "broker": "192.168.42.100"}


def devices(plane: ControlPlane, node: str) -> dict[str, dict[str, object]]:
    """The state of the node's DRBD devices."""
    told = on(plane.lab, node, "python3", "-I", "-S", "/usr/lib/fournines/drbd_device.py", "facts")
    found = json.loads(told)
    assert isinstance(found, dict)
    return found


def loads(plane: ControlPlane) -> BothLoads:
    """At the guide's addresses."""
    return BothLoads(plane, *ADDRESSES.values())


def test_a_second_apply_changes_nothing(plane: ControlPlane) -> None:
    plane.assert_no_plan()


def test_pacemaker_finds_nothing_wrong(plane: ControlPlane) -> None:
    assert on(plane.lab, "node1", "sh", "-c", "crm_verify --live-check --verbose 2>&1") == ""


def test_the_reach_agent_passes_ocf_tester(plane: ControlPlane) -> None:
    tested = ocf_tester(plane.lab, "node1", "reach", "p_of_a_test", host_list=" ".join(ADDRESSES.values()),
                        name="of-a-test")
    assert tested.returncode == 0, tested.output + tested.said
    assert "reach passed all tests" in tested.output


def test_existing_databases_move_to_the_volume(plane: ControlPlane) -> None:
    """A copy stays under the mount point, with another name."""
    rows = on(plane.lab, plane.holder("database"),
              "mariadb", "-BNe", "SELECT id FROM cloud.images ORDER BY id")
    assert rows.split() == ["1", "2"]
    kept = on(plane.lab, "node1", "ls", "/var/lib/mysql.before-fournines/cloud")
    assert "images.ibd" in kept.split()


def test_each_volume_is_primary_where_its_service_runs(plane: ControlPlane) -> None:
    for singleton, volume in SINGLETONS.items():
        active = plane.holder(singleton)
        assert devices(plane, active)[volume]["role"] == "Primary"
        (other,) = (node for node in NODES if node != active)
        assert devices(plane, other)[volume]["role"] == "Secondary"


def test_an_audit_of_the_running_nodes_sees_a_replica_without_its_disk(plane: ControlPlane) -> None:
    def lost() -> set[str]:
        told = json.loads(plane.run("audit", "--live", plane.file, "--json").out)
        return {each["file"] for each in told if each["rule"] == "DRB010"}

    active = plane.holder("database")
    (other,) = (node for node in NODES if node != active)
    assert lost() == set()
    on(plane.lab, other, "drbdadm", "detach", "--force", "mysql")
    assert lost() == {f"{active}:proc/drbd", f"{other}:proc/drbd"}
    on(plane.lab, other, "drbdadm", "adjust", "mysql")
    plane.wait_healthy()


def test_a_device_with_data_is_not_overwritten(plane: ControlPlane) -> None:
    for verb in ("create", "equal", "first", "format"):
        said = on(plane.lab, "node1", "sh", "-c",
                  f"python3 -I -S /usr/lib/fournines/drbd_device.py {verb} mysql 2>&1; echo exit $?")
        assert said.endswith("exit 1"), said
    plane.wait_healthy()


def test_recover_refuses_a_volume_without_split_brain(plane: ControlPlane) -> None:
    said = plane.run("recover", "split-brain", "mysql", "--discard", "node2", "--yes")
    assert said.code == 1
    assert "not split" in said.err


def test_a_drained_node_hands_over_its_services_until_it_is_resumed(plane: ControlPlane) -> None:
    node = plane.holder("volume mysql")
    drained = plane.run("node", "drain", node)
    assert drained.code == 0, drained.out + drained.err
    assert plane.holder("volume mysql") != node
    plane.wait_healthy()
    assert "is drained" in plane.run("node", "drain", plane.holder("volume mysql")).err
    assert "fournines node resume" in plane.run("apply").out
    resumed = plane.run("node", "resume", node)
    assert resumed.code == 0, resumed.out + resumed.err
    plane.assert_no_plan()


def test_a_node_restarts_only_when_the_other_can_take_over(plane: ControlPlane) -> None:
    plane.change("cluster: test-guide", "cluster: test-guide\noverrides: {corosync.token: 3500ms}")
    with loads(plane) as both:
        applied = plane.run("apply", "--json")
        assert applied.code == 0, applied.out + applied.err
        both.wait_for_more(FAILOVER_S)
    assert one_at_a_time(applied.events, "membership: restart corosync.service")
    for node in NODES:   # none was told to stop while it still started the other's resources
        logged = on(plane.lab, node, "journalctl", "--boot", "--unit=pacemaker", "--output=cat")
        stopping = logged.rpartition("Stopping pacemaker")[2].partition("Stopped pacemaker")[0]
        assert "Result of stop operation" in stopping
        assert "Result of start operation" not in stopping, stopping
    both.lose_nothing()
    plane.wait_healthy()
    for node in NODES:   # a tenth of a second is DRBD's unit, and half of the token is 1.75 s
        shown = on(plane.lab, node, "drbdsetup", "show", "mysql")
        assert "ping-timeout    \t17;" in shown, shown


def test_the_only_node_that_cannot_reach_the_gateway_gives_up_its_services(plane: ControlPlane) -> None:
    """Heartbeats continue on the other link, so no node is lost or fenced."""
    active = plane.holder("database")
    (other,) = (node for node in NODES if node != active)

    def boots() -> list[str]:
        return [on(plane.lab, node, "cat", "/proc/sys/kernel/random/boot_id") for node in NODES]

    before = boots()
    with loads(plane) as both:
        plane.lab.machine(active).cut("management")
        try:
            both.wait_for_more(FAILOVER_S)
            assert [plane.owners(address, NODES) for address in ADDRESSES.values()] == [[other], [other]]
        finally:
            plane.lab.machine(active).heal("management")
        plane.wait_healthy()
    both.lose_nothing()
    assert {singleton: plane.holder(singleton)
            for singleton in SINGLETONS} == dict.fromkeys(SINGLETONS, other)
    assert boots() == before


def test_a_power_loss_of_the_active_node_loses_nothing_acknowledged(plane: ControlPlane) -> None:
    active = plane.holder("database")
    with loads(plane) as both:
        plane.lab.machine(active).power_off()
        both.wait_for_more(FAILOVER_S)
        plane.wait_healthy()   # fencing has turned it on again
    both.lose_nothing()
    for singleton in SINGLETONS:
        assert plane.holder(singleton) != active   # it is healthy again, and nothing fails back


def test_a_drill_in_maintenance_sees_nothing_recovered_and_no_volume_twice(plane: ControlPlane) -> None:
    said = plane.run("drill", "run", "kill-database-in-maintenance", "--watch", "10s", "--json")
    assert said.out, said.err
    truths = {item["question"]: item["truth"] for item in said.data["verdicts"]}  # type: ignore[attr-defined]
    assert next(iter(truths.values())) == "true", said.out   # that the fault took effect
    assert truths[UNTOUCHED] == "true", said.out
    # They are unknown while a node is too busy to report what it holds.
    assert "false" not in (truths["never two owners of the mount of /var/lib/mysql"],
                           truths["never two owners of the Primary role of /dev/drbd0"])
    plane.wait_healthy()


def test_nothing_is_taken_over_while_the_password_for_fencing_is_wrong(plane: ControlPlane) -> None:
    said = plane.run("drill", "run", "power-off-with-wrong-fencing-password", "--json")
    assert said.out, said.err
    truths = {item["question"]: item["truth"] for item in said.data["verdicts"]}  # type: ignore[attr-defined]
    assert next(iter(truths.values())) == "true", said.out   # that the fault took effect
    held_back = [truth for question, truth in truths.items() if "before the undo" in question]
    assert held_back == ["true"], said.out
    plane.wait_healthy()


def test_both_replicas_are_in_sync_again(plane: ControlPlane) -> None:
    for volume in SINGLETONS.values():
        sides = [devices(plane, node)[volume] for node in NODES]
        assert {side["connection"] for side in sides} == {"Connected"}
        first, other = (side["generations"] for side in sides)
        assert isinstance(first, list)
        assert isinstance(other, list)
        assert first[0] == other[0]


def test_the_cluster_recovers_from_a_total_power_loss(plane: ControlPlane) -> None:
    lose_all_power(plane, loads(plane), NODES)


def test_corosync_takes_a_new_key_without_a_new_membership(plane: ControlPlane) -> None:
    def state() -> list[str]:
        return [on(plane.lab, node, "sh", "-c", "corosync-quorumtool -s | grep 'Ring ID'") for node in NODES]

    before, key = state(), plane.secrets()["membership.authkey"]
    rotated = plane.run("rotate", "corosync")
    assert rotated.code == 0, rotated.out + rotated.err
    assert (state(), plane.secrets()["membership.authkey"] != key) == (before, True)
    plane.assert_no_plan()
    on(plane.lab, "node2", "systemctl", "restart", "corosync")   # it rejoins only if node1 uses the new key
    plane.wait_healthy()


@pytest.mark.destroys_lab
def test_a_restore_fills_new_volumes(plane: ControlPlane) -> None:
    assert plane.run("backup", "--output", "pair.tar.age").code == 0
    plane.change(" existing_data: node1,", "")
    plane.lab.reinstall(NODES)

    said = plane.run("restore", "pair.tar.age", "--yes")

    assert said.code == 0, said.out + said.err
    count = "mariadb --skip-column-names -e 'SELECT COUNT(*) FROM cloud.images' 2>/dev/null || true"
    assert sorted(on(plane.lab, node, "sh", "-c", count) for node in NODES) == ["", "2"]
