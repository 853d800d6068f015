"""Entering a node, which here is only a PID namespace."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from fournines.lab.drivers import join

# It prints its PID as the host sees it. Then it stops the visitor that it is told of, as a shutdown does.
INIT = 'read -r pid _ < /proc/self/stat; echo "$pid"; read -r visitor; kill -STOP "$visitor"; sleep 0.5'


@pytest.mark.root
def test_a_node_exits_although_its_shutdown_stopped_a_visitor(tmp_path: Path) -> None:
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "start_new_session": True}
    with subprocess.Popen(["unshare", "--pid", "--fork", "--kill-child", "sh", "-c", INIT], **pipes) as node:
        pid = int(node.stdout.readline())
        started = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19])
        state = tmp_path / "machine.json"
        state.write_text(json.dumps({"init": [pid, started], "visitors": []}))
        with subprocess.Popen([sys.executable, join.__file__, "enter", state, "--",
                               "sh", "-c", "echo $$; exec cat"], **pipes) as visitor:
            try:
                node.communicate(visitor.stdout.readline(), timeout=30)
                assert visitor.wait(30) == -signal.SIGKILL
            finally:
                visitor.send_signal(signal.SIGCONT)


def test_a_node_whose_init_has_exited_is_powered_off(tmp_path: Path) -> None:
    """While a node reboots, its state file still names the former init."""
    with subprocess.Popen(["true"]) as init:
        pass
    state = tmp_path / "machine.json"
    state.write_text(json.dumps({"init": [init.pid, 0], "visitors": []}))
    done = subprocess.run([sys.executable, join.__file__, "enter", state, "--", "true"], capture_output=True,
                          text=True, check=False)
    assert (done.returncode, done.stderr) == (1, "cannot enter the machine: it is powered off\n")
