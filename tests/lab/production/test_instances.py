"""An instance on KVM, the kernel datapath and OSDs on disks, and the faults of the machines below it."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from fournines.lab.drivers.driver import Power
from fournines.operations.context import open_cluster
from lab.ceph import ceph, osd_starts
from lab.cloud import BOOT_ID, create_instance, host_of, in_guest, openstack, ssh_words
from lab.conftest import TIMEOUT_S, eventually, on, reset_through_bmc
from lab.controlplane import ControlPlane
from lab.exposure import undocumented

# The instance, its VLAN and the swapped disks stay. Verify takes minutes here, so it follows only the faults.
pytestmark = [pytest.mark.on_lab("production"), pytest.mark.destroys_lab]

MACHINES = ("vm1", "vm2")
BOOT_S = 1800.0   # emulated
# The console log of the last boot stays until libvirt starts the instance.
READY_IN_THIS_BOOT = ("test -e /run/libvirt/qemu/instance-*.pid && "
                      "grep 'guest: ready' /var/lib/nova/instances/*/console.log || true")
ON_VLAN = "10.100.0.10"
# A host on VLAN 100. Its packets leave the machine with that tag, through eno3.
FROM_VLAN = f"""set -e
trap 'ovs-vsctl del-port neighbour; ip netns delete neighbour' EXIT
ip netns add neighbour
ovs-vsctl add-port br-physnet2 neighbour tag=100 -- set Interface neighbour type=internal
ip link set neighbour netns neighbour up
ip -n neighbour address add 10.100.0.2/24 dev neighbour
ip netns exec neighbour socat -u -T60 TCP:{ON_VLAN}:22,retry=10,readbytes=8 -
"""


@pytest.fixture(scope="module")
def address(plane: ControlPlane) -> str:
    return create_instance(plane)


def wait_for_status(plane: ControlPlane, status: str) -> None:
    eventually(lambda: openstack(plane, "server", "show", "test", "-fvalue", "-cstatus").strip() == status,
               f"the instance is {status}", BOOT_S)


@contextmanager
def instance_paused(plane: ControlPlane) -> Iterator[None]:
    """Even idle, the instance takes a third of its emulated machine's CPU, and probes there time out."""
    openstack(plane, "server", "pause", "test")
    wait_for_status(plane, "PAUSED")
    try:
        yield
    finally:
        openstack(plane, "server", "unpause", "test")
        wait_for_status(plane, "ACTIVE")


def other_than(node: str) -> str:
    return next(name for name in MACHINES if name != node)


def wait_for_the_guest_to_boot(plane: ControlPlane, node: str) -> None:
    """Poll seldom and cheaply. The probes of verify would slow the boot of the emulated machine."""
    def booted() -> bool:
        time.sleep(20)
        return bool(on(plane.lab, node, "sh", "-c", READY_IN_THIS_BOOT))

    eventually(booted, f"the guest on {node} has booted", BOOT_S)


def assert_reached_on_the_vlan(plane: ControlPlane, address: str) -> None:
    in_guest(plane, address, f"sudo ip link set eth1 up && sudo ip address replace {ON_VLAN}/24 dev eth1")
    assert on(plane.lab, other_than(host_of(plane)), "sh", "-c", FROM_VLAN) == "SSH-2.0-"


def test_it_runs_under_kvm_with_its_disk_on_osds_of_ceph_volume(plane: ControlPlane, address: str) -> None:
    assert "Hypervisor detected: KVM" in in_guest(plane, address, "sudo dmesg")
    assert "system@ovs-system" in on(plane.lab, host_of(plane), "ovs-appctl", "dpctl/show")
    server = openstack(plane, "server", "show", "test", "-fvalue", "-cid").strip()
    holders = ceph(plane, f"osd map vms rbd_id.{server}_disk")["acting"]
    assert f"{server}_disk" in on(plane.lab, "ctl1", "rbd", "list", "vms").split()
    for node in MACHINES:
        (osd,) = re.findall(r"ceph\.osd_id=(\d+)", on(plane.lab, node, "lvs", "--options=lv_tags"))
        assert int(osd) in holders


def attach_to_the_vlan(plane: ControlPlane, address: str) -> None:
    for command in () if "vlan100" in openstack(plane, "network", "list", "-fvalue", "-cName") else (
        "network create --provider-physical-network physnet2 --provider-network-type vlan "
        "--provider-segment 100 vlan100",
        "subnet create --network vlan100 --subnet-range 10.100.0.0/24 --gateway none --no-dhcp vlan100",
        f"port create --network vlan100 --security-group test --fixed-ip ip-address={ON_VLAN} vlan100",
    ):
        openstack(plane, *command.split())
    if "eth1" not in in_guest(plane, address, "ls /sys/class/net"):
        # With an emulated compute, the API may give up after a minute while the attachment goes on.
        plane.run("lab", "run", "--", "openstack", "server", "add", "port", "test", "vlan100")
    assert_reached_on_the_vlan(plane, address)


