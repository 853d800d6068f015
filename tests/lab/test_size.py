"""A cloud with 50 simulated computes, 100 routers and 1,000 instances outlasts failures and is restored."""

from __future__ import annotations

import json
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from fournines.engine.steps.service_steps import STAMPS
from fournines.layers.nova_compute import simulated
from fournines.layers.openstack.services.nova import SIMULATED_IMAGE
from fournines.layers.ovn.chassis import CONTROLLER_UNIT
from lab.cloud import create_instance, host_of, in_guest, openstack
from lab.conftest import eventually, on
from lab.controlplane import ControlPlane
from lab.labs import EXAMPLES

pytestmark = pytest.mark.on_lab("size")

ROUTERS, INSTANCES, PORTS = 100, 1000, 60   # with a port for each, the fill takes hours on two cores
FILL = EXAMPLES.parent / "benchmarks" / "size" / "fill.py"
CONTROLLERS, COMPUTES = ("ctl1", "ctl2", "ctl3"), ("cmp1", "cmp2")
# At this size, two cores cannot also serve an upload every 5 s. The jobs upload images.
JOBS = ("--jobs", "--job-pause", "30s", "--skip", "images")
BROKER = "rabbitmq-server.service"
DOWN_S, REPORT_S = 240, 30   # Nova's service_down_time and report_interval at this size
STATES = ("SELECT vm_state, task_state, power_state, COUNT(*) FROM nova.instances"
          f" WHERE deleted = 0 AND image_ref = '{SIMULATED_IMAGE}' GROUP BY 1, 2, 3")
ALL_ACTIVE = ["active", "NULL", "1", str(INSTANCES)]
OLDEST_HEARTBEAT = ("SELECT MAX(TIMESTAMPDIFF(SECOND, last_seen_up, UTC_TIMESTAMP())) FROM nova.services"
                    " WHERE deleted = 0 AND `binary` = 'nova-compute'")


def sql(plane: ControlPlane, query: str) -> str:
    return on(plane.lab, "ctl1", "mariadb", "--batch", "--skip-column-names", "--execute", query)


@pytest.fixture
def full(plane: ControlPlane) -> ControlPlane:
    """It is filled once. Afterwards every instance must still be active."""
    def states() -> list[str]:
        return sql(plane, STATES).split()

    if states() != ALL_ACTIVE:
        done = plane.run("lab", "run", "--cluster", plane.file, "--", sys.executable, FILL, ROUTERS,
                         INSTANCES, PORTS, timeout_s=3 * 3600)
        print(done.out[-300:])
        assert done.code == 0, done.err
    yield plane
    assert states() == ALL_ACTIVE


@contextmanager
def no_compute_down(plane: ControlPlane, node: str):
    """No compute's heartbeat gets so old on that controller that Nova would report it as down."""
    script = 'while :; do mariadb --batch --skip-column-names --execute "$0" >>/run/ages; sleep 2; done'
    on(plane.lab, node, "rm", "-f", "/run/ages")
    on(plane.lab, node, "systemd-run", "--unit=heartbeats", "sh", "-c", script.replace("$", "$$"),
       OLDEST_HEARTBEAT)
    try:
        yield
        time.sleep(REPORT_S)
    finally:
        on(plane.lab, node, "systemctl", "stop", "heartbeats")
    oldest_s = max(map(int, on(plane.lab, node, "cat", "/run/ages").split()))
    print(f"the oldest heartbeat had {oldest_s} s")
    assert oldest_s < DOWN_S


def test_all_brokers_restart_in_turn(full: ControlPlane) -> None:
    def pids() -> set[str]:
        return {node + on(full.lab, node, "systemctl", "show", "-PMainPID", BROKER) for node in CONTROLLERS}

    before = pids()
    for node in CONTROLLERS:   # apply then takes the broker for outdated
        on(full.lab, node, "rm", f"{STAMPS}/{BROKER}.json")
    with no_compute_down(full, "ctl1"):
        print(full.under_load(f"fournines apply {full.file} --yes"))
    assert not before & pids()


def test_a_restart_of_ovn_controller_loses_no_ping(full: ControlPlane) -> None:
    """On the instance's compute, and on every gateway."""
    address = create_instance(full, with_volume=False)
    if "icmp" not in openstack(full, "security", "group", "rule", "list", "test", "-fvalue"):
        openstack(full, "security", "group", "rule", "create", "--protocol", "icmp", "test")
    in_guest(full, address, "true")
    assert host_of(full) in COMPUTES
    ping = full.start("lab", "run", "--cluster", full.file, "--", "ping", "-qi0.1", "-c600", address)
    time.sleep(5)
    for node in (host_of(full), *CONTROLLERS):
        on(full.lab, node, "systemctl", "restart", CONTROLLER_UNIT)
    assert ping.poll() is None
    said, _ = ping.communicate(timeout=180)
    print(said)
    assert re.search(r"(\d+) packets transmitted, (\d+) received", said).groups() == ("600", "600")


def test_the_vip_holder_loses_power_while_jobs_run(full: ControlPlane) -> None:
    """A gap on a host without idle CPU is unknown, and does not fail this test."""
    survivor = next(name for name in CONTROLLERS if name != full.holder("vip internal"))
    with no_compute_down(full, survivor):
        done = full.run("drill", "run", "power-off-vip-holder", full.file, *JOBS, "--json", timeout_s=3600)
        assert done.out, done.err
        not_true = [verdict for verdict in json.loads(done.out)["verdicts"] if verdict["truth"] != "true"]
        print(json.dumps(not_true, indent=1))
    assert [verdict for verdict in not_true if verdict["truth"] == "false"] == []


def test_all_computes_agents_restart_at_once(full: ControlPlane) -> None:
    def restart(node: str) -> None:
        on(full.lab, node, "systemctl", "restart", "--no-block", simulated.UNIT, "nova-compute.service")

    with no_compute_down(full, "ctl1"), ThreadPoolExecutor() as nodes:
        began_s = time.monotonic()
        list(nodes.map(restart, COMPUTES))
        time.sleep(2 * REPORT_S)
        eventually(lambda: int(sql(full, OLDEST_HEARTBEAT)) < 1.5 * REPORT_S, "all have started", 900.0)
        print(f"all reported again after {time.monotonic() - began_s:.0f} s")
    full.wait_healthy()


@pytest.mark.destroys_lab
def test_it_is_restored_with_whole_lists(full: ControlPlane, tmp_path) -> None:
    def listed() -> dict[str, list[str]]:
        return {kind: sorted(openstack(full, *kind.split(), "-fvalue", "-cID").split())
                for kind in ("server list --no-name-lookup", "port list", "router list")}

    create_instance(full, with_volume=False)
    before = listed()
    assert [len(ids) > least for ids, least in zip(before.values(), (INSTANCES, 3 * ROUTERS, ROUTERS),
                                                   strict=True)] == [True] * 3
    full.succeed("backup", "--output", tmp_path / "cloud.tar.age")
    full.reinstall_but_keep_osds(*CONTROLLERS)
    full.succeed("restore", tmp_path / "cloud.tar.age", "--yes")
    assert listed() == before
    full.assert_no_plan()
