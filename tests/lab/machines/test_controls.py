"""Each control of a machine, checked by its effect on other nodes and clients."""

from __future__ import annotations

import socket
import subprocess

import pytest

from fournines.errors import CommandFailed, LabError
from fournines.lab.drivers.cgroups import ControlGroup
from fournines.lab.drivers.driver import Power
from fournines.lab.lab import Lab
from fournines.lab.process import run
from fournines.on_node.openstack.gentle_start import STARTING_NICE
from lab.conftest import assert_silent_power_loss, connect, eventually, on, pings
from selection import ONE_PER_DEBIAN

pytestmark = [pytest.mark.quick, pytest.mark.only_on(*ONE_PER_DEBIAN)]


def test_nodes_boot_debian_with_their_own_names_and_addresses(lab: Lab, release: str) -> None:
    for machine in lab.machines:
        assert on(lab, machine.name, "systemctl", "is-system-running", "--wait") == "running"
        assert on(lab, machine.name, "hostname") == machine.name
    assert len({on(lab, machine.name, "cat", "/etc/machine-id") for machine in lab.machines}) == 3
    assert on(lab, "ctl1", "getent", "hosts", "ctl3").split() == ["192.168.42.13", "ctl3"]
    assert "10.0.42.11/24" in on(lab, "ctl1", "ip", "-brief", "address", "show", "eth1")
    tmp = on(lab, "ctl1", "findmnt", "--noheadings", "--output", "TARGET", "--target", "/tmp")
    assert tmp == ("/" if release == "zed" else "/tmp")   # as on a real host: Debian 13 mounts a tmpfs there


def test_nodes_reach_each_other_on_every_network(lab: Lab) -> None:
    assert pings(lab, "ctl1", "192.168.42.12")
    assert pings(lab, "ctl3", "10.0.42.11")


def test_ssh_logs_in_with_host_keys_checked(lab: Lab) -> None:
    ssh = ["ssh", "-F", str(lab.ssh_config), "-o", "BatchMode=yes"]

    assert run([*ssh, "ctl2", "hostname"], timeout_s=60.0).output == "ctl2\n"
    keys = {line.split()[-1] for line in lab.known_hosts.read_text().splitlines()}
    assert len(keys) == 3


def test_srv_supports_the_extended_attributes_that_glusterfs_needs(lab: Lab) -> None:
    program = "import os; os.setxattr('/srv', 'trusted.x', b'1'); print(os.getxattr('/srv', 'trusted.x'))"

    assert on(lab, "ctl1", "python3", "-c", program) == "b'1'"
    assert on(lab, "ctl1", "findmnt", "--noheadings", "--output", "FSTYPE", "--target", "/srv") != "overlay"
    on(lab, "ctl1", "test", "-c", "/dev/fuse")


def test_up_does_not_restart_running_machines(lab: Lab) -> None:
    started = [on(lab, machine.name, "stat", "--format=%Y", "/proc/1") for machine in lab.machines]

    lab.up()

    assert [on(lab, machine.name, "stat", "--format=%Y", "/proc/1") for machine in lab.machines] == started


@pytest.mark.long
def test_a_throttled_machine_gets_its_share_and_no_more(lab: Lab) -> None:
    machine = lab.machine("ctl3")
    work = ("python3", "-c", "import time; end = time.monotonic() + 2; started = time.process_time()\n"
                             "while time.monotonic() < end: pass\nprint(time.process_time() - started)")
    assert machine.throttled == 0
    machine.throttle(10)
    try:
        assert float(on(lab, "ctl3", *work)) < 0.4   # of two seconds
        assert machine.throttled > 5
    finally:
        machine.throttle(0)
    assert machine.throttled == 0
    eventually(lambda: float(on(lab, "ctl3", *work)) > 0.4, "ctl3 gets more CPU time again")


def test_a_starting_daemon_leaves_the_machine_s_share_until_it_has_started(lab: Lab) -> None:
    group = ControlGroup(lab.name, "ctl3").starting
    if group is None:
        pytest.skip("needs cgroup v1")
    starting = group / "cgroup.procs"
    on(lab, "ctl3", "systemd-run", "--unit=starts", f"--nice={STARTING_NICE}", "sleep", "600")
    eventually(starting.read_text, "it gets only idle time")
    on(lab, "ctl3", "sh", "-c", "renice -n 0 -p $(systemctl show --property=MainPID --value starts)")
    eventually(lambda: not starting.read_text(), "it is back in the machine's group")
    on(lab, "ctl3", "systemctl", "stop", "starts")