def test_it_is_on_a_vlan_and_migrates_live(plane: ControlPlane, address: str) -> None:
    attach_to_the_vlan(plane, address)
    cache = "SELECT network_info FROM nova.instance_info_caches WHERE deleted = 0"
    eventually(lambda: '"mtu": null' not in on(plane.lab, "ctl1", "mariadb", "-Ne", cache),
               "Nova has the first port's MTU again", BOOT_S)
    # Nova reports a migration as failed if libvirt needs over 30 s to clean up, as on a busy emulated CPU.
    for unit in ("libvirtd", "systemd-machined"):
        on(plane.lab, host_of(plane), "systemctl", "set-property", "--runtime", unit, "CPUWeight=10000")
    source, boot = host_of(plane), in_guest(plane, address, BOOT_ID)

    openstack(plane, "server", "migrate", "--live-migration", "--wait", "test")

    assert (host_of(plane), in_guest(plane, address, BOOT_ID)) == (other_than(source), boot)
    assert_reached_on_the_vlan(plane, address)


def test_nothing_is_lost_when_a_link_of_the_bond_is_cut(plane: ControlPlane, address: str) -> None:
    node, before = host_of(plane), osd_starts(plane)
    active = on(plane.lab, node, "cat", "/sys/class/net/bond0/bonding/active_slave")
    writer = plane.start("lab", "run", "--", *ssh_words(plane, address, (
        "rm -f lines stop; n=0; until [ -e stop ]; do n=$((n+1)); echo $n >>lines; sync; echo $n; sleep 1; "
        "done")))
    try:
        assert writer.stdout.readline() == "1\n"
        assert plane.run("lab", "link", node, active, "cut").code == 0
        eventually(lambda: on(plane.lab, node, "cat", "/sys/class/net/bond0/bonding/active_slave") != active,
                   "the bond fails over")
        assert [writer.stdout.readline() for _ in range(30)] == [f"{n}\n" for n in range(2, 32)]
        in_guest(plane, address, "touch stop")
        last = 31 + len(writer.stdout.readlines())
        assert writer.wait(TIMEOUT_S) == 0
        assert in_guest(plane, address, "cat lines").split() == [str(n) for n in range(1, last + 1)]
        plane.wait_healthy()
    finally:
        writer.kill()
        writer.communicate()
        plane.lab.machine(node).heal(active)
    assert osd_starts(plane) == before


def test_a_machine_returns_from_a_power_loss_with_swapped_disks(plane: ControlPlane, address: str) -> None:
    attach_to_the_vlan(plane, address)
    node = host_of(plane)
    machine, system = plane.lab.machine(node), on(plane.lab, node, "findmnt", "-no", "SOURCE", "/")
    boot = in_guest(plane, address, f"{BOOT_ID} | tee boot && sync")

    reset_through_bmc(plane.lab, node, "ForceOff")
    assert machine.power is Power.OFF
    assert plane.run("lab", "disk", node, "/dev/sdb", "swap", "--with", "/dev/sda").code == 0
    reset_through_bmc(plane.lab, node, "On")
    machine.wait_up(BOOT_S)
    wait_for_the_guest_to_boot(plane, node)

    assert on(plane.lab, node, "findmnt", "-no", "SOURCE", "/") != system
    assert in_guest(plane, address, "cat boot") == boot != in_guest(plane, address, BOOT_ID)
    assert_reached_on_the_vlan(plane, address)
    with instance_paused(plane):
        plane.wait_healthy(BOOT_S)
        plane.assert_no_plan()


def test_apparmor_has_confined_the_instance_and_denied_nothing(plane: ControlPlane, address: str) -> None:
    profiles = on(plane.lab, host_of(plane), "cat", "/sys/kernel/security/apparmor/profiles").splitlines()
    assert [line for line in profiles if line.startswith("libvirt-") and line.endswith("(enforce)")]
    for node in MACHINES:
        log = on(plane.lab, node, "journalctl", "-o", "cat", "_TRANSPORT=kernel", "_TRANSPORT=audit")
        assert 'apparmor="STATUS"' in log
        assert [line for line in log.splitlines() if 'apparmor="DENIED"' in line] == []


def test_every_listening_port_is_documented(plane: ControlPlane) -> None:
    assert undocumented(plane.lab, open_cluster(plane.file).cluster) == {}
