"""The calls that reach a stopping conductor go to its peers."""

from __future__ import annotations

from pathlib import Path

import pytest

from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud")
CALL_DURING_A_RESTART = """
import subprocess, time
from concurrent.futures import ThreadPoolExecutor
import oslo_messaging
from oslo_config import cfg

cfg.CONF(["--config-file=/etc/nova/nova.conf"])
target = oslo_messaging.Target("nova", "conductor", "baseapi", "1.0")
client = oslo_messaging.get_rpc_client(oslo_messaging.get_rpc_transport(cfg.CONF), target, timeout=30)
context = {"is_admin": True}
client.call(context, "ping", arg="first")
calls = []
with ThreadPoolExecutor(16) as pool, subprocess.Popen(["systemctl", "restart", "nova-conductor"]) as restart:
    while restart.poll() is None:
        calls.append(pool.submit(client.call, context, "ping", arg=len(calls)))
        time.sleep(0.05)
print(len(calls), sum(call.exception() is not None for call in calls))
"""


def test_a_restart_of_the_conductor_loses_no_call(plane: ControlPlane) -> None:
    conductor = open_cluster(plane.file).cluster.platform.release.program("nova-conductor")
    python = str(Path(conductor).with_name("python"))

    sent, failed = map(int, on(plane.lab, "ctl3", python, "-c", CALL_DURING_A_RESTART).split()[-2:])

    print(f"{failed} of {sent} calls failed")
    assert (sent > 0, failed) == (True, 0)
