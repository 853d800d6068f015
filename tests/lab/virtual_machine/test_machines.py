"""The controls of a virtual machine, and what its OSD survives."""

from __future__ import annotations

import os

import pytest

from fournines.lab.drivers.driver import Power
from lab.ceph import osd_starts
from lab.conftest import eventually, on, pings, reset_through_bmc
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("virtual-machine")

MANAGEMENT, REPLICATION = "192.168.62.21", "10.0.63.21"
ACTIVE_LINK = ("cat", "/sys/class/net/bond0/bonding/active_slave")
SYSTEM_DISK = ("findmnt", "-no", "SOURCE", "/")


def test_nodes_get_the_machine_that_their_settings_need(plane: ControlPlane) -> None:
    lab = plane.lab
    assert list(lab.drivers.values()) == ["nspawn"] * 3 + ["qemu"]
    assert on(lab, "vm1", "uname", "--kernel-release") != os.uname().release
    assert "vlan protocol 802.1Q id 10" in on(lab, "vm1", "ip", "-details", "link", "show", "bond0.10")
    assert len(set(on(lab, "vm1", "lsblk", "--scsi", "-no", "SERIAL").split())) == 3
    assert on(lab, "vm1", "ls", "/dev/kvm")


def test_ceph_notices_nothing_when_the_active_link_of_the_bond_is_cut(plane: ControlPlane) -> None:
    lab, before = plane.lab, osd_starts(plane)
    active = on(lab, "vm1", *ACTIVE_LINK)
    assert plane.run("lab", "link", "vm1", active, "cut").code == 0
    try:
        eventually(lambda: on(lab, "vm1", *ACTIVE_LINK) != active, "the bond fails over")
        on(lab, "ctl1", "rados", "-p", "volumes", "bench", "25", "write", "-b", "64K", "-t", "1")
    finally:
        lab.machine("vm1").heal(active)
    assert osd_starts(plane) == before


def test_a_frozen_machine_is_silent(plane: ControlPlane) -> None:
    lab, machine = plane.lab, plane.lab.machine("vm1")
    machine.freeze()
    try:
        assert (machine.power, pings(lab, "ctl1", MANAGEMENT)) == (Power.FROZEN, False)
    finally:
        machine.thaw()
    eventually(lambda: pings(lab, "ctl1", MANAGEMENT), "it answers again")


def test_one_vlan_is_cut_and_the_other_works(plane: ControlPlane) -> None:
    lab, machine = plane.lab, plane.lab.machine("vm1")
    machine.cut("replication")
    try:
        assert not pings(lab, "ctl1", REPLICATION)
        eventually(lambda: pings(lab, "ctl1", MANAGEMENT), "management still works")
    finally:
        machine.heal("replication")
    eventually(lambda: pings(lab, "ctl1", REPLICATION), "it answers again")


def test_its_osd_returns_from_a_power_loss_with_swapped_disks(plane: ControlPlane) -> None:
    lab, machine = plane.lab, plane.lab.machine("vm1")
    system = on(lab, "vm1", *SYSTEM_DISK)

    reset_through_bmc(lab, "vm1", "ForceOff")
    assert machine.power is Power.OFF
    assert plane.run("lab", "disk", "vm1", "/dev/sdb", "swap", "--with", "/dev/sda").code == 0
    reset_through_bmc(lab, "vm1", "On")
    machine.wait_up(600.0)
    plane.wait_healthy()

    assert (on(lab, "vm1", *SYSTEM_DISK) != system, len(osd_starts(plane))) == (True, 3)
    plane.assert_no_plan()
    log = on(lab, "vm1", "journalctl", "-o", "cat", "_TRANSPORT=kernel", "_TRANSPORT=audit")
    assert ('apparmor="STATUS"' in log, 'apparmor="DENIED"' in log) == (True, False), log
