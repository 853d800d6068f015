"""A service that was idle during the loss of the VIP's holder gets its next lock from etcd."""

from __future__ import annotations

import subprocess
import time

import pytest

from fournines.operations.context import open_cluster
from lab.cloud_work.tenant import CONTROLLERS
from lab.conftest import eventually
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("quotas")
PYTHON = "/opt/fournines/openstack/2026.2/bin/python"
# Without heartbeats, the one connection is as idle as a spare one in a daemon's pool.
CLIENT = """
import configparser
from tooz import coordination

settings = configparser.ConfigParser(interpolation=None)
settings.read("/etc/designate/fournines-central.conf")
coordinator = coordination.get_coordinator(settings["coordination"]["backend_url"], b"test")
coordinator.start()
print("connected", flush=True)
input()
with coordinator.get_lock(b"test"):
    print("locked")
"""
FAILOVER_S = 30.0   # for etcd's election and HAProxy's health checks


def test_an_idle_connection_fails_no_lock_after_a_failover(plane: ControlPlane) -> None:
    opened = open_cluster(plane.file)
    vip = str(opened.cluster.service_vip.address)
    (holder,) = plane.owners(vip, CONTROLLERS)
    survivors = [name for name in CONTROLLERS if name != holder]
    command = plane.lab.machine(survivors[0]).enter_argv((PYTHON, "-c", CLIENT))
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        assert client.stdout.readline() == "connected\n"
        time.sleep(opened.timers.ms("haproxy.etcd.client") / 1000 + 5)
        plane.lab.machine(holder).power_off()
        try:
            eventually(lambda: plane.owners(vip, survivors), "the VIP has moved")
            time.sleep(FAILOVER_S)
            assert client.communicate("\n", timeout=120)[0] == "locked\n"
        finally:
            plane.lab.machine(holder).power_on()
    plane.wait_healthy()
