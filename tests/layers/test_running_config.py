"""A Pacemaker resource that runs with outdated files is detected and restarted."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run, RunInUnit
from fournines.blueprint.resources import LOAD_SERVICES, RESOURCES, Placed, Placements
from fournines.blueprint.running_config import Configuration, RunningConfig, changed, parse_configuration
from fournines.blueprint.snapshot import Gone, Snapshot, Unreadable
from fournines.blueprint.steps import restart_of
from fournines.engine.steps.decide import DecisionKind, decide

STARTED_S = 1_700_000_000.25
TOLD = "ExecMainStartTimestamp=Tue 2023-11-14 22:13:20.250000 UTC"   # the format of systemd 252
NODES = ("ctl1", "ctl2", "ctl3")


@pytest.fixture
def says(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A fake systemctl that prints the file named after the unit in this directory."""
    said, programs = tmp_path / "said", tmp_path / "programs"
    for made in (said, programs):
        made.mkdir()
    program = programs / "systemctl"
    program.write_text(f'#!/bin/sh\nfor unit; do :; done\nexec cat "{said}/$unit"\n')
    program.chmod(0o755)
    monkeypatch.setenv("PATH", str(programs), prepend=":")
    return said


def test_written_and_pending_changes_are_reported_where_the_service_runs(says: Path, tmp_path: Path) -> None:
    """One plan then has both the file and the restart."""
    same, newer, other, missing = (tmp_path / name for name in ("same", "newer", "other", "missing"))
    files = tuple(NodeFile(str(path), b"wanted") for path in (same, newer, other, missing))
    for path, content, at_s in ((same, "wanted", -100), (newer, "wanted", 0.1), (other, "before", -0.1)):
        path.write_text(content)
        os.utime(path, (STARTED_S + at_s, STARTED_S + at_s))

    def told(*units: str) -> Configuration:
        asked = changed(units, files)
        ended = subprocess.run(asked.argv, input=asked.stdin, capture_output=True, text=True, timeout=20,
                               check=False)
        return parse_configuration({"rc": ended.returncode, "stdout": ended.stdout})

    (says / "away").write_text(f"{TOLD}\nMainPID=0\n")
    (says / "here").write_text(f"MainPID=120\n{TOLD}\n")
    (says / "later").write_text("MainPID=120\nExecMainStartTimestamp=Tue 2023-11-14 23:00:00.000000 UTC\n")
    assert told("away") == Configuration(())
    assert told("away", "here") == Configuration((str(newer),), (str(other), str(missing)))
    assert told("later") == Configuration((), (str(other), str(missing)))
    for path in (other, missing):
        path.write_text("wanted")
        os.utime(path, (STARTED_S, STARTED_S))
    assert told("later") == Configuration(())
    (says / "here").write_text("ExecMainStartTimestamp=\nMainPID=120\n")
    for unit in ("here", "unknown"):
        with pytest.raises(Unreadable):
            told(unit)


def test_pacemaker_restarts_the_resource_after_its_files_are_written() -> None:
    glance = RunningConfig("api", "glance", "p_glance-api", ("glance-api.service",), NODES)
    step = glance.restart("its clients wait", (LOAD_SERVICES,))
    assert step.name == "api: restart p_glance-api" == restart_of("api", "p_glance-api")
    assert step.needs == (LOAD_SERVICES,)
    (command,) = step.do["ctl1"]
    assert isinstance(command, RunInUnit)   # survives a lost SSH session
    assert command.argv[-6:-2] == ("crm_resource", "--restart", "--resource", "p_glance-api")
    assert step.alone

    def seen(told: Configuration) -> Snapshot:
        values = {"ctl1": Configuration(()), "ctl2": told, "ctl3": Configuration(())}
        return Snapshot({node: {glance.probe: value} for node, value in values.items()}, {})

    current, broken = step.unless, glance.invariant().holds
    assert current is not None
    file = ("/etc/glance/glance-api.conf",)
    for told, to_do, holds in ((Configuration(()), False, True), (Configuration(file), True, False),
                               (Configuration((), file), True, True)):
        assert current.evaluate(seen(told), "ctl1").truth is not to_do
        assert broken.evaluate(seen(told), "ctl1").truth is holds
    away = Snapshot(seen(Configuration(())).values, {"ctl2": Gone("off")})
    assert current.evaluate(away, "ctl1").truth is None


def test_systemd_restarts_in_place_if_a_pacemaker_stop_would_remove_state() -> None:
    routers = RunningConfig("network", "l3", "p_l3", ("l3.service",), NODES)
    step = routers.restart_in_place("routers go on", (LOAD_SERVICES,))
    assert step.do["ctl2"] == (Run(("systemctl", "try-restart", "l3.service"), timeout_s=120.0),)
    told = {"ctl1": Configuration(()), "ctl2": Configuration(("/etc/l3.ini",)), "ctl3": Configuration(())}
    seen = Snapshot({node: {routers.probe: value} for node, value in told.items()}, {})
    assert [each.node for each in decide(step, seen) if each.verdict is DecisionKind.ACT] == ["ctl2"]


@pytest.mark.parametrize(("runs_on", "done"), [("ctl2", True), ("", False)])
def test_a_restart_is_done_once_the_resource_runs_again(runs_on: str, done: bool) -> None:
    """A stopped resource also has no outdated files, so that alone is not enough."""
    glance = RunningConfig("api", "glance", "p_glance-api", ("glance-api.service",), NODES)
    gate = glance.restart("its clients wait", ()).until
    assert gate is not None
    placed = (Placed("p_glance-api", runs_on, "Started"),) if runs_on else ()
    view = Placements(quorate=True, dc="ctl1", online=NODES, offline=(), placed=placed)
    seen = Snapshot({node: {glance.probe: Configuration(()), RESOURCES: view} for node in NODES}, {})
    assert gate.holds.evaluate(seen, "ctl1").truth is done


def test_the_probe_contains_no_secret() -> None:
    asked = changed(("here",), (NodeFile("/etc/a", b"a password", secret=True),))
    assert "a password" not in f"{asked.argv} {asked.stdin}"


def test_the_probe_output_is_parsed() -> None:
    told = "/etc/a\n/etc/a\n/etc/b: FAILED\n/etc/c: FAILED open or read\n"
    assert parse_configuration({"rc": 0, "stdout": told}) == Configuration(("/etc/a",), ("/etc/b", "/etc/c"))
    assert not parse_configuration({"rc": 0, "stdout": "", "stderr": ""}).older
    with pytest.raises(Unreadable):
        parse_configuration({"rc": 127, "stdout": ""})
