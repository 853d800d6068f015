"""Checks that the cluster's timers do not harm clients with default settings. Shared by both platforms."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from fournines.lab.process import run
from fournines.layers.common import tls
from fournines.operations.context import open_cluster
from lab.controlplane import ControlPlane

SCRIPT = Path(__file__).with_name("ordinary_clients_on_node.py").read_text()
VIP, MEMBER = "192.168.42.101", "192.168.42.12"
SLOW_STATEMENT_S = 32


def run_cases(plane: ControlPlane) -> dict[str, dict]:
    """Run all cases at the same time, because they mostly wait. Returns each report by case."""
    def report(node: str, *arguments: str) -> dict:
        release = open_cluster(plane.file).cluster.platform.release
        argv = plane.lab.machine(node).enter_argv(release.command("python3", "-c", SCRIPT, *arguments))
        return json.loads(run(argv, timeout_s=300.0).output.splitlines()[-1])

    urls = (f"http://{MEMBER}:5000", f"{open_cluster(plane.file).cluster.tls.scheme}://{VIP}:5000")
    cases = {"rpc": ("ctl1", "rpc"), "keep-alive": ("ctl2", "keep-alive", tls.CA, *urls),
             "slow-statement": ("ctl3", "slow-statement", str(SLOW_STATEMENT_S))}
    with ThreadPoolExecutor() as pool:
        reports = {name: pool.submit(report, *arguments) for name, arguments in cases.items()}
    return {name: each.result() for name, each in reports.items()}


def assert_unharmed(reports: dict[str, dict]) -> None:
    assert reports["rpc"]["answers"] == ["first", "second"]
    assert reports["rpc"]["logged"] == [], "the idle RPC client was disconnected"
    assert reports["keep-alive"] == {"401": 400}
    assert reports["slow-statement"]["code"] == 0, reports["slow-statement"]
    assert reports["slow-statement"]["waited_s"] >= SLOW_STATEMENT_S
