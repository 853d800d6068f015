"""The controls of a virtual machine. Each fault is shorter than the cluster takes to react."""

from __future__ import annotations

import os

from fournines.lab.drivers.driver import Power
from lab.conftest import eventually, on, pings
from lab.controlplane import ControlPlane

MANAGEMENT, TUNNEL = "192.168.62.22", "10.0.63.22"   # of vm2


def test_nodes_get_the_machine_that_their_settings_need(plane: ControlPlane) -> None:
    lab = plane.lab
    assert list(lab.drivers.values()) == ["nspawn"] * 3 + ["qemu"] * 2
    assert on(lab, "vm1", "uname", "--kernel-release") != os.uname().release
    assert "vlan protocol 802.1Q id 10" in on(lab, "vm1", "ip", "-details", "link", "show", "bond0.10")
    assert len(set(on(lab, "vm1", "lsblk", "--scsi", "-no", "SERIAL").split())) == 2


def test_a_frozen_machine_is_silent(plane: ControlPlane) -> None:
    lab, machine = plane.lab, plane.lab.machine("vm2")
    machine.freeze()
    try:
        assert (machine.power, pings(lab, "ctl1", MANAGEMENT)) == (Power.FROZEN, False)
    finally:
        machine.thaw()
    eventually(lambda: pings(lab, "ctl1", MANAGEMENT), "it answers again")


def test_one_vlan_is_cut_and_the_other_works(plane: ControlPlane) -> None:
    lab, machine = plane.lab, plane.lab.machine("vm2")
    machine.cut("tunnel")
    try:
        assert not pings(lab, "vm1", TUNNEL)
        eventually(lambda: pings(lab, "vm1", MANAGEMENT), "management still works")
    finally:
        machine.heal("tunnel")
    eventually(lambda: pings(lab, "vm1", TUNNEL), "it answers again")
