"""Count the failovers that the derived timers cause when nothing has failed.

It injects stalls that busy or virtualized machines have. Each controller is frozen in turn, as by a long
garbage collection or CPU steal. Then all nodes saturate the CPUs while clients send more requests than in a
drill. On a cloud, tenants' jobs can follow.

Every alarm is false. These count: a VIP moves or is yielded; systemd's watchdog kills Keepalived or the VRRP
quorum daemon; HAProxy marks a server down; a synthetic API check fails; Galera suspects a member; a broker is
declared down or restarted by its watchdog; a memcached is flushed; an OSD is marked down; BFD loses a
chassis; Ceph's monitors, etcd or an OVN database hold an election.

Needs root, and builds the file's lab first.
"""

from __future__ import annotations

import argparse
import asyncio
import csv
import io
import os
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from fournines.blueprint.requests import Failed, JsonValue, Request, Run, UnixAsk
from fournines.drills.clients.history import HistoryWriter, read
from fournines.drills.clients.process import client_process
from fournines.drills.model.settings import PERIOD_S
from fournines.lab.drivers.cgroups import ControlGroup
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
FOURNINES = (sys.executable, "-m", "fournines")
SETTLE_S = 8.0        # longer than the slowest alarm takes to show
PUNCTUAL = -20        # this script's niceness during a freeze
QUIET_S = 60.0
BUSY_PROCESSES = 4    # default per node; three nodes share the host's CPUs
MORE_OFTEN = 10.0     # default request rate, relative to a drill's
NO_MEMBERS = ("reached_", "with_")   # HAProxy's reachability checks, for which down is a normal result
# Each alarm is counted from a log or from a counter on the node.
JOURNAL = ("journalctl", "-o", "cat", "-u")
CEPH_LOG = "/var/log/ceph/ceph.log"


def _lines(pattern: str, *logs: str) -> Run:
    return Run(("grep", "-shE", pattern, *logs), check=False)


def _queries(node: str) -> Mapping[str, Request]:
    return {
        "VIP moved": Run((*JOURNAL, "keepalived", "-g", "Entering MASTER STATE"), check=False),
        "VIP yielded": Run((*JOURNAL, VRRP_QUORUM, "-g", "yields the VIP"), check=False),
        "killed as hung": Run((*JOURNAL, "keepalived", "-u", VRRP_QUORUM, "-g", "Watchdog timeout"),
                              check=False),
        "HAProxy member down": UnixAsk(SOCKET, b"show stat -1 4 -1\n"),
        "synthetic check failed": Run((*JOURNAL, AGENT_CHECK, "-g", "does not serve"), check=False),
        "Galera member suspected": Run((*JOURNAL, "mariadb", "-g", "suspecting node"), check=False),
        "broker declared down": _lines("node rabbit@[^ ]+ down:", f"/var/log/rabbitmq/rabbit@{node}.log"),
        "broker restarted": Run((*JOURNAL, BROKER_WATCHDOG, "-g", "^this broker"), check=False),
        "cache flushed": Run((*JOURNAL, CACHE_WATCHDOG, "-g", "^flushed"), check=False),
        "OSD marked down": _lines(f" mon.{node} .* osd[.][0-9]+ failed", CEPH_LOG),
        "monitor election": _lines(f" mon.{node} .* is new leader", CEPH_LOG),
        "BFD session down": _lines("BFD state change.*up.*->.*down", "/var/log/openvswitch/ovs-vswitchd.log"),
        "OVSDB election": _lines("elected leader", "/var/log/ovn/ovsdb-server-nb.log",
                                 "/var/log/ovn/ovsdb-server-sb.log"),
        "etcd election": Run((*JOURNAL, "etcd", "-g", "became leader"), check=False),
    }


