"""Power through a stock fence agent. fence_dummy keeps the power state in a file."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from drills.servers import until
from fournines.drills.faults.bmc import BmcMachine, Switch, find_agent
from fournines.errors import DrillError

needs_agents = pytest.mark.skipif(find_agent("fence_dummy") is None, reason="needs fence-agents")


def switched_on(file: Path) -> Switch:
    file.write_text("on")
    return Switch("fence_dummy", {"status_file": str(file)})


@needs_agents
def test_all_feeds_go_off_and_on(tmp_path: Path) -> None:
    feeds = [tmp_path / "a", tmp_path / "b"]
    machine = BmcMachine("ctl1", [switched_on(feed) for feed in feeds])
    machine.power_off()
    assert (machine.power, [feed.read_text() for feed in feeds]) == ("off", ["off", "off"])
    machine.power_on()
    assert (machine.power, [feed.read_text() for feed in feeds]) == ("on", ["on", "on"])


@needs_agents
def test_the_power_returns_if_the_drill_is_killed(tmp_path: Path) -> None:
    switch = switched_on(tmp_path / "power")
    script = ("from fournines.drills.faults.bmc import *; "
              f"machine = BmcMachine('ctl1', [Switch('fence_dummy', {dict(switch.parameters)})]); "
              "machine.power_off(); print(machine.power, flush=True); input()")
    with subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as drill:
        assert drill.stdout is not None
        assert drill.stdout.readline() == b"off\n"
        drill.kill()
    until(lambda: (tmp_path / "power").read_text() == "on", "the power is on again")


def test_a_missing_agent_is_named() -> None:
    with pytest.raises(DrillError, match="cannot read the power of ctl1: fence_none is not installed"):
        _ = BmcMachine("ctl1", [Switch("fence_none", {})]).power
