"""The firewall of the cloud example, seen from hosts that are not nodes."""

from __future__ import annotations

import pytest

from fournines.layers.nftables import UNIT
from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.exposure import SSH, answering, listening, stranger, without_ssh

pytestmark = pytest.mark.on_lab("cloud")

INTERNAL, PUBLIC, DRILL_CLIENTS = "192.168.52.101", "198.51.100.10", "192.168.52.254"
ENDPOINTS = (5000, 6080, 8774, 8776, 8778, 9292, 9696)
BACKENDS = {3306, 5671, 5672, 11211, 11212}


def seen_from(plane: ControlPlane, network: str) -> set[tuple[str, int]]:
    """Of all ports that the nodes listen on, in any network, those that answer a stranger."""
    cluster = open_cluster(plane.file).cluster
    with stranger(plane.lab, cluster, network) as address:
        return answering(plane.lab, address, listening(plane.lab, cluster))


def test_from_the_public_network_only_the_public_endpoints_and_ssh_answer(plane: ControlPlane) -> None:
    assert without_ssh(seen_from(plane, "public")) == {(PUBLIC, port) for port in ENDPOINTS}


def test_from_the_management_network_only_the_apis_and_ssh_answer(plane: ControlPlane) -> None:
    seen = seen_from(plane, "management")
    assert without_ssh(seen) == {(vip, port) for vip in (INTERNAL, PUBLIC) for port in ENDPOINTS}
    assert {(str(node.management), SSH) for node in open_cluster(plane.file).cluster.nodes} <= seen


def test_the_drills_clients_reach_sql_amqp_and_memcached(plane: ControlPlane) -> None:
    targets = {(address, port) for address, port in listening(plane.lab, open_cluster(plane.file).cluster)
               if address == INTERNAL and port in BACKENDS}
    assert len(targets) == 3
    assert answering(plane.lab, DRILL_CLIENTS, targets) == targets


def test_a_flushed_table_fails_verify_and_apply_loads_it_again(plane: ControlPlane) -> None:
    on(plane.lab, "cmp2", "nft", "delete", "table", "inet", "fournines")
    said = plane.run("verify")
    assert said.code == 1
    assert "inet fournines" in said.out
    assert plane.run("apply").code == 0
    plane.assert_no_plan()


def test_the_table_is_loaded_at_boot(plane: ControlPlane) -> None:
    machine = plane.lab.machine("cmp2")
    machine.power_off()
    machine.power_on()
    machine.wait_up()
    assert on(plane.lab, "cmp2", "systemctl", "is-active", UNIT) == "active"
    plane.wait_healthy()
