"""Control groups of several nodes are created and removed concurrently."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from fournines.lab.drivers.cgroups import ControlGroup

COMES_AND_GOES = """
import sys
from fournines.lab.drivers.cgroups import ControlGroup
group = ControlGroup(sys.argv[1], sys.argv[2])
for _ in range(int(sys.argv[3])):
    group.create()
    assert all(directory.is_dir() for directory in group.visitors)
    group.remove()
"""
TIMES = "500"   # reproduces the race in four of five runs


def test_creating_a_group_while_another_is_removed_succeeds(can_host: None) -> None:
    """Removing the last node's group removes the lab's, perhaps while another is being created in it."""
    lab = f"groups-{os.getpid()}"
    started = [subprocess.Popen([sys.executable, "-c", COMES_AND_GOES, lab, node, TIMES],
                                stderr=subprocess.PIPE, text=True) for node in ("node1", "node2", "node3")]
    said = [process.communicate(timeout=300)[1] for process in started]
    assert said == ["", "", ""]


def test_a_group_that_is_created_again_at_once_gets_its_real_time_budget(can_host: None) -> None:
    group, budgets = ControlGroup(f"budget-{os.getpid()}", "node1"), []
    for _ in range(10):
        group.create()
        try:
            budgets += [int(file.read_text()) for directory in group.directories
                        for file in directory.glob("cpu.rt_runtime_us")]
        finally:
            group.remove()
    if not any(budgets):
        pytest.skip("this host gives control groups no real-time budget")
    assert all(budgets)
