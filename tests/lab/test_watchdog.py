"""sbd with two members and an arbitrator. With the BMC unreachable, an isolated node resets itself and the
other takes over once that must have happened. A node whose sbd hangs is reset too.

The watchdog gives the members their own kernels. The arbitrator is a container.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from fournines.drills.checkers.majorities import QUESTIONS
from fournines.errors import CommandFailed
from fournines.lab.bmc.behaviour import NORMAL, Behaviour
from fournines.lab.lab import Lab
from fournines.on_node.drills.node_sampler import COROSYNC
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane, up_and_applied

EXAMPLE = Path(__file__).resolve().parents[2] / "examples" / "two-node-arbitrator.yaml"
MEMBERS, NETWORKS = ("node1", "node2"), ("management", "replication")
ADDRESS, BMC = "192.168.42.101", "192.168.42.254"
NODES = ", ".join(f"{name}: {{systems_uri: /redfish/v1/Systems/{name}}}" for name in MEMBERS)
FENCING = (f"fencing:\n      - {{agent: fence_redfish, acts_within: 1s, secrets: {{password: bmc}}, "
           f"nodes: {{{NODES}}}, "
           f"parameters: {{ip: {BMC}, username: fournines, ssl_secure: true}}}}\n"
           "      - {agent: fence_watchdog, level: 2}\n")


@pytest.fixture(scope="module")
def plane(can_host: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    """The example with these levels, up and applied; taken down at the end."""
    changes = {"fencing: lab  ": f"{FENCING}    # lab: ", "cluster: arbitrated": "cluster: dog"}

    def prepare(lab: Lab) -> None:
        patch.setenv("FOURNINES_SECRET_FENCING_BMC", lab.bmc.password)
        # Pacemaker's default. With the lab's limit of one action, the VIP would wait for three attempts to
        # start the device of a silent BMC.
        for name in MEMBERS:
            on(lab, name, "rm", "/etc/systemd/system/pacemaker.service.d/lab.conf")

    with pytest.MonkeyPatch.context() as patch, up_and_applied(
            tmp_path_factory.mktemp("plane"), EXAMPLE, changes, prepare) as made:
        yield made


def holders(plane: ControlPlane) -> list[str]:
    """The nodes that have the VIP."""
    return plane.owners(ADDRESS, MEMBERS)


def booted(plane: ControlPlane, node: str) -> str:
    """The kernel's boot ID, or empty while the node is down."""
    with suppress(CommandFailed):
        return on(plane.lab, node, "cat", "/proc/sys/kernel/random/boot_id")
    return ""


def test_an_isolated_node_resets_itself_when_the_bmc_is_unreachable(plane: ControlPlane) -> None:
    """The other node takes the VIP only after that."""
    plane.wait_healthy()
    lab, (lost,) = plane.lab, holders(plane)
    (taker,) = (name for name in MEMBERS if name != lost)
    before = booted(plane, lost)
    lab.bmc.stop()
    try:
        for network in NETWORKS:
            lab.machine(lost).cut(network)
        eventually(lambda: plane.owners(ADDRESS, [taker]) == [taker], f"{taker} has the VIP of {lost}")
    finally:
        for network in NETWORKS:
            lab.machine(lost).heal(network)
        lab.bmc.start()
    on(lab, taker, "crm_resource", "--cleanup")   # monitors of the switch have failed
    plane.wait_healthy()
    assert holders(plane) == [taker]
    assert booted(plane, lost) != before
    said = on(lab, taker, "journalctl", "--output=short-unix", "--quiet")
    assert f"Self-fencing (reboot) by {lost}" in said
    taken_at = [float(line.split()[0]) for line in said.splitlines() if "Adding inet address" in line][-1]
    # Both nodes have the lab host's time.
    assert float(on(lab, lost, "sed", "-n", "s/^btime //p", "/proc/stat")) < taken_at


def test_the_watchdog_level_completes_after_a_silent_bmc(plane: ControlPlane) -> None:
    """Unlike a BMC that refuses the connection, it uses up the whole timeout of its level."""
    plane.wait_healthy()
    lab, (lost,) = plane.lab, holders(plane)
    (taker,) = (name for name in MEMBERS if name != lost)
    before, began = lab.bmc.actions(), time.time()
    lab.bmc.behave({lost: Behaviour(silent=True)})
    try:
        for network in NETWORKS:
            lab.machine(lost).cut(network)
        eventually(lambda: plane.owners(ADDRESS, [taker]) == [taker], f"{taker} has the VIP of {lost}", 300)
        assert lab.bmc.actions() == before
        said = on(lab, taker, "journalctl", "--quiet", "--unit=pacemaker", f"--since=@{began:.0f}")
        assert f"Self-fencing (reboot) by {lost}" in said
        assert "did not complete within a total timeout" not in said
    finally:
        for network in NETWORKS:
            lab.machine(lost).heal(network)
        lab.bmc.behave({lost: NORMAL})
    on(lab, taker, "crm_resource", "--cleanup")
    plane.wait_healthy()


@pytest.mark.parametrize("drill", ["hang-sbd-on-vip-holder", "kill-sbd-on-vip-holder"])
def test_a_node_that_stops_feeding_its_watchdog_is_reset(plane: ControlPlane, drill: str) -> None:
    (hit,) = holders(plane)
    before = booted(plane, hit)
    said = plane.run("drill", "run", drill, "--json")
    assert said.out, said.err
    truths = {item["question"]: item["truth"] for item in said.data["verdicts"]}  # type: ignore[attr-defined]
    assert next(iter(truths.values())) == "true", said.out   # that the fault took effect
    assert truths[QUESTIONS[COROSYNC]] == "true", said.out
    assert truths[f"never two owners of {ADDRESS}"] != "false", said.out
    plane.wait_healthy()
    assert booted(plane, hit) != before


def test_the_token_is_raised_and_lowered_without_stopping_pacemaker(plane: ControlPlane) -> None:
    """sbd's timeout goes from 8 to 25 s, which is beyond the 16 s that Pacemaker waited for it."""
    plane.wait_healthy()
    before = [booted(plane, name) for name in MEMBERS]
    longer = "overrides: {corosync.token: 10s}\nlayers:"
    for old, new, wait in (("layers:", longer, "50s"), (longer, "layers:", "16s")):
        plane.change(old, new)
        applied = plane.run("apply")
        assert applied.code == 0, applied.out + applied.err
        assert on(plane.lab, MEMBERS[0], "crm_attribute", "--name", "stonith-watchdog-timeout", "--query",
                  "--quiet") == wait
    assert [booted(plane, name) for name in MEMBERS] == before
    for name in MEMBERS:
        assert "too short" not in on(plane.lab, name, "journalctl", "--quiet", "--unit=pacemaker")