def test_a_power_loss_is_silent_and_keeps_the_disk(lab: Lab) -> None:
    machine = lab.machine("ctl2")
    on(lab, "ctl2", "sh", "-c", "echo kept | tee /srv/kept /root/kept && sync")
    assert_silent_power_loss(lab, "ctl2", "192.168.42.12")
    assert not machine.has_link("management")

    machine.power_on()
    machine.wait_up()

    assert on(lab, "ctl2", "cat", "/srv/kept", "/root/kept").split() == ["kept", "kept"]
    eventually(lambda: pings(lab, "ctl1", "192.168.42.12"), "ctl2 is back on the network")


def test_a_graceful_shutdown_completes(lab: Lab) -> None:
    machine = lab.machine("ctl2")

    machine.shut_down()

    assert machine.power is Power.OFF
    assert "Power-Off" in machine.console(20) or "Powering off" in machine.console(20)
    machine.power_on()
    machine.wait_up()


def test_a_frozen_machine_is_silent_and_resumes_when_thawed(lab: Lab) -> None:
    machine = lab.machine("ctl3")
    with connect(lab, "192.168.42.13") as client:
        client.settimeout(60.0)
        assert client.recv(100).startswith(b"SSH-2.0")
        machine.freeze()
        try:
            assert machine.power == "frozen"
            assert not pings(lab, "ctl1", "192.168.42.13")   # the shared kernel would otherwise answer
            machine.cut("management")
            machine.heal("management")
            assert not pings(lab, "ctl1", "192.168.42.13")
            with pytest.raises(CommandFailed, match="not finished"):   # exec hangs too, and can be killed
                run(machine.enter_argv(["true"]), timeout_s=1.0)
        finally:
            machine.thaw()
        assert machine.power == "on"
        client.sendall(b"SSH-2.0-test\r\n")
        assert client.recv(100)


def test_a_frozen_machine_can_lose_power(lab: Lab) -> None:
    machine = lab.machine("ctl3")
    machine.freeze()

    machine.power_off()

    assert machine.power is Power.OFF
    machine.power_on()
    machine.wait_up()
    assert on(lab, "ctl3", "hostname") == "ctl3"


def test_a_cut_link_survives_a_power_cycle_until_it_is_restored(lab: Lab) -> None:
    machine = lab.machine("ctl3")
    machine.cut("replication")
    try:
        assert not machine.has_link("replication")
        assert not pings(lab, "ctl1", "10.0.42.13")
        assert pings(lab, "ctl1", "192.168.42.13")
        assert "10.0.42.13/24" in on(lab, "ctl3", "ip", "-brief", "address", "show", "eth1")

        machine.power_off()
        machine.power_on()
        machine.wait_up()

        assert not machine.has_link("replication")
        assert machine.has_link("management")
    finally:
        machine.heal("replication")
    eventually(lambda: pings(lab, "ctl1", "10.0.42.13"), "the restored link works")
    with pytest.raises(LabError, match="no link to storage"):
        machine.cut("storage")


def test_a_partition_separates_nodes_but_not_clients(lab: Lab) -> None:
    lab.fabric.part([["ctl1"], ["ctl2", "ctl3"]])
    try:
        assert not pings(lab, "ctl1", "192.168.42.12")
        assert not pings(lab, "ctl3", "10.0.42.11")
        assert pings(lab, "ctl2", "192.168.42.13")
        assert lab.machine("ctl1").has_link("management")
        connect(lab, "192.168.42.11").close()
    finally:
        lab.fabric.part([])
    assert pings(lab, "ctl1", "192.168.42.12")


def test_a_client_in_the_fabric_is_on_the_nodes_networks(lab: Lab) -> None:
    client = lab.status().clients["management"]

    assert run(lab.inside(["ping", "-n", "-c", "1", "-W", "5", "192.168.42.11"])).returncode == 0
    assert pings(lab, "ctl1", client)


def test_exec_passes_binary_data_both_ways(lab: Lab) -> None:
    everything = bytes(range(256)) * 4096

    echoed = subprocess.run(lab.machine("ctl1").enter_argv(["cat"]), input=everything, capture_output=True,
                            check=True, timeout=60)

    assert echoed.stdout == everything


def test_a_connection_made_before_a_cut_survives_it(lab: Lab) -> None:
    machine = lab.machine("ctl1")
    with connect(lab, "192.168.42.11") as client:
        assert client.recv(100).startswith(b"SSH-2.0")
        machine.cut("management")
        try:
            client.sendall(b"SSH-2.0-test\r\n")
        finally:
            machine.heal("management")
        client.settimeout(60.0)
        assert client.recv(1, socket.MSG_PEEK) != b""
