"""What Pacemaker did after a fault, from its journal."""

from __future__ import annotations

import json
import re

import pytest

from fournines.blueprint.requests import Failed
from fournines.drills.model.stored import dump, parse
from fournines.drills.observe.pacemaker_log import (
    ACTIONS,
    STEPS,
    Entry,
    TakeoverStep,
    actions,
    breakdown,
    entries,
    question,
)
from fournines.drills.observe.sampling import Offset

# As Pacemaker 2.1.5 and Corosync 3.1.7 wrote them, at these seconds after the loss of node1.
LINES = (
    (3.1, "  [TOTEM ] A processor failed, forming new configuration"),
    (6.7, " notice: Node node1 state is now lost"),
    (6.8, " notice: Node node1 state is now lost"),
    (11.9, " notice: Peer node1 was terminated (reboot) by node2 on behalf of pacemaker-controld.715: OK"),
    (14.0, " notice: Initiating promote operation p_drbd_mysql_promote_0 locally on node2"),
    (20.5, " notice: Result of promote operation for p_drbd_mysql on node2: ok"),
    (20.6, " notice: Initiating start operation p_ip_mysql_start_0 locally on node2"),
    (22.0, " notice: Result of start operation for p_ip_mysql on node2: ok"),
    (22.1, " notice: Initiating start operation p_fs_mysql_start_0 locally on node2"),
    (24.0, " notice: Result of start operation for p_fs_mysql on node2: ok"),
    (24.1, " notice: Initiating start operation p_mysql_start_0 locally on node2"),
    (31.0, " notice: Result of start operation for p_mysql on node2: ok"),
    (40.0, " notice: Initiating start operation p_drbd_mysql:1_start_0 on node1"),
    (44.0, " notice: Result of start operation for p_drbd_mysql on node1: ok"),
    (50.0, " notice: Result of monitor operation for p_mysql on node2: ok"))


def test_steps_are_timed_from_the_fault() -> None:
    told = [Entry(1000.0 + at_s, text) for at_s, text in LINES]
    found = breakdown({"node2": told, "node1": []}, 1000.0, 1100.0)
    assert [(step.what, step.node) for step in found] == [
        ("detection", "node1"), ("fencing", "node1"), ("promote mysql", "node2"), ("address mysql", "node2"),
        ("mount mysql", "node2"), ("start p_mysql", "node2")]
    assert [round(step.began_s, 1) for step in found] == [0.0, 6.7, 14.0, 20.6, 22.1, 24.1]
    assert [round(step.ended_s, 1) for step in found] == [6.7, 11.9, 20.5, 22.0, 24.0, 31.0]


def test_pacemaker_3_reports_success_in_capitals() -> None:
    old, new = ([Entry(at_s, text.replace(": ok", word)) for at_s, text in LINES]
                for word in (": ok", ": OK"))
    assert breakdown({"node2": new}, 0.0, 100.0) == breakdown({"node2": old}, 0.0, 100.0)
    assert actions(new) == actions(old) != ()


def test_a_remote_node_is_lost_only_when_its_connection_is() -> None:
    told = [Entry(17.0, " error: Lost connection to Pacemaker Remote node cmp2"),
            Entry(18.0, " notice: Peer cmp2 was terminated (reboot) by ctl3 on behalf of ctl1: OK"),
            Entry(90.0, " notice: Node cmp1 state is now lost")]
    assert all(re.search(STEPS, entry.text) for entry in told)
    assert breakdown({"ctl1": told}, 0.0, 100.0, {"cmp1", "cmp2"}) == (
        TakeoverStep("detection", "cmp2", 0.0, 17.0), TakeoverStep("fencing", "cmp2", 17.0, 18.0))


def test_entries_outside_the_run_are_ignored() -> None:
    told = [Entry(1000.0 + at_s, text) for at_s, text in LINES]
    assert [step.what for step in breakdown({"node2": told}, 1013.0, 1021.0)] == ["promote mysql"]
    assert breakdown({}, 0.0, 1.0) == ()


def test_journal_times_are_converted() -> None:
    line = json.dumps({"__MONOTONIC_TIMESTAMP": "5000000", "MESSAGE": "Node node1 state is now lost"})
    (entry,) = entries({"rc": 0, "stdout": line + "\n", "stderr": ""}, Offset(99.0, 101.0))
    assert entry.at_s == pytest.approx(105.0)
    assert entries(Failed("no journal"), Offset(0.0, 0.0)) == ()
    assert "--since=-120s" in question(120.0).argv


def test_only_steps_are_read_and_truncation_is_tolerated() -> None:
    (pattern,) = (word.removeprefix("--grep=") for word in question(120.0).argv if "--grep=" in word)
    assert [at_s for at_s, text in LINES if not re.search(pattern, text)] == [3.1, 50.0]
    whole = json.dumps({"__MONOTONIC_TIMESTAMP": "5000000", "MESSAGE": "Node node1 state is now lost"})
    (entry,) = entries({"rc": 0, "stdout": f"{whole[40:]}\n{whole}\n", "stderr": ""}, Offset(99.0, 101.0))
    assert entry.text == "Node node1 state is now lost"


def test_a_step_survives_serialization() -> None:
    step = TakeoverStep("mount mysql", "node2", 22.1, 24.0)
    assert parse(TakeoverStep, dump(step)) == step


def test_actions_are_local_and_failed_ones_never_end() -> None:
    lines = (" notice: Requesting local execution of promote operation for p_drbd_mysql on node2",
             " notice: Result of promote operation for p_drbd_mysql on node2: ok",
             " notice: Initiating start operation p_mysql_start_0 locally on node2",
             " notice: Requesting local execution of start operation for p_mysql on node2",
             " notice: Result of start operation for p_mysql on node2: error (exited)",
             " notice: Result of monitor operation for p_mysql on node2: ok")
    found = actions(Entry(float(number), text) for number, text in enumerate(lines))
    assert [(str(each), each.done) for each in found] == [
        ("promote of p_drbd_mysql", False), ("promote of p_drbd_mysql", True), ("start of p_mysql", False)]
    assert f"--grep={ACTIONS}" in question(1.0, ACTIONS).argv
