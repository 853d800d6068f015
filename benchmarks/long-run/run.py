#!/usr/bin/env python3
"""Measure the memory that the report of a day of ``drill observe`` needs.

    benchmarks/long-run/run.py RUN

RUN is the folder of a short run. A copy of it gets a day of good requests, at that run's rates.
"""

import json
import resource
import shutil
import subprocess
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from fournines.drills.clients import history
from fournines.drills.model.operation import Outcome

DAY_S = 86400


def extend(folder: Path) -> int:
    """Returns the number of added requests."""
    short, added = history.read(folder / "history.jsonl"), 0
    with history.HistoryWriter(folder / "history.jsonl") as writer:
        for path in short.paths:
            before, last = short.of(path)[-2:]
            period_s = last.intended_s - before.intended_s
            for step in range(1, round(DAY_S / period_s)):
                due_s = last.intended_s + step * period_s
                writer.write(history.completed(replace(
                    last, number=last.number + step, value=f"added-{step}", intended_s=due_s, sent_s=due_s,
                    done_s=due_s + 0.1, outcome=Outcome.OK, error="")))
                added += 1
    timeline = json.loads((folder / "timeline.json").read_text())
    for moment in ("healed_s", "ended_s"):
        timeline[moment] += DAY_S
    (folder / "timeline.json").write_text(json.dumps(timeline))
    return added


def main(run: str) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        folder = shutil.copytree(run, Path(temporary, Path(run).name))
        added = extend(folder)
        for command in (("drill", "judge"), ("report",)):   # their exit code is the verdict
            subprocess.run([sys.executable, "-m", "fournines", *command, folder], check=False)
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    print(f"{added} requests: at most {usage.ru_maxrss >> 10} MiB, and {usage.ru_utime:.0f} s of CPU")


if __name__ == "__main__":
    main(sys.argv[1])
