"""Masakari's engines: which one repeats a recovery, and when an evacuation counts as done."""

from __future__ import annotations

import runpy
import sys
from importlib.metadata import distributions
from types import SimpleNamespace

import pytest

from fournines.layers.openstack.services import masakari

from .optional import cloud, content, options


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory):
    return cloud(tmp_path_factory.mktemp("masakari"), "masakari").blueprint_with_placeholders()


def test_only_one_engine_repeats_a_failed_recovery(blueprint):
    key = "DEFAULT", "process_unfinished_notifications_interval"
    assert [options(blueprint, node, masakari.CONFIG)[key] for node in ("ctl1", "ctl2", "ctl3")] == [
        "120", "-1", "-1"]


def test_the_workflow_compares_the_short_name_of_the_hypervisor(blueprint, tmp_path, monkeypatch):
    class Stock:
        def _get_state_and_host_of_instance(self, context, instance):
            return "active", "active", instance

    for item in blueprint.files["ctl1"]:
        if item.path.startswith(masakari.TASKS):
            copy = tmp_path / item.path.removeprefix(f"{masakari.TASKS}/")
            copy.parent.mkdir(exist_ok=True)
            copy.write_bytes(item.content)
    ((entry,),) = (each.entry_points for each in distributions(path=[str(tmp_path)]))
    workflow = options(blueprint, "ctl1", masakari.CONFIG)["taskflow_driver_recovery_flows",
                                                           "host_auto_failure_recovery_tasks"]
    assert (entry.group, workflow.rpartition("post:")[2]) == ("masakari.task_flow.tasks", f"[{entry.name}]")
    assert masakari.TASKS in content(blueprint, "ctl1", f"/etc/systemd/system/{masakari.ENGINE_UNIT}")
    monkeypatch.setitem(sys.modules, "masakari.engine.drivers.taskflow.host_failure",
                        SimpleNamespace(EvacuateInstancesTask=Stock))
    task = runpy.run_path(str(tmp_path / f"{entry.module}.py"))[entry.attr]()
    assert [task._get_state_and_host_of_instance(None, name)[2]
            for name in ("cmp1.example.org", "cmp1", None)] == ["cmp1", "cmp1", None]
