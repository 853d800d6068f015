"""A controller stays off for longer than unused reply and fanout queues live."""

from __future__ import annotations

import time

import pytest

from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-outage")


def test_a_controller_that_was_off_for_35_minutes_returns_without_help(plane: ControlPlane) -> None:
    machine = plane.lab.machine("ctl3")
    machine.power_off()
    time.sleep(35 * 60)
    machine.power_on()
    machine.wait_up()
    plane.wait_healthy()
