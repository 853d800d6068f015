"""Time and memory of ``render``, ``plan`` and ``status`` for examples/cloud.yaml with many computes.

Each measurement is a new process that runs the real command. The nodes are in-memory fakes, so SSH and the
nodes' own work are not included. They are empty, which gives the largest plan. Usage:

    run.py [--computes N ...] [--runs N]
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from ipaddress import IPv4Address
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "examples" / "cloud.yaml"
COMMANDS = {"render": (("render", "--json"), 0), "status": (("status", "--via", "ssh"), 1),
            "plan": (("plan", "--via", "ssh"), 2)}
"""The arguments and the expected exit code."""
ON_FAKE_NODES = """
from fake_node import FakeNode
from fournines.__main__ import main
from fournines.transport import pipe
pipe.PipeNode = lambda transport: FakeNode(transport.name)
main()
"""


def main() -> None:
    """Print a row for each command and size, then the cost of one more compute."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--computes", type=int, nargs="+", default=[20, 200, 1000])
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    print("command  computes  wall s (median / worst)  CPU s (median / worst)  peak MiB  CPU ms per compute")
    for command in COMMANDS:
        previous = None
        for computes in sorted(set(options.computes)):
            wall, cpu, memory = zip(*(measure(command, computes) for _ in range(options.runs)), strict=True)
            median = statistics.median(cpu)
            slope = f"{1000 * (median - previous[1]) / (computes - previous[0]):.1f}" if previous else "-"
            print(f"{command:<8} {computes:>8}  {statistics.median(wall):>15.2f} / {max(wall):<5.2f}  "
                  f"{median:>14.2f} / {max(cpu):<5.2f}  {max(memory):>8.0f}  {slope:>18}", flush=True)
            previous = (computes, median)
    print(f"plan of {computes} computes in {median:.1f} s of CPU")


def measure(command: str, computes: int) -> tuple[float, float, float]:
    """Wall-clock seconds, CPU seconds and peak resident MiB of one run."""
    arguments, expected = COMMANDS[command]
    with tempfile.TemporaryDirectory() as scratch:
        write_cluster(Path(scratch, "cluster.yaml"), computes)
        began = time.monotonic()
        with subprocess.Popen([sys.executable, "-c", ON_FAKE_NODES, *arguments, "cluster.yaml"], cwd=scratch,
                              env={"HOME": scratch, "PATH": os.environ["PATH"],
                                   "PYTHONPATH": str(ROOT / "tests")},
                              stdout=subprocess.DEVNULL) as process:
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != expected:
        raise SystemExit(f"{command} exited with {process.returncode}, expected {expected}")
    return time.monotonic() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def write_cluster(path: Path, computes: int) -> None:
    """The example's three controllers with that many computes, in networks large enough for them."""
    from ruamel.yaml import YAML

    yaml = YAML(typ="safe")
    cluster = yaml.load(EXAMPLE)
    first = {}
    for name in ("management", "tunnel"):
        prefix = ".".join(cluster["networks"][name]["cidr"].split(".")[:2])
        cluster["networks"][name]["cidr"] = f"{prefix}.0.0/16"
        first[name] = IPv4Address(f"{prefix}.128.0")
    cluster["nodes"] = [node for node in cluster["nodes"] if "controller" in node["roles"]] + [
        {"name": f"cmp{number}", "roles": ["compute"], "rack": f"r{number % 3 + 1}",
         **{name: str(address + number) for name, address in first.items()}}
        for number in range(1, computes + 1)]
    yaml.dump(cluster, path)


if __name__ == "__main__":
    main()
