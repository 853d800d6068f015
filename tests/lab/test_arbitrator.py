"""Two nodes and an arbitrator, with two fencing levels: the quorum device over TLS; the loss of a node, of
the arbitrator and of the first fence device; and one node starting alone.

Both levels use the stock fence_redfish. The second calls the lab's BMC directly, and the first through a
forwarder that the tests can stop.
"""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines.lab.lab import Lab
from fournines.layers.pacemaker.arbitrator import NSS
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, one_at_a_time, up_and_applied
from lab.test_replacing_pacemaker import started

EXAMPLE = Path(__file__).resolve().parents[2] / "examples" / "two-node-arbitrator.yaml"
MEMBERS, ARBITRATOR = ("node1", "node2"), "arbiter"
OF_NODE = {"node1": "192.168.42.81", "node2": "192.168.42.82"}
ADDRESS, BMC, FORWARDED = "192.168.42.101", "192.168.42.254", 8443
NODES = ", ".join(f"{name}: {{systems_uri: /redfish/v1/Systems/{name}}}" for name in MEMBERS)


def level(number: int, port: int) -> str:
    """A line of ``fencing``."""
    parameters = f"{{ip: {BMC}, ipport: {port}, username: fournines, ssl_secure: true}}"
    return (f"      - {{agent: fence_redfish, level: {number}, acts_within: 1s, secrets: {{password: bmc}}, "
            f"nodes: {{{NODES}}}, parameters: {parameters}}}\n")


FENCING = f"fencing:\n{level(1, FORWARDED)}{level(2, 443)}"


@pytest.fixture(scope="module")
def forwarder() -> list[subprocess.Popen[bytes]]:
    """The forwarder's process, while it runs."""
    return []


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory,
          forwarder: list[subprocess.Popen[bytes]]) -> Iterator[ControlPlane]:
    """The example with these levels, up and applied; taken down at the end."""
    changes = {"fencing: lab  ": f"{FENCING}    # lab: ", "cluster: arbitrated": "cluster: arb",
               "within: 15s": "within: 30s"}

    def prepare(lab: Lab) -> None:
        forward(lab, forwarder)
        patch.setenv("FOURNINES_SECRET_FENCING_BMC", lab.bmc.password)

    try:
        with pytest.MonkeyPatch.context() as patch, up_and_applied(
                tmp_path_factory.mktemp("plane"), EXAMPLE, changes, prepare) as made:
            yield made
    finally:
        cut_off(forwarder)


def forward(lab: Lab, forwarder: list[subprocess.Popen[bytes]]) -> None:
    listen = f"TCP-LISTEN:{FORWARDED},bind={BMC},reuseaddr,fork"
    forwarder.append(subprocess.Popen(lab.inside(["socat", listen, f"TCP:{BMC}:443"])))


def cut_off(forwarder: list[subprocess.Popen[bytes]]) -> None:
    while forwarder:
        forwarder[-1].kill()
        forwarder.pop().wait()


def holders(plane: ControlPlane) -> list[str]:
    """The nodes that have the VIP."""
    return plane.owners(ADDRESS, MEMBERS)


def membership(plane: ControlPlane) -> dict[str, object]:
    """As ``status`` shows it."""
    members = plane.run("status", "--json").data["members"]
    (found,) = [each for each in members if each["layer"] == "membership"]  # type: ignore[attr-defined]
    assert isinstance(found, dict)
    return found


def loses_power(plane: ControlPlane) -> tuple[str, str, list[str]]:
    """Power off the VIP holder. Returns it, the new holder, and the addresses that called the BMC."""
    lab, (lost,) = plane.lab, holders(plane)
    before = len(lab.bmc.actions())
    lab.machine(lost).power_off()
    eventually(lambda: holders(plane) not in ([], [lost]), f"another node than {lost} has the VIP")
    (taker,) = [name for name in holders(plane) if name != lost]
    actions = lab.bmc.actions()[before:]
    assert {action.node for action in actions} == {lost}
    return lost, taker, [action.by for action in actions]


