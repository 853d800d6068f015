"""Measure an RBD image's throughput with msgr2's secure mode and without it.

Builds a lab with only Ceph, whose daemons accept both modes. The modes alternate within each round, for the
client and between the OSDs. Needs root, and removes its lab at the end. Usage: run.py [ROUNDS]
"""

from __future__ import annotations

import re
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

from fournines.lab.lab import Lab
from fournines.operations.context import open_cluster

CLUSTER = Path(__file__).resolve().parents[2] / "tests" / "lab" / "clusters" / "ceph.yaml"
FOURNINES = Path(sys.executable).with_name("fournines")
IMAGE, MODES = "volumes/benchmark", ("crc", "secure")
LOADS = {"write 4 MiB": "--io-type write --io-size 4M --io-total 1G",
         "read 4 MiB": "--io-type read --io-size 4M --io-total 1G",
         "random write 4 KiB": "--io-type write --io-size 4K --io-total 32M --io-pattern rand",
         "random read 4 KiB": "--io-type read --io-size 4K --io-total 64M --io-pattern rand"}


def fournines(*words: object) -> None:
    subprocess.run([FOURNINES, *map(str, words)], check=True, stdout=subprocess.DEVNULL)


def on(lab: Lab, node: str, command: str) -> str:
    return subprocess.run([*lab.machine(node).enter_argv(), "sh", "-ec", command], check=True, text=True,
                          stdout=subprocess.PIPE, timeout=900).stdout


def use_mode(lab: Lab, file: Path, mode: str) -> None:
    """The OSDs read it at their start."""
    on(lab, "ctl1", f"ceph config set osd ms_cluster_mode {mode}")
    for machine in lab.machines:
        on(lab, machine.name, "systemctl restart ceph-osd.target")
    fournines("verify", file, "--wait=5m")


def throughput(lab: Lab, mode: str, load: str) -> float:
    """In MiB/s."""
    printed = on(lab, "ctl1", f"rbd --ms-client-mode={mode} --rbd-cache=false bench {load} {IMAGE}")
    number, unit = re.findall(r"bytes/sec: ([\d.]+) ([KMG])iB/s", printed)[-1]
    return float(number) * 1024 ** ("KMG".index(unit) - 1)


def measure(file: Path, rounds: int) -> dict[tuple[str, str], list[float]]:
    lab, found = Lab(open_cluster(file).cluster), defaultdict(list)
    on(lab, "ctl1", f"rbd create --size 1G --thick-provision --no-progress {IMAGE}")
    for number in range(rounds):
        for mode in reversed(MODES) if number % 2 else MODES:
            use_mode(lab, file, mode)
            for name, load in LOADS.items():
                found[name, mode].append(throughput(lab, mode, load))
                print(f"round {number + 1}, {mode}, {name}: {found[name, mode][-1]:.1f} MiB/s", flush=True)
    return found


def main() -> int:
    """Print each load's median and range in both modes."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "cluster.yaml"
        file.write_text(CLUSTER.read_text().replace("cluster: cephtest", "cluster: cephmodes"))
        try:
            fournines("lab", "up", file)
            found = measure(file, int(sys.argv[1]) if sys.argv[1:] else 3)
        finally:
            fournines("lab", "down", file)
    costs = []
    for name in LOADS:
        plain, secure = (found[name, mode] for mode in MODES)
        costs.append(1 - statistics.median(secure) / statistics.median(plain))
        print(f"{name}: " + ", ".join(
            f"{mode} {statistics.median(runs):.1f} MiB/s ({min(runs):.1f} to {max(runs):.1f})"
            for mode, runs in zip(MODES, (plain, secure), strict=True)) + f", cost {costs[-1]:.0%}")
    print(f"secure mode costs at most {max(costs):.0%}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
