"""A failover leaves no dead connection, serves no stale data, and takes all work from a lossy node."""

from __future__ import annotations

import subprocess
import time
from pathlib import Path

import pytest

from fournines.operations.context import open_cluster
from lab.cloud_work.tenant import CONTROLLERS, SKIPPED_CLIENTS
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-failover")
PYTHON = "/opt/fournines/openstack/2026.2/bin/python"
# Without heartbeats, the one connection is as idle as a spare one in a daemon's pool.
CLIENT = """
import configparser
from tooz import coordination

settings = configparser.ConfigParser(interpolation=None, strict=False)
settings.read("/etc/cinder/cinder.conf")
coordinator = coordination.get_coordinator(settings["coordination"]["backend_url"], b"test")
coordinator.start()
print("connected", flush=True)
input()
with coordinator.get_lock(b"test"):
    print("locked")
"""
VOLUME_CLIENT = Path(__file__).with_name("volume_on_node.py").read_text()
OBJECTS, BEFORE_CUT_S, CUT_S = 16, 10, 20


def vip_holder(plane: ControlPlane, nodes=CONTROLLERS) -> list[str]:
    return plane.owners(str(open_cluster(plane.file).cluster.service_vip.address), nodes)


def journal(plane: ControlPlane, node: str, unit: str, since_s: float) -> str:
    return on(plane.lab, node, "journalctl", f"--unit={unit}", f"--since=@{since_s:.0f}")


def test_an_idle_connection_fails_no_lock_after_a_failover(plane: ControlPlane) -> None:
    (holder,) = vip_holder(plane)
    survivors = [name for name in CONTROLLERS if name != holder]
    command = plane.lab.machine(survivors[0]).enter_argv((PYTHON, "-c", CLIENT))
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        assert client.stdout.readline() == "connected\n"
        plane.lab.machine(holder).power_off()
        try:
            eventually(lambda: vip_holder(plane, survivors), "the VIP has moved")
            time.sleep(open_cluster(plane.file).timers.target_s)
            assert client.communicate("\n", timeout=120)[0] == "locked\n"
        finally:
            plane.lab.machine(holder).power_on()
    plane.wait_healthy()


def records(client: subprocess.Popen[str]) -> list[tuple[int, int, float]]:
    lines = client.communicate(timeout=120)[0].splitlines()
    return [(int(number), int(value), float(at_s)) for number, value, at_s in map(str.split, lines)]


def test_a_client_that_is_cut_off_with_its_osd_reads_nothing_stale(plane: ControlPlane) -> None:
    def start(node: str, mode: str) -> subprocess.Popen[str]:
        argv = ("python3", "-c", VOLUME_CLIENT, mode, "counters", str(OBJECTS), str(BEFORE_CUT_S + CUT_S))
        return subprocess.Popen(plane.lab.machine(node).enter_argv(argv), stdout=subprocess.PIPE, text=True)

    on(plane.lab, "ctl1", "rbd", "create", f"--size={4 * OBJECTS}M", "--image-feature=layering",
       "volumes/counters")
    with start("ctl1", "write") as writer, start("ctl3", "read") as reader:
        time.sleep(BEFORE_CUT_S)
        plane.lab.machine("ctl3").cut("management")
        cut_s = time.time()
        try:
            writes, reads = records(writer), records(reader)
        finally:
            plane.lab.machine("ctl3").heal("management")
    plane.wait_healthy()
    eventually(lambda: on(plane.lab, "ctl1", "sh", "-c", "rbd rm volumes/counters && echo gone; true")
               .endswith("gone"), "the writer's watch has expired")

    late_reads = [(number, value, at_s) for number, value, at_s in reads if at_s > cut_s + 0.5]
    late_writes = [(number, value, at_s) for number, value, at_s in writes if at_s > cut_s + 0.5]
    assert late_reads, "the reader's own OSD serves until its lease ends"
    assert {number for number, _, _ in late_writes} == set(range(OBJECTS))
    print(f"after the cut: last read at {max(at_s for _, _, at_s in late_reads) - cut_s:.1f} s, "
          f"first write at {min(at_s for _, _, at_s in late_writes) - cut_s:.1f} s; {len(reads)} reads")
    for number, value, began_s in reads:
        acknowledged = [written for of, written, at_s in writes if of == number and at_s < began_s]
        assert value >= max(acknowledged, default=0)


def test_a_node_that_loses_packets_loses_its_apis_and_its_broker_s_clients(plane: ControlPlane) -> None:
    (holder,) = vip_holder(plane)
    began_s = time.time()
    done = plane.run("drill", "run", "lose-packets-of-vip-holder", "--watch", "60s", *SKIPPED_CLIENTS,
                     "--skip", "listings")
    print(done.out, done.err)
    for peer in {*CONTROLLERS} - {holder}:
        assert f"Server nova/{holder} enters drain state" in journal(plane, peer, "haproxy", began_s)
    assert "moving the broker's clients" in journal(plane, holder, "fournines-broker-guard", began_s)
    plane.wait_healthy()
