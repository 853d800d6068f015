"""ocf:openstack:instance-recovery, with shell scripts in place of the two that it runs."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from fournines.layers.pacemaker_remote import artifacts
from fournines.on_node.ocf.agents import instance_recovery
from fournines.on_node.ocf.agents.instance_recovery import AGENT


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    for name, line in (("BANS", "cat fenced"), ("RECORDS", 'echo "$*" >>sent; test ! -e refuse')):
        (tmp_path / name).write_text(f"#!/bin/sh\ncd {tmp_path}; {line}\n")
        (tmp_path / name).chmod(0o755)
        monkeypatch.setattr(instance_recovery, name, str(tmp_path / name))
    monkeypatch.setenv("HA_RSCTMP", str(tmp_path / "run"))
    monkeypatch.setenv("OCF_RESKEY_CRM_meta_interval", "3000")
    (tmp_path / "sent").touch()
    (tmp_path / "fenced").write_text("cmp1=17\n")
    return tmp_path


def act(*actions: str) -> list[int]:
    return [AGENT.main(["instance-recovery", each]) for each in actions]


def sent(folder: Path) -> list[str]:
    return (folder / "sent").read_text().splitlines()


def test_it_runs_the_scripts_that_the_layer_installs() -> None:
    assert (instance_recovery.BANS, instance_recovery.RECORDS) == (artifacts.BANS, artifacts.RECORDS)


def test_it_reports_only_while_it_is_started(folder: Path) -> None:
    assert act("monitor", "start", "stop", "stop", "monitor") == [7, 0, 0, 0, 7]
    assert sent(folder) == []


def test_it_repeats_a_report_until_that_succeeds(folder: Path) -> None:
    (folder / "refuse").touch()
    assert act("start", "monitor", "monitor") == [0, 0, 0]
    (folder / "refuse").unlink()
    act("monitor", "monitor")
    assert sent(folder) == ["report cmp1=17"] * 3


def test_it_reports_another_fencing_and_checks_again_later(folder: Path) -> None:
    act("start", "monitor")
    (folder / "fenced").write_text("cmp1=17 cmp2=18\n")
    act("monitor", "monitor")
    os.utime(next((folder / "run").iterdir()), (0, 0))
    act("monitor", "monitor")
    assert sent(folder) == ["report cmp1=17", *["report cmp1=17 cmp2=18"] * 2]
