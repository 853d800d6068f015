"""Count the failovers that the derived timers cause when nothing has failed.

It injects stalls that busy or virtualized machines have. One node is frozen for 200, 500 or 1000 ms, as by a
long garbage collection or CPU steal. Then all nodes saturate the CPUs while clients send more requests than
in a drill.

Every alarm is false. These count: a VIP moves or is yielded; systemd's watchdog kills Keepalived or the VRRP
quorum daemon; HAProxy marks a server down; a synthetic API check fails; Galera suspects a member; a broker is
declared down or restarted by its watchdog; a memcached is flushed.

Needs root, and builds the example's lab first.
"""

from __future__ import annotations

import argparse
import asyncio
import csv
import io
import random
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from fournines.blueprint.requests import Failed, JsonValue, Request, Run, UnixAsk
from fournines.drills.clients.history import HistoryWriter, read
from fournines.drills.clients.process import client_process
from fournines.drills.model.settings import PERIOD_S
from fournines.lab.lab import Lab
from fournines.layers.haproxy.haproxy_config import SOCKET
from fournines.layers.haproxy.vrrp_quorum import UNIT as VRRP_QUORUM
from fournines.layers.memcached.artifacts import WATCHDOG_UNIT as CACHE_WATCHDOG
from fournines.layers.openstack.agent_check import UNIT as AGENT_CHECK
from fournines.layers.rabbitmq.artifacts import WATCHDOG_UNIT as BROKER_WATCHDOG
from fournines.operations.connection import Via, connected
from fournines.operations.context import Opened, open_cluster
from fournines.operations.drill.drill_environment import environment_of
from fournines.transport.node import Node

ROOT = Path(__file__).resolve().parents[2]
EXAMPLE = ROOT / "examples" / "three-controllers.yaml"
FOURNINES = ROOT / ".venv" / "bin" / "fournines"
SEED = 20260101
SETTLE_S = 8.0        # longer than the slowest alarm takes to show
QUIET_S = 60.0
BUSY_PROCESSES = 4    # default per node; three nodes share the host's CPUs
MORE_OFTEN = 10.0     # default request rate, relative to a drill's
NO_MEMBERS = ("reached_", "with_")   # HAProxy's reachability checks, for which down is a normal result
# Each alarm is counted from a log or from a counter on the node.
JOURNAL = ("journalctl", "-o", "cat", "-u")


def _queries(node: str) -> Mapping[str, Request]:
    log = f"/var/log/rabbitmq/rabbit@{node}.log"
    return {
        "VIP moved": Run((*JOURNAL, "keepalived", "-g", "Entering MASTER STATE"), check=False),
        "VIP yielded": Run((*JOURNAL, VRRP_QUORUM, "-g", "yields the VIP"), check=False),
        "killed as hung": Run((*JOURNAL, "keepalived", "-u", VRRP_QUORUM, "-g", "Watchdog timeout"),
                              check=False),
        "HAProxy member down": UnixAsk(SOCKET, b"show stat -1 4 -1\n"),
        "synthetic check failed": Run((*JOURNAL, AGENT_CHECK, "-g", "does not serve"), check=False),
        "Galera member suspected": Run((*JOURNAL, "mariadb", "-g", "suspecting node"), check=False),
        "broker declared down": Run(("grep", "-hE", "node rabbit@[^ ]+ down:", log), check=False),
        "broker restarted": Run((*JOURNAL, BROKER_WATCHDOG, "-g", "^this broker"), check=False),
        "cache flushed": Run((*JOURNAL, CACHE_WATCHDOG, "-g", "^flushed"), check=False),
    }


def main() -> int:
    """Build the lab, then stall it."""
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("stalls", nargs="?", type=int, default=20, help="freezes of each length")
    parser.add_argument("--busy-min", type=float, default=1.0, metavar="MINUTES", help="how long to saturate")
    parser.add_argument("--busy", type=int, default=BUSY_PROCESSES, metavar="PROCESSES",
                        help="busy processes per node during saturation")
    parser.add_argument("--often", type=float, default=MORE_OFTEN, metavar="TIMES",
                        help="request rate during saturation, relative to a drill's")
    options = parser.parse_args()
    subprocess.run([FOURNINES, "lab", "up", EXAMPLE], check=True)
    return asyncio.run(_stall_all(options.stalls, options.busy_min * 60, options.busy, options.often))


