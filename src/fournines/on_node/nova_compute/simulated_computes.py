"""Runs nova-compute with Nova's fake driver, once for each name: simulated_computes.py CONFIG NAME...

Each is a process of its own, with its own connections. They are forked after the imports, to share memory.
Runs with Nova's Python, as the user nova.
"""

from __future__ import annotations

import gc
import os
import random
import sys
import time
from importlib import import_module
from pathlib import Path
from typing import Any

compute = import_module("nova.cmd.compute")   # first, because it applies Eventlet's patches
fake: Any = import_module("nova.virt.fake")

STATE = Path("/var/lib/nova/simulated")
RESTART_S = 5


class SimulatedDriver(fake.FakeDriverWithoutFakeNodes):  # type: ignore[misc]
    """A server of ordinary size, whose instances outlast a restart of nova-compute as real ones do."""

    vcpus, memory_mb, local_gb = 64, 256 << 10, 2000

    def init_host(self, host: str) -> None:
        super().init_host(host)
        context = import_module("nova.context").get_admin_context()
        for instance in import_module("nova.objects").InstanceList.get_by_host(context, host):
            if instance.power_state:
                self.instances[instance.uuid] = fake.FakeInstance(instance.name, instance.power_state,
                                                                  instance.uuid)


fake.SimulatedDriver = SimulatedDriver   # Nova loads drivers only from its own package


def periodic_tasks(config: str) -> list[Any]:
    """Import the compute manager. Its tasks take their intervals from the options during that import."""
    options = import_module("nova.conf").CONF
    options(args=[], default_config_files=[config], default_config_dirs=[])
    manager = import_module("nova.compute.manager").ComputeManager
    options.clear()
    return [task for _name, task in manager._periodic_tasks]


def spread(tasks: list[Any]) -> None:
    """Give each task its own phase, as in a cloud whose computes have started at different times."""
    for task in tasks:
        task._periodic_last_run = time.monotonic() - random.uniform(0, task._periodic_spacing)  # noqa: S311


def become(name: str, config: str) -> None:
    """Give this process the options of one compute. Only those differ from the real nova-compute's."""
    home = STATE / name
    (home / "instances").mkdir(parents=True, exist_ok=True)
    os.environ.update(OS_DEFAULT__HOST=name, OS_DEFAULT__STATE_PATH=str(home),
                      OS_DEFAULT__COMPUTE_DRIVER="fake.SimulatedDriver",
                      OS_OSLO_CONCURRENCY__LOCK_PATH=str(home), OS_OSLO_MESSAGING_RABBIT__HOSTNAME=name)
    sys.argv = ["nova-compute", f"--config-file={config}"]
    if "eventlet" in sys.modules:   # otherwise all would share the parent's epoll instance
        import_module("eventlet.hubs").use_hub()


def start(name: str, config: str, tasks: list[Any]) -> int:
    """Fork one, and return its pid."""
    if pid := os.fork():
        return pid
    become(name, config)
    spread(tasks)
    sys.exit(compute.main())


def main(config: str, *names: str) -> None:
    """Start all, and start again each that ends. systemd stops them together with this process."""
    tasks = periodic_tasks(config)
    gc.freeze()   # a collection would write to the shared pages
    running = {start(name, config, tasks): name for name in names}
    while ended := os.waitid(os.P_ALL, 0, os.WEXITED):   # Eventlet's os.wait would poll
        name = running.pop(ended.si_pid)
        print(f"{name} has ended with status {ended.si_status}", file=sys.stderr)
        time.sleep(RESTART_S)
        running[start(name, config, tasks)] = name


if __name__ == "__main__":
    main(*sys.argv[1:])
