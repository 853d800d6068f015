"""Debian's fence agents against each behaviour of the lab's BMC."""

from __future__ import annotations

import subprocess

import pytest

from fournines.lab.bmc.behaviour import NORMAL, Behaviour
from fournines.lab.drivers.driver import Power
from lab_driver.bmc.bench import FAILED, OFF, ON, Bench
from lab_driver.bmc.bench import bench as bench


def test_a_reboot_powers_only_its_node_off_and_on(bench: Bench) -> None:
    assert bench.fence("reboot", "node2") == 0

    assert [(each.node, each.asked) for each in bench.bmc.actions()] == [("node2", "ForceOff"),
                                                                         ("node2", "On")]
    assert bench.power() == [Power.ON, Power.STARTING]


def test_a_wrong_password_changes_nothing(bench: Bench) -> None:
    assert bench.fence("off", password="guess") == FAILED
    assert bench.bmc.actions() == ()


def test_a_slow_bmc_acts_late_and_the_agent_waits(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(delay_s=2)})

    assert bench.fence("off") == 0

    assert bench.power() == [Power.OFF, Power.ON]
    assert bench.bmc.actions()[0].took_s >= 2


def test_a_read_only_bmc_reports_the_power_and_keeps_it_on(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(read_only=True)})

    assert bench.fence("status") == ON
    assert bench.fence("off", power_timeout=5) == FAILED

    assert bench.power() == [Power.ON, Power.ON]
    assert {each.outcome for each in bench.bmc.actions()} == {"refused: read-only"}


def test_a_miswired_bmc_powers_another_machine_and_reports_success(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(attached_to="node2")})

    assert bench.fence("off") == 0

    assert bench.power() == [Power.ON, Power.OFF]
    assert bench.fence("status") == OFF


def test_a_silent_bmc_does_not_answer_and_never_acts_later(bench: Bench) -> None:
    bench.bmc.behave({"node1": Behaviour(silent=True)})
    assert bench.fence("status", "node2") == ON

    with pytest.raises(subprocess.TimeoutExpired):
        bench.fence("off", timeout_s=3)

    bench.bmc.behave({"node1": NORMAL})
    assert bench.fence("status") == ON
    assert bench.bmc.actions() == ()
