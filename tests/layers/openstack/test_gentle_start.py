"""A starting unit has a low priority until it goes idle."""

from __future__ import annotations

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from fournines.on_node.openstack import gentle_start

STARTING = """
import os, sys
while os.getpriority(os.PRIO_PROCESS, 0) == 0:
    pass
sum(range(10**7))
print(os.getpriority(os.PRIO_PROCESS, 0), flush=True)
sys.stdin.read()
"""


@pytest.mark.skipif(os.geteuid() != 0 or os.getpriority(os.PRIO_PROCESS, 0) != 0,
                    reason="needs root, and a niceness of 0")
def test_the_priority_is_low_while_it_computes_and_normal_once_it_sleeps(tmp_path, monkeypatch):
    monkeypatch.setattr(gentle_start, "POLL_S", 0.02)
    command = [sys.executable, "-c", STARTING]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as daemon:
        (tmp_path / "threads").write_text(f"{daemon.pid}\n")
        with ThreadPoolExecutor() as pool:
            followed = pool.submit(gentle_start.follow_start, str(tmp_path / "threads"))
            assert int(daemon.stdout.readline()) == gentle_start.STARTING_NICE
            followed.result(timeout=60)
        assert os.getpriority(os.PRIO_PROCESS, daemon.pid) == 0