async def _stall_all(stalls: int, busy_s: float, busy: int, often: float) -> int:
    """Run every kind of stall. Print one line for each, then the total."""
    opened = open_cluster(EXAMPLE)
    order = random.Random(SEED)  # noqa: S311 - which node is stalled, not a secret
    total = count = 0
    async with connected(opened.locate(Via.LAB), opened.cluster) as nodes:
        total += await _count("quiet", nodes, 1, lambda: asyncio.sleep(QUIET_S))
        for stall_ms in (200, 500, 1000):
            total += await _count(f"one node frozen for {stall_ms} ms", nodes, stalls,
                                  partial(_freeze, opened, order, stall_ms / 1000))
            count += stalls
        what = f"{busy} busy processes in every node and clients {often:g} times as often, for {busy_s:g} s"
        total += await _count(what, nodes, 1, lambda: _saturate(opened, nodes, busy_s, busy, often))
        count += 1
    print(f"seed {SEED}; false alarms {total} in {count} stalls")
    return 0


async def _count(what: str, nodes: Mapping[str, Node], times: int,
                 stall: Callable[[], Awaitable[None]]) -> int:
    before = await _alarms(nodes)
    for _ in range(times):
        await stall()
        await asyncio.sleep(SETTLE_S if times > 1 else 0)
    await asyncio.sleep(SETTLE_S)
    after = await _alarms(nodes)
    seen = {alarm: after[alarm] - before[alarm] for alarm in after}
    shown = ", ".join(f"{alarm} {count}" for alarm, count in seen.items())
    print(f"{what}, {times} times: {shown}", flush=True)
    return sum(seen.values())


async def _alarms(nodes: Mapping[str, Node]) -> dict[str, int]:
    """The count of each alarm so far, summed over all nodes."""
    total: dict[str, int] = {}
    for node in nodes.values():
        queries = _queries(node.name)
        for alarm, reply in zip(queries, await node.ask(list(queries.values())), strict=True):
            if isinstance(reply, Failed) or not isinstance(reply, dict):
                raise SystemExit(f"{node.name}: cannot count {alarm}: {reply}")
            total[alarm] = total.get(alarm, 0) + _count_of(reply)
    return total


def _count_of(reply: Mapping[str, JsonValue]) -> int:
    """The number of log lines, or the sum of HAProxy's chkdown column."""
    if "answer" in reply:
        text = UnixAsk.answer(dict(reply)).decode("ascii", "replace")
        rows = csv.DictReader(io.StringIO(text.removeprefix("# ").strip()))
        return sum(int(row["chkdown"] or 0) for row in rows if not row["pxname"].startswith(NO_MEMBERS))
    return sum(not line.startswith("-- ") for line in str(reply["stdout"]).splitlines())


async def _freeze(opened: Opened, order: random.Random, stall_s: float) -> None:
    machine = order.choice(Lab(opened.cluster).machines)
    await asyncio.to_thread(machine.freeze)
    try:
        await asyncio.sleep(stall_s)
    finally:
        await asyncio.to_thread(machine.thaw)


async def _saturate(opened: Opened, nodes: Mapping[str, Node], busy_s: float, busy: int,
                    often: float) -> None:
    burn = ("timeout", f"{busy_s:g}", "python3", "-c", "while True: pass")
    requests = [Run(burn, check=False, timeout_s=busy_s + 30)] * busy
    with tempfile.TemporaryDirectory() as folder:
        record = Path(folder, "history.jsonl")
        async with environment_of(opened, opened.locate(Via.LAB)) as env:
            periods_s = {path: period_s / often for path, period_s in PERIOD_S.items()}
            # Here the clients are load. With a higher priority than the nodes they would take one of two
            # cores.
            settings = replace(env.clients(f"busy_{time.monotonic_ns():x}"), periods_s=periods_s,
                               ahead=False)
            with HistoryWriter(record) as written:
                log = Path(folder, "clients.log")
                async with client_process(env.client_prefix, settings, written, log) as clients:
                    await clients.ready()
                    await asyncio.gather(asyncio.sleep(busy_s), *(
                        node.ask(requests, together=True, timeout_s=busy_s + 60) for node in nodes.values()))
                    await clients.stop()
        outcomes = Counter(each.outcome.value for each in read(record).operations)
    shown = ", ".join(f"{count} {name}" for name, count in outcomes.items())
    print(f"client requests during saturation: {shown}", flush=True)


if __name__ == "__main__":
    raise SystemExit(main())