def test_every_invariant_holds_and_a_second_apply_changes_nothing(plane: ControlPlane) -> None:
    assert "invariants hold" in plane.wait_healthy().out
    plane.assert_no_plan()
    assert membership(plane) == {"layer": "membership", "healthy": ["node1", "node2", "arbiter"],
                                 "unhealthy": {}, "needs": 2, "margin": 1}


def test_the_vote_requires_tls_with_a_client_certificate(plane: ControlPlane) -> None:
    lab = plane.lab
    assert "client certificate required" in on(lab, ARBITRATOR, "corosync-qnetd-tool", "-s")
    clients = on(lab, ARBITRATOR, "corosync-qnetd-tool", "-l", "-v", "-c", "arb")
    assert clients.count("TLS active:\t\tYes (client certificate verified)") == 2, clients
    assert on(lab, "node1", "stat", "-c", "%a %U", "/etc/fournines/arbitrator.pem") == "600 root"
    for name in MEMBERS:
        assert "two_node (u8) = 1" not in on(lab, name, "corosync-cmapctl")
        assert "Qdevice" in on(lab, name, "corosync-quorumtool", "-s")


def test_the_certificates_are_rotated_and_the_vote_comes_back(plane: ControlPlane) -> None:
    def imported() -> set[str]:
        """The CAs in the nodes' NSS databases."""
        roles = {**dict.fromkeys(MEMBERS, "member"), ARBITRATOR: "arbitrator"}
        return {on(plane.lab, node, "certutil", "-L", "-d", f"sql:{NSS[role]}", "-n", "QNet CA", "-a")
                for node, role in roles.items()}

    holder, corosync = holders(plane), [started(plane, name) for name in MEMBERS]
    fenced = len(plane.lab.bmc.actions())
    for command in (("corosync",), ("node", ARBITRATOR)):
        (former,) = imported()
        done = plane.run("rotate", *command, "--yes")
        assert done.code == 0, done.out + done.err
        (new,) = imported()
        assert new != former
        for name in MEMBERS:
            assert "A,V" in on(plane.lab, name, "corosync-quorumtool", "-s")
        plane.assert_no_plan()
    assert (holders(plane), [started(plane, name) for name in MEMBERS]) == (holder, corosync)
    assert len(plane.lab.bmc.actions()) == fenced


def test_the_holder_of_the_vip_loses_power(plane: ControlPlane) -> None:
    _, taker, by = loses_power(plane)
    assert set(by) == {BMC}   # by way of the forwarder: the first level
    assert "Quorate:          Yes" in on(plane.lab, taker, "corosync-quorumtool", "-s")
    plane.wait_healthy()


def test_the_second_level_fences_where_the_first_cannot_be_reached(
        plane: ControlPlane, forwarder: list[subprocess.Popen[bytes]]) -> None:
    cut_off(forwarder)
    try:
        _, taker, by = loses_power(plane)
        assert set(by) == {OF_NODE[taker]}   # no forwarder: the node called the BMC itself
    finally:
        forward(plane.lab, forwarder)
    on(plane.lab, taker, "crm_resource", "--cleanup")   # monitors of the first level have failed
    plane.wait_healthy()


def test_losing_the_arbitrator_stops_nothing(plane: ControlPlane) -> None:
    """No further node may fail then, so apply restarts no member."""
    lab, (holder,) = plane.lab, holders(plane)
    lab.machine(ARBITRATOR).power_off()
    shown = dict[str, object]()

    def without() -> bool:
        shown.update(membership(plane))
        return shown["healthy"] == list(MEMBERS)

    try:
        eventually(without, "the vote of the arbitrator is missed")
        assert shown["margin"] == 0
        assert holders(plane) == [holder]
        plane.change("cluster: arb", "cluster: arb\noverrides: {corosync.token: 2500ms}")
        refused = plane.run("apply")
        assert refused.code != 0
        assert holders(plane) == [holder]
        assert on(lab, holder, "corosync-cmapctl", "-g", "runtime.config.totem.token").endswith("3000")
        plane.change("\noverrides: {corosync.token: 2500ms}", "")
    finally:
        lab.machine(ARBITRATOR).power_on()
    assert plane.run("apply").code == 0
    plane.wait_healthy()
    assert holders(plane) == [holder]


