"""A Lua task of a real HAProxy outlives its errors."""

from __future__ import annotations

import subprocess
from itertools import takewhile
from pathlib import Path

import pytest
from real_haproxy import SCRIPTS

FAILS_THREE_TIMES = """
local runs = 0
run_periodically("faulty", 10, function()
    runs = runs + 1
    core.msleep(1)
    assert(runs > 3, "planted")
    core.log(core.warning, "succeeded")
end)
"""


@pytest.mark.tool("haproxy", "haproxy")
def test_a_task_goes_on_after_an_error_and_logs_it_once(tool: str, tmp_path: Path) -> None:
    (tmp_path / "faulty.lua").write_text(FAILS_THREE_TIMES)
    (tmp_path / "haproxy.cfg").write_text(
        f"global\n stats socket {tmp_path}/admin\n log stdout format raw local0\n"
        f" lua-load {SCRIPTS}/periodic.lua\n lua-load {tmp_path}/faulty.lua\n")
    with subprocess.Popen(["timeout", "20", tool, "-db", "-f", tmp_path / "haproxy.cfg"], text=True,
                          stdout=subprocess.PIPE) as haproxy:
        logged = list(takewhile(lambda line: "succeeded" not in line, haproxy.stdout))
        has_succeeded = haproxy.poll() is None
        haproxy.terminate()
    assert has_succeeded
    [line] = logged
    assert line.startswith("Lua task faulty failed")
    assert line.endswith("faulty.lua:6: planted\n")


def test_every_task_runs_that_way() -> None:
    assert [path.name for path in SCRIPTS.glob("*.lua") if "register_task" in path.read_text()] == [
        "periodic.lua"]
