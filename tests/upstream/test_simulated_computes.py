"""The driver of the simulated computes works with each release's Nova."""

from __future__ import annotations

from upstream.sandbox import Sandbox

COVERS = ("on_node/nova_compute/simulated_computes.py",)
SERVER = "00000000-0000-0000-0000-000000000001"
START = """
import os
os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "false"
from fournines.on_node.nova_compute import simulated_computes
from nova import config, objects
from nova.scheduler.filters.isolated_hosts_filter import IsolatedHostsFilter
from nova.virt import driver
simulated_computes.become("sim7", "unused")
objects.register_all()
config.parse_args([])
loaded = driver.load_compute_driver(None)
loaded.init_host(config.CONF.host)
print(*loaded.get_available_nodes(), loaded.get_available_resource("sim7")["vcpus"],
      *loaded.list_instance_uuids())
"""
INTERVALS = """
import os, pathlib
os.environ["OS_NOVA_DISABLE_EVENTLET_PATCHING"] = "false"
from fournines.on_node.nova_compute import simulated_computes
pathlib.Path("/tmp/nova.conf").write_text("[DEFAULT]\\nupdate_resources_interval = 240")
tasks = simulated_computes.periodic_tasks("/tmp/nova.conf")
simulated_computes.spread(tasks)
[task] = (each for each in tasks if each._periodic_name == "update_available_resource")
print(task._periodic_spacing, len({each._periodic_last_run // 1 for each in tasks}) > 5)
"""


def test_a_simulated_compute_has_its_own_name_and_keeps_its_instances(sandbox: Sandbox) -> None:
    for uuid, host, power_state in ((SERVER, "sim7", 1), (SERVER[:-1] + "2", "sim7", 0),
                                    (SERVER[:-1] + "3", "sim8", 1)):
        sandbox.insert("nova.instances", uuid=uuid, host=host, power_state=power_state, vm_state="active",
                       deleted=0, hidden=0, auto_disk_config=0)
    assert sandbox.python(START).splitlines()[-1] == f"sim7 64 {SERVER}"


def test_periodic_tasks_have_the_configured_intervals_and_different_phases(sandbox: Sandbox) -> None:
    assert sandbox.python(INTERVALS).splitlines()[-1] == "240 True"
