"""The CPU time that each unit of a running lab uses while no client does anything.

It reads only the lab host's /proc, so it adds no load to the nodes. A process counts with the children that
it has waited for, so short-lived scripts are included. Virtual machines count as a whole.
Usage: run.py LAB [SECONDS]
"""

from __future__ import annotations

import os
import re
import sys
import time
from collections import Counter
from pathlib import Path

from fournines.lab.drivers.cgroups import TOP

_UNIT = re.compile(r"/([^/\n]+\.service)(?=/|$)", re.MULTILINE)
_LEAST_CORES = 0.001


def ticks(lab: str, proc: Path = Path("/proc")) -> Counter[str]:
    """Clock ticks so far by unit, summed over the nodes. A process outside any service has its own name."""
    found: Counter[str] = Counter()
    for process in proc.glob("[0-9]*"):
        try:
            groups, stat = (process / "cgroup").read_text(), (process / "stat").read_text()
        except OSError:   # it has ended
            continue
        inside = "\n".join(line.partition(f":/{TOP}/{lab}/")[2] for line in groups.splitlines())
        if inside.strip():
            name, _, fields = stat.partition("(")[2].rpartition(")")
            unit = (_UNIT.findall(inside) or [f"({name})"])[0]
            found[re.sub(r"@.*\.", "@.", unit)] += sum(map(int, fields.split()[11:15]))
    return found


def main(arguments: list[str]) -> int:
    """Print each unit's share of a core, then the total."""
    if len(arguments) not in (1, 2) or not all(each.isdecimal() and int(each) for each in arguments[1:]):
        raise SystemExit("usage: run.py LAB [SECONDS]; LAB is the cluster's name")
    lab, seconds = arguments[0], int(arguments[1]) if arguments[1:] else 120
    before, began = ticks(lab), time.monotonic()
    if not before:
        raise SystemExit(f"no lab {lab} is running: run fournines lab up first")
    time.sleep(seconds)
    used = ticks(lab)
    one_core = (time.monotonic() - began) * os.sysconf("SC_CLK_TCK")
    used.subtract(before)
    for unit, count in used.most_common():
        if abs(count) / one_core >= _LEAST_CORES:   # negative if a process has ended
            print(f"{count / one_core:6.3f}  {unit}")
    print(f"idle {used.total() / one_core:.2f} cores")
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
