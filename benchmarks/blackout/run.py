"""Power off all nodes at once while clients write. Measure the time to automatic recovery, and lost writes.

The links go down first, then all processes are killed. The host's page cache survives, so this does not show
whether writes were flushed. Needs root, and builds the example's lab first. Usage: run.py [TIMES]
"""

from __future__ import annotations

import asyncio
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from fournines.drills.checkers.writes import compare
from fournines.drills.clients import history
from fournines.drills.clients.endpoints import clients_of
from fournines.drills.clients.history import HistoryWriter
from fournines.drills.clients.process import client_process
from fournines.drills.model.settings import AMQP, SQL_STANDING
from fournines.drills.observe.environment import health_of
from fournines.drills.observe.readback import drop, rows_everywhere
from fournines.lab.lab import Lab
from fournines.operations.connection import Via, connected
from fournines.operations.context import Opened, open_cluster

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "examples" / "three-controllers.yaml"
FOURNINES = ROOT / ".venv" / "bin" / "fournines"
WRITING_S = 5.0
OFF_S = 3.0
TIMEOUT_S = 300.0
POLL_S = 2.0


def main() -> int:
    """Print one line per blackout, then the totals."""
    times = int(sys.argv[1]) if len(sys.argv) > 1 else 5
    subprocess.run([FOURNINES, "lab", "up", EXAMPLE], check=True)
    opened = open_cluster(EXAMPLE)
    recovered_s, lost = [], 0
    for number in range(1, times + 1):
        with tempfile.TemporaryDirectory() as scratch:
            seconds, acknowledged, gone = asyncio.run(_blackout(opened, Path(scratch), f"blackout_{number}"))
        lost += gone
        if seconds is not None:
            recovered_s.append(seconds)
        shown = "not healthy" if seconds is None else f"healthy again after {seconds:.1f} s"
        print(f"blackout {number}: {shown}; {acknowledged} writes acknowledged, {gone} lost", flush=True)
    if recovered_s:
        median, worst = statistics.median(recovered_s), max(recovered_s)
        print(f"until every invariant holds: median {median:.1f} s, worst {worst:.1f} s")
    print(f"acknowledged writes lost: {lost}")
    print(f"recovered {len(recovered_s)} of {times}")
    return 0 if len(recovered_s) == times and not lost else 1


async def _blackout(opened: Opened, scratch: Path, run_name: str) -> tuple[float | None, int, int]:
    """Seconds from power-on until every invariant holds (None on timeout), acknowledged writes, lost writes.
    """
    store = opened.store()
    lab = Lab(opened.cluster)
    settings = clients_of(opened.cluster, opened.timers, opened.secrets(store))(run_name)
    async with connected(opened.locate(Via.LAB), opened.cluster) as nodes:
        health = health_of(opened.blueprint(store), nodes)
        with HistoryWriter(scratch / "history.jsonl") as record:
            async with client_process(lab.inside(), settings, record, scratch / "clients.log") as clients:
                await clients.ready()
                await asyncio.sleep(WRITING_S)
                await asyncio.gather(*(asyncio.to_thread(machine.power_off) for machine in lab.machines))
                await asyncio.sleep(OFF_S)
                began = time.monotonic()
                await asyncio.gather(*(asyncio.to_thread(machine.power_on) for machine in lab.machines))
                seconds = None
                while seconds is None and time.monotonic() < began + TIMEOUT_S:
                    await asyncio.sleep(POLL_S)
                    if not (await health()).broken:
                        seconds = time.monotonic() - began
                await clients.stop()
        assert settings.sql is not None
        rows = await rows_everywhere(nodes, settings.sql)
        await drop(next(iter(nodes.values())), settings.sql)
    seen = history.read(scratch / "history.jsonl")
    others = {item.value for item in seen.operations if item.path != SQL_STANDING}
    mine = {node: None if values is None else [value for value in values if value not in others]
            for node, values in rows.items()}
    found = [compare(seen.of(SQL_STANDING), mine),
             compare(seen.of(AMQP), {"the consumer": seen.received.get(AMQP, ())})]
    return seconds, sum(item.acknowledged for item in found), sum(len(item.lost) for item in found)


if __name__ == "__main__":
    raise SystemExit(main())