def test_one_node_starts_alone_with_the_arbitrators_vote(plane: ControlPlane) -> None:
    """With ``wait_for_all`` it would wait for the other node forever."""
    lab = plane.lab
    for name in MEMBERS:
        lab.machine(name).power_off()
    before = len(lab.bmc.actions())
    lab.machine("node2").power_on()
    eventually(lambda: holders(plane) == ["node2"], "node2 alone has the VIP", timeout_s=240.0)
    # The other node had to be fenced first.
    assert {action.node for action in lab.bmc.actions()[before:]} == {"node1"}
    plane.wait_healthy()


def test_a_watchdog_is_refused_where_there_is_none(plane: ControlPlane) -> None:
    (holder,) = holders(plane)
    third = "      - {agent: fence_watchdog, level: 3}\n"
    plane.change("    # lab: ", f"{third}    # lab: ")
    refused = plane.run("apply")
    told = " ".join((refused.out + refused.err).split())
    assert refused.code != 0
    assert "/dev/watchdog is missing" in told
    assert holders(plane) == [holder]
    assert "stonith-watchdog-timeout" not in on(plane.lab, holder, "cibadmin", "--query")
    plane.change(third, "")
    applied = plane.run("apply")
    assert applied.code == 0, applied.out + applied.err
    plane.wait_healthy()


def test_a_member_and_the_arbitrator_are_replaced(plane: ControlPlane) -> None:
    """This example serves nothing that clients could use."""
    corosync = started(plane, "node2")
    for node, old, new in (("node1", "42.81,", "42.81,"), ("arbiter", "42.83,", "42.50,")):
        plane.change(old, new)
        assert plane.run("lab", "reinstall", node).code == 0
        replaced = plane.run("node", "replace", node, "--yes")
        assert replaced.code == 0, replaced.out + replaced.err

    plane.wait_healthy()
    assert started(plane, "node2") == corosync
    plane.assert_no_plan()


def test_an_arbitrator_is_removed_only_while_its_vote_is_not_needed(plane: ControlPlane) -> None:
    lab, written = plane.lab, plane.file.read_text().splitlines()
    (line,) = [each for each in written if f"name: {ARBITRATOR}" in each]
    plane.change(f"{line}\n", "")

    def voted(name: str) -> bool:
        return "A,V" in on(lab, name, "corosync-quorumtool", "-s")

    lab.machine(ARBITRATOR).power_off()
    eventually(lambda: not any(map(voted, MEMBERS)), "its vote is missed")
    removal = ("node", "remove", ARBITRATOR, "--yes")
    for command in (("apply",), removal):
        refused = plane.run(*command)
        assert refused.code != 0   # with one vote of three left the other member would stop everything
        assert "membership.quorum.spare is 0" in " ".join((refused.out + refused.err).split())
    assert "two_node (u8) = 1" not in on(lab, "node1", "corosync-cmapctl")

    lab.machine(ARBITRATOR).power_on()
    eventually(lambda: all(map(voted, MEMBERS)), "its vote is back")
    applied = plane.run(*removal, "--json")
    assert applied.code == 0, applied.out + applied.err
    assert one_at_a_time(applied.events, "membership: restart corosync.service")
    for name in MEMBERS:
        assert "two_node (u8) = 1" in on(lab, name, "corosync-cmapctl")
        assert "2Node Quorate WaitForAll" in on(lab, name, "corosync-quorumtool", "-s")
        assert not voted(name)
        assert on(lab, name, "systemctl", "show", "--property=ActiveState", "corosync-qdevice") \
            == "ActiveState=inactive"
    plane.assert_no_plan()
    plane.wait_healthy()
    assert tuple(machine.name for machine in plane.lab.machines) == MEMBERS
    loses_power(plane)
    plane.wait_healthy()
