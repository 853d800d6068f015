"""However a lab ends, nothing of it stays. These idle labs run beside the shared one, with the same
addresses."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from dataclasses import replace
from ipaddress import IPv4Network
from pathlib import Path

import pytest

from fournines.errors import LabError, Refused
from fournines.lab.lab import Lab
from lab.conftest import TIMEOUT_S, eventually, on, traces
from lab_cluster import small_cluster

pytestmark = pytest.mark.only_on("zed")   # the second lab's platform

UP = """
import sys
sys.path.insert(0, {tests!r})
from lab_cluster import small_cluster
from fournines.lab.lab import Lab
Lab(small_cluster({name!r}), progress=lambda event: print(event.about, event.message, flush=True)).up({how})
"""


@pytest.fixture
def name(lab: Lab) -> str:
    """The name of a second lab. The shared lab has built the image."""
    return f"{lab.name}-other"


def start_up(name: str, how: str = "") -> subprocess.Popen[str]:
    """Run ``up`` in another process, and return once its first machine is on."""
    program = UP.format(tests=str(Path(__file__).parents[2]), name=name, how=how)
    process = subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True)
    assert process.stdout is not None
    for line in process.stdout:
        if "ctl2 power on" in line:
            return process
    pytest.fail("up ended before it powered on its second machine")


def test_down_leaves_nothing_and_touches_no_other_lab(lab: Lab, name: str) -> None:
    other = Lab(small_cluster(name, nodes=2))
    try:
        other.up()
        assert on(other, "ctl1", "cat", "/etc/machine-id") != on(lab, "ctl1", "cat", "/etc/machine-id")
        assert len(traces(name)) > 5
    finally:
        other.down()

    assert traces(name) == set()
    assert on(lab, "ctl1", "hostname") == "ctl1"
    assert not other.status().up
    other.down()   # again: nothing to do


def test_an_interrupted_up_leaves_nothing(name: str) -> None:
    with start_up(name) as process:
        process.send_signal(signal.SIGINT)
        said, _ = process.communicate(timeout=TIMEOUT_S)

    assert "KeyboardInterrupt" in said
    assert traces(name) == set()


def test_down_cleans_up_after_a_killed_up(name: str) -> None:
    with start_up(name) as process:
        process.kill()
        process.communicate(timeout=TIMEOUT_S)
    assert traces(name) != set()

    Lab(small_cluster(name)).down()

    assert traces(name) == set()


def test_a_second_up_completes_a_killed_one(name: str) -> None:
    with start_up(name) as process:
        process.kill()
        process.communicate(timeout=TIMEOUT_S)
    again = Lab(small_cluster(name))
    try:
        again.up()
        assert [on(again, machine.name, "hostname") for machine in again.machines] == ["ctl1", "ctl2", "ctl3"]
    finally:
        again.down()
    assert traces(name) == set()


def test_two_commands_do_not_change_one_lab_at_the_same_time(name: str) -> None:
    with start_up(name) as process:
        try:
            with pytest.raises(Refused, match="another command"):
                Lab(small_cluster(name)).down()
        finally:
            process.communicate(timeout=TIMEOUT_S)
            eventually(lambda: process.poll() == 0, "up has ended")
            Lab(small_cluster(name)).down()


def test_a_lab_made_for_other_networks_is_refused_but_can_be_taken_down(name: str) -> None:
    cluster = small_cluster(name, nodes=1)
    Lab(cluster).up()
    wider = replace(cluster.networks["replication"], cidr=IPv4Network("10.0.0.0/16"))
    changed = Lab(replace(cluster, networks={**cluster.networks, "replication": wider}))
    try:
        with pytest.raises(LabError, match="other networks"):
            changed.up()
    finally:
        changed.down()

    assert traces(name) == set()


def test_a_machine_that_cannot_start_says_why_and_leaves_nothing(name: str, lab: Lab,
                                                                 monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fournines.lab.drivers.nspawn.CAPABILITIES", "CAP_NO_SUCH_THING")

    with pytest.raises(LabError, match=r"ctl1 did not start.*CAP_NO_SUCH_THING"):
        Lab(small_cluster(name)).up()

    assert traces(name) == set()
    assert os.path.exists(lab.fabric.path)
