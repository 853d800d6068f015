"""Drills inject only allowed faults, undo them however they end, and lose nothing."""

from __future__ import annotations

import json
import signal

import pytest

from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.three_controllers import NODES
from selection import ONE_PER_DEBIAN, RELEASES

pytestmark = pytest.mark.on_lab("controllers", area="controllers-faults")

SHORTER = ("--watch", "10s")   # than the default, because no test here is about timing


@pytest.mark.only_on(RELEASES[0])
def test_a_fault_ends_although_its_drill_was_killed(plane: ControlPlane) -> None:
    """A timer on the node undoes it, and leaves nothing behind."""
    def stopped() -> str:
        return "".join(on(plane.lab, node, "sh", "-c", "ps -C mariadbd -o stat= | grep ^T || true")
                       for node in NODES)

    process = plane.start("drill", "run", "hang-database-writer", *SHORTER)
    try:
        eventually(lambda: bool(stopped()), "the fault")
    finally:
        process.kill()
        process.communicate()
    eventually(lambda: not stopped(), "the timer on the node has come")
    plane.wait_healthy()
    timers = [on(plane.lab, node, "systemctl", "list-units", "--all", "--plain", "--no-legend",
                 "fournines-drill*") for node in NODES]
    assert timers == ["", "", ""]


@pytest.mark.parametrize("drill", ["power-off-vip-holder", "cut-management-of-vip-holder",
                                   "cut-replication-of-writer",   # GlusterFS has to self-heal
                                   "kill-brick",                  # only its watchdog restarts it
                                   "hang-database-writer"])
@pytest.mark.only_on(*ONE_PER_DEBIAN)
def test_a_drill_injects_its_fault_undoes_it_and_loses_nothing(plane: ControlPlane, drill: str) -> None:
    """Checks only what a busy host cannot excuse. Timing belongs to benchmarks/failover."""
    said = plane.run("drill", "run", drill, *SHORTER, "--json")
    assert said.out, said.err
    result = said.data
    rows = {row["path"]: row for row in result["rows"]}  # type: ignore[index,union-attr]
    assert len(rows) >= 6
    assert [row["lost"] for row in rows.values() if row["acknowledged"]] == [
        0 for row in rows.values() if row["acknowledged"]]
    verdicts = {item["question"]: item for item in result["verdicts"]}  # type: ignore[index,union-attr]
    # A saturated host delays clients, changes membership and slows boots by minutes. The test waits for a
    # healthy cluster below.
    timeless = [item for question, item in verdicts.items() if question != HEALTHY_AGAIN
                and "recovers within" not in question and "changes its view" not in question]
    assert len(timeless) >= 6
    assert all(machine.has_link(network) for machine in plane.lab.machines for network in machine.networks)
    # Whether a VIP had two owners is unknown while a node is too busy to report.
    assert [item for item in timeless if item["truth"] == "false"] == []
    assert all(item["truth"] == "true" for item in timeless if "two owners" not in item["question"])
    folder = plane.file.parent / str(result["folder"])
    assert json.loads((folder / "verdict.json").read_text())["verdict"] == result["verdict"]
    assert "report: " in said.err
    assert (folder / "report.html").is_file()
    plane.wait_healthy()


@pytest.mark.only_on(RELEASES[0])
def test_a_drill_over_ssh_injects_only_allowed_faults(plane: ControlPlane) -> None:
    """As on real hosts: through the nodes' sshd, with clients on their network."""
    plane.change("cluster: controllers", "cluster: controllers\ndrills: {allow: [processes]}")
    ssh = ("--via", "ssh", "--ssh-config", plane.lab.ssh_config, "--yes")
    refused = plane.run("drill", "run", "power-off-vip-holder", *ssh)
    assert refused.code == 1
    assert "missing or not allowed: power" in refused.err
    said = plane.run("drill", "run", "kill-memcached-in-use", *SHORTER, *ssh, "--json",
                     within=plane.lab.inside())
    assert said.out, said.err
    verdicts = said.data["verdicts"]
    assert isinstance(verdicts, list)
    assert verdicts[0]["truth"] == "true", verdicts[0]   # that the fault took effect
    rows = said.data["rows"]
    assert isinstance(rows, list)
    assert {row["lost"] for row in rows if row["acknowledged"]} == {0}
    plane.wait_healthy()


@pytest.mark.only_on(RELEASES[0])
def test_an_interrupted_drill_heals(plane: ControlPlane) -> None:
    process = plane.start("drill", "run", "power-off-vip-holder")
    machines = plane.lab.machines
    try:
        eventually(lambda: any(machine.power == "off" for machine in machines), "the fault")
    finally:
        process.send_signal(signal.SIGINT)
        _, err = process.communicate(timeout=300)
    assert process.returncode == 130, err
    assert all(machine.power == "on" for machine in machines)
    plane.wait_healthy()


@pytest.mark.only_on(RELEASES[0])
def test_an_interrupted_suite_stops_gracefully_with_one_summary(plane: ControlPlane) -> None:
    """The second drill is interrupted and undone. The summary has the first."""
    suite = plane.file.parent / "two.yaml"
    suite.write_text("drills: [kill-memcached-in-use, cut-management-of-vip-holder]\n")
    process = plane.start("drill", "suite", suite, *SHORTER, "--json")
    machines = plane.lab.machines
    try:
        eventually(lambda: not all(machine.has_link("management") for machine in machines), "the 2nd fault",
                   timeout_s=300.0)
    finally:
        process.send_signal(signal.SIGINT)
        out, err = process.communicate(timeout=300)
        print(err)   # shown if this test fails
    assert process.returncode == 130, err
    assert all(machine.has_link("management") for machine in machines)
    assert "watching the clients for 10 s" in err
    told = json.loads(out)
    assert (told["asked"], told["done"], told["interrupted"]) == (2, 1, True)
    (first,) = told["attempts"]
    folder = plane.file.parent / told["folder"]
    assert (first["drill"], first["lost"]) == ("kill-memcached-in-use", 0)
    assert (folder / first["page"]).is_file()
    assert first["page"] in (folder / "report.html").read_text()
    assert "all 2 drills of suite two are run" in (folder / "junit.xml").read_text()
    plane.wait_healthy()
