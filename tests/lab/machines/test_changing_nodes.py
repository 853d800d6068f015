"""Machines are reinstalled, rebooted from inside, added, readdressed and discarded in a running lab."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from ipaddress import IPv4Address

import pytest

from fournines.blueprint.hardware import Disk, Hardware
from fournines.cluster.topology import Cluster
from fournines.errors import CommandFailed, LabError
from fournines.lab.drivers.driver import Power
from fournines.lab.lab import Lab
from fournines.lab.process import run
from lab.conftest import eventually, on, pings, traces
from lab_cluster import small_cluster

pytestmark = pytest.mark.only_on("2026.2")
NAME = f"changing-{os.getpid()}"
BOOT_ID, HOST_KEY = "/proc/sys/kernel/random/boot_id", "/etc/ssh/ssh_host_ed25519_key.pub"
LUN = "/dev/mapper/lun"
SHARING = {name: Hardware(name, disks=(Disk(LUN, 8, shared=True),)) for name in ("ctl1", "ctl2", "ctl3")}


def cluster_of(*numbers: int, moved: int = 0) -> Cluster:
    """The nodes with these numbers. ``moved`` has another management address."""
    whole = small_cluster(NAME, nodes=4, release="2026.2")
    nodes = dict(enumerate(whole.nodes, 1))
    if moved:
        nodes[moved] = replace(nodes[moved], addresses={**nodes[moved].addresses,
                                                        "management": IPv4Address("192.168.42.50")})
    return replace(whole, nodes=tuple(nodes[number] for number in numbers))


@pytest.fixture
def pair(can_host: None, release: str) -> Iterator[Lab]:
    made = Lab(cluster_of(1, 2))
    try:
        made.up(SHARING)
        yield made
    finally:
        made.down()
        assert traces(NAME) == set()


def over_ssh(lab: Lab, node: str) -> str:
    return run(["ssh", "-F", str(lab.ssh_config), node, "hostname"]).output.strip()


def test_reinstall_wipes_all_but_shared_disks_and_changes_the_host_key(pair: Lab) -> None:
    for node in ("ctl1", "ctl2"):
        on(pair, node, "touch", "/root/mark", "/srv/mark")
    on(pair, "ctl1", "sh", "-c", f"printf shared | dd of={LUN} conv=fsync")
    key = on(pair, "ctl1", "cat", HOST_KEY)

    Lab(cluster_of(1, 2, moved=1)).reinstall(["ctl1"])

    assert on(pair, "ctl1", "find", "/root", "/srv", "-name", "mark") == ""
    assert on(pair, "ctl2", "find", "/root", "/srv", "-name", "mark").split() == ["/root/mark", "/srv/mark"]
    assert on(pair, "ctl1", "head", "-c", "6", LUN) == "shared"
    assert on(pair, "ctl1", "cat", HOST_KEY) != key
    assert pings(pair, "ctl2", "192.168.42.50")
    assert [over_ssh(pair, node) for node in ("ctl1", "ctl2")] == ["ctl1", "ctl2"]
    with pytest.raises(LabError, match="no machine ctl9"):
        pair.reinstall(["ctl2", "ctl9"])
    on(pair, "ctl2", "test", "-e", "/root/mark")


def test_reboot_inside_boots_again_and_poweroff_does_not(pair: Lab) -> None:
    on(pair, "ctl1", "touch", "/root/mark")
    boots = [on(pair, "ctl1", "cat", BOOT_ID)]

    def rebooted() -> bool:
        with suppress(CommandFailed):
            return on(pair, "ctl1", "cat", BOOT_ID) not in boots
        return False

    for _ in range(2):
        # The command stays in the node during the shutdown, as an agent does.
        visitor = subprocess.Popen(pair.machine("ctl1").enter_argv(
            ["sh", "-c", "systemd-run --quiet --no-block reboot; exec sleep infinity"]))
        try:
            eventually(rebooted, "ctl1 has rebooted")
        finally:
            visitor.kill()
            visitor.wait()
        pair.machine("ctl1").wait_up()
        boots.append(on(pair, "ctl1", "cat", BOOT_ID))
    on(pair, "ctl1", "test", "-e", "/root/mark")
    assert pings(pair, "ctl2", "192.168.42.11")

    on(pair, "ctl1", "systemd-run", "--quiet", "--no-block", "poweroff")
    eventually(lambda: pair.machine("ctl1").power is Power.OFF, "ctl1 is off")


def test_a_running_lab_follows_the_file(pair: Lab) -> None:
    boot = on(pair, "ctl2", "cat", BOOT_ID)
    on(pair, "ctl1", "sh", "-c", f"printf shared | dd of={LUN} conv=fsync")
    changed = Lab(cluster_of(2, 3))
    with pytest.raises(LabError, match="no machine for ctl3 yet"):
        _ = changed.machines

    changed.add_machines(SHARING)

    assert [(each.name, each.in_file) for each in changed.status().machines] == [
        ("ctl2", True), ("ctl3", True), ("ctl1", False)]
    assert on(changed, "ctl1", "hostname") == over_ssh(changed, "ctl1") == "ctl1"
    assert on(changed, "ctl3", "head", "-c", "6", LUN) == "shared"

    changed.discard("ctl1")
    on(changed, "ctl3", "touch", "/root/mark")
    last = Lab(cluster_of(2, 3, 4, moved=3))
    last.up()

    assert [each.name for each in last.status().machines] == ["ctl2", "ctl3", "ctl4"]
    assert not pings(last, "ctl2", "192.168.42.11")
    assert pings(last, "ctl4", "192.168.42.50")
    assert over_ssh(last, "ctl3") == "ctl3"
    on(last, "ctl3", "test", "-e", "/root/mark")
    assert on(last, "ctl2", "cat", BOOT_ID) == boot
    last.machine("ctl2").cut("management")   # its link has kept its name
    assert not pings(last, "ctl4", "192.168.42.12")
    assert pings(last, "ctl4", "192.168.42.50")


def test_an_address_of_a_running_machine_is_not_given_to_another(pair: Lab) -> None:
    cluster = cluster_of(1, 2)
    renamed = Lab(replace(cluster, nodes=(cluster.nodes[0], replace(cluster.nodes[1], name="spare"))))
    with pytest.raises(LabError, match=r"spare cannot get 192\.168\.42\.12, because ctl2 is running"):
        renamed.up()

    renamed.machine("ctl2").power_off()
    renamed.up()

    assert over_ssh(renamed, "spare") == "spare"