def main() -> int:
    """Build the lab, then stall it."""
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("stalls", nargs="?", type=int, default=10,
                        help="freezes of each length, on each controller")
    parser.add_argument("--file", type=Path, default=EXAMPLE, help="the cluster file")
    parser.add_argument("--freeze-ms", nargs="+", type=int, default=[200, 500, 1000], metavar="MS",
                        help="the lengths of the freezes")
    parser.add_argument("--jobs-min", type=float, default=0.0, metavar="MINUTES",
                        help="how long a tenant's jobs run beside a drill's clients")
    parser.add_argument("--busy-min", type=float, default=1.0, metavar="MINUTES", help="how long to saturate")
    parser.add_argument("--busy", type=int, default=BUSY_PROCESSES, metavar="PROCESSES",
                        help="busy processes per node during saturation")
    parser.add_argument("--often", type=float, default=MORE_OFTEN, metavar="TIMES",
                        help="request rate during saturation, relative to a drill's")
    options = parser.parse_args()
    subprocess.run([*FOURNINES, "lab", "up", options.file], check=True)
    return asyncio.run(_stall_all(options))


async def _stall_all(options: argparse.Namespace) -> int:
    """Run every kind of stall. Print one line for each, then the total."""
    opened = open_cluster(options.file)
    busy_s, busy, often = options.busy_min * 60, options.busy, options.often
    total = 0
    async with connected(opened.locate(Via.LAB), opened.cluster) as nodes:
        count = partial(_count, nodes, [node.name for node in opened.cluster.controllers])
        total += await count("quiet", 1, lambda: asyncio.sleep(QUIET_S))
        for stall_ms in options.freeze_ms if options.stalls else ():
            for node in opened.cluster.controllers:
                lengths_s: list[float] = []
                total += await count(f"{node.name} frozen for {stall_ms} ms", options.stalls,
                                     partial(_freeze, opened, node.name, stall_ms / 1000, lengths_s))
                print(f"the longest took {max(lengths_s) * 1000:.0f} ms", flush=True)
        if busy_s:
            what = f"{busy} busy processes per node and clients {often:g} times as often, for {busy_s:g} s"
            total += await count(what, 1, lambda: _saturate(opened, nodes, busy_s, busy, often))
        if options.jobs_min:
            total += await count(f"a tenant's jobs for {options.jobs_min:g} min", 1,
                                 partial(_run_jobs, options.file, options.jobs_min * 60))
    print(f"false alarms: {total}")
    return 0


async def _count(nodes: Mapping[str, Node], controllers: Collection[str], what: str, times: int,
                 stall: Callable[[], Awaitable[None]]) -> int:
    before = await _alarms(nodes, controllers)
    for _ in range(times):
        await stall()
        await asyncio.sleep(SETTLE_S if times > 1 else 0)
    await asyncio.sleep(SETTLE_S)
    after = await _alarms(nodes, controllers)
    seen = {alarm: after[alarm] - before[alarm] for alarm in after}
    shown = ", ".join(f"{alarm} {count}" for alarm, count in seen.items() if count)
    print(f"{what}, {times} times: {shown or 'no alarm'}", flush=True)
    return sum(seen.values())


async def _alarms(nodes: Mapping[str, Node], controllers: Collection[str]) -> dict[str, int]:
    """The count of each alarm so far, summed over all nodes."""
    total: dict[str, int] = {}
    for node in nodes.values():
        queries = dict(_queries(node.name))
        if node.name not in controllers:
            del queries["HAProxy member down"]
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


async def _run_jobs(file: Path, for_s: float) -> None:
    """The drill prints its own report. Its uploads and its server would take the CPU from the jobs."""
    skipped = [f"--skip={path}" for path in ("images", "transfer", "server")]
    drill = await asyncio.create_subprocess_exec(*FOURNINES, "drill", "run", "no-fault", file, "--jobs",
                                                 "--watch", f"{for_s:g}s", *skipped)
    await drill.wait()


async def _freeze(opened: Opened, node: str, stall_s: float, lengths_s: list[float]) -> None:
    """Only its processes stop. The lab's own freeze also cuts the links, which can add a second."""
    group, niceness = ControlGroup(opened.cluster.name, node), os.getpriority(os.PRIO_PROCESS, 0)
    os.setpriority(os.PRIO_PROCESS, 0, PUNCTUAL)
    began_s = time.monotonic()
    try:
        group.freeze()
        await asyncio.sleep(began_s + stall_s - time.monotonic())
    finally:
        group.thaw()
        lengths_s.append(time.monotonic() - began_s)
        os.setpriority(os.PRIO_PROCESS, 0, niceness)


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
