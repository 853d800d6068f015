"""Checks for leftovers and side effects of a drill.

Its rules, timers and files must be gone, and the configuration unchanged. No unit may have failed, and no
process may have crashed or run out of memory. No data directory may be nearly full, and Galera's view may not
have changed more often than the fault explains.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from fournines.blueprint.replies import ended
from fournines.blueprint.requests import FileFacts, JsonValue, Reply, Request, Run
from fournines.drills.checkers.majorities import View
from fournines.drills.faults.node_requests import TABLE, TIMER_PREFIX
from fournines.drills.model.drill import Act, Fault
from fournines.drills.model.verdict import Verdict
from fournines.engine.compile import Blueprint
from fournines.errors import Unreachable
from fournines.layers.ceph import standby
from fournines.layers.mariadb.artifacts import MARIADB_UNIT
from fournines.layers.pacemaker.units import COROSYNC_UNIT, PACEMAKER_UNIT
from fournines.layers.pacemaker.watchdog import UNIT as SBD_UNIT
from fournines.transport.node import Node

FULL_PERCENT = 95
DATA = ("/var/lib/mysql", "/var/lib/rabbitmq", "/var/lib/glance", "/var/log")
# These signals indicate bugs. Drills and watchdogs send SIGKILL.
TROUBLE = ("dumped core|oom-kill|Out of memory|Failed with result 'core-dump'|"
           "code=(killed|dumped), status=[0-9]+/(SEGV|ABRT|BUS|ILL|FPE|SYS)")
_VIEWS_OF_A_MEMBER = 4   # leaving and joining, and two more for a partition or a restart


@dataclass(frozen=True, slots=True)
class Traces:
    """The state of one node."""

    digests: Mapping[str, str | None]
    """The SHA-256 of each managed file, or None if it is missing."""
    left: tuple[str, ...] = ()
    """A drill's rules, timers and files."""
    failed: tuple[str, ...] = ()
    """Failed units."""
    trouble: tuple[str, ...] = ()
    """Journal lines about crashes since the drill began."""
    full: tuple[str, ...] = ()
    """Directories that are nearly full."""


Lines = tuple[str, ...]
Everywhere = Mapping[str, Traces | None]
"""The state of each node, or None if it did not respond."""


def configuration_of(blueprint: Blueprint) -> dict[str, tuple[str, ...]]:
    """The paths of the managed files on each node."""
    return {node: tuple(file.path for file in files) for node, files in blueprint.files.items()}


async def traces(nodes: Mapping[str, Node], configuration: Mapping[str, Sequence[str]],
                 since_s: float) -> dict[str, Traces | None]:
    """Read every node's state, with the last ``since_s`` seconds of its journal."""
    async def probe(name: str) -> Traces | None:
        try:
            replies = await nodes[name].ask(_requests(configuration.get(name, ()), since_s))
        except Unreachable:
            return None
        return _read(replies)

    found = await asyncio.gather(*map(probe, nodes))
    return dict(zip(nodes, found, strict=True))


def _requests(paths: Sequence[str], since_s: float) -> tuple[Request, ...]:
    units = ("systemctl", "list-units", "--all", "--plain", "--no-legend")
    return (
        FileFacts(tuple(paths)),
        Run(("nft", "list", "tables"), check=False),
        Run(("find", "/run/systemd/system", *DATA, "-maxdepth", "2", "-name", "*fournines-drill*"),
            check=False),
        Run((*units, f"{TIMER_PREFIX}*"), check=False),
        Run((*units, "--state=failed"), check=False),
        Run(("journalctl", "--quiet", "--output=cat", f"--since=-{max(1, round(since_s))}s",
             f"--grep={TROUBLE}"), check=False),
        Run(("df", "--output=pcent,target", *DATA), check=False),   # not all of them are on every node
    )


def _read(replies: Sequence[Reply]) -> Traces | None:
    """None if any request failed."""
    facts, tables, files, timers, failed, trouble, full = replies
    if not isinstance(facts, dict):
        return None
    found = [lines_of(tables), lines_of(files, silent=False), lines_of(timers), lines_of(failed),
             lines_of(trouble), lines_of(full, silent=False)]
    if any(lines is None for lines in found):
        return None
    return _traces(facts, *(lines or () for lines in found))


def _traces(facts: Mapping[str, JsonValue], tables: Lines, files: Lines, timers: Lines, failed: Lines,
            trouble: Lines, full: Lines) -> Traces:
    digests = {path: str(each["sha256"]) if isinstance(each, dict) else None for path, each in facts.items()}
    return Traces(
        digests, left=tuple(line for line in (*tables, *files, *timers)
                               if TABLE in line or "fournines-drill" in line),
        failed=tuple(line.split()[0] for line in failed), trouble=trouble,
        full=tuple(dict.fromkeys(f"{target} is {percent}" for percent, target in map(str.split, full[1:])
                                 if percent.rstrip("%").isdigit() and int(percent[:-1]) >= FULL_PERCENT)))


def lines_of(reply: Reply, *, silent: bool = True) -> Lines | None:
    """The command's output, or None if it failed.

    Exit status 1 is normal: with ``silent`` it means no match, and without it a missing directory.
    """
    done = ended(reply)
    if done is None or done.code not in (0, 1):
        return None
    if silent and done.code and done.stderr.strip():
        return None
    return tuple(line.strip() for line in done.stdout.splitlines() if line.strip())


def left_as_found(before: Everywhere, after: Everywhere) -> Verdict:
    """Whether nothing of the drill is left and no managed file has changed."""
    question = "the drill leaves nothing behind"
    wrong = []
    for node, now in after.items():
        was = before.get(node)
        if now is None:
            continue
        wrong += [f"{node}: {line}" for line in now.left]
        if was is not None:
            wrong += [f"{node}: {path} has changed" for path, digest in now.digests.items()
                      if was.digests.get(path) != digest]
    if wrong:
        return Verdict(question, False, f"{len(wrong)} leftovers", tuple(wrong))
    if silent := [node for node in after if after[node] is None or before.get(node) is None]:
        return Verdict(question, None, f"could not be checked: {', '.join(silent)}")
    count = sum(len(now.digests) for now in after.values() if now is not None)
    return Verdict(question, True, f"no rule or timer is left, and {count} files are unchanged")


def nothing_broke(before: Everywhere, after: Everywhere, hit: Collection[str] = ()) -> Verdict:
    """Whether no further unit failed, nothing crashed or ran out of memory, and no disk filled up.

    Journal lines about the units in ``hit`` are expected. So are failed copies to a standby site, which fail
    whenever it is away, and are repeated within minutes. ``verify`` reports their lag.
    """
    question = "nothing else failed"
    wrong = []
    for node, now in after.items():
        was = before.get(node)
        if now is not None:
            known = was or Traces({})
            wrong += [f"{node}: {unit} has failed" for unit in now.failed
                      if unit not in (*known.failed, *standby.JOB_UNITS)]
            told = [line for line in now.trouble if not any(unit in line for unit in hit)]
            full_before = set(map(_directory, known.full))   # the percentage may have changed
            told += [line for line in now.full if _directory(line) not in full_before]
            wrong += [f"{node}: {line}" for line in told]
    if wrong:
        return Verdict(question, False, wrong[0] + (f" and {len(wrong) - 1} more" if wrong[1:] else ""),
                       tuple(wrong))
    if silent := [node for node, now in after.items() if now is None]:
        return Verdict(question, None, f"could not be checked: {', '.join(silent)}")
    return Verdict(question, True, "no unit has failed, no core was dumped, no disk became full")


def _directory(full: str) -> str:
    """The directory in an entry of ``Traces.full``."""
    return full.rpartition(" is ")[0]


def calm(faults: Sequence[Fault], views: Mapping[str, Sequence[View]]) -> Verdict:
    """Whether Galera's view changed no more often than the faults explain. Each change pauses writes."""
    question = "the database changes its view no more often than the fault explains"
    numbers = [int(item.view.rpartition(":")[2]) for of_node in views.values()
               for item in of_node if item.view]
    if not numbers:
        return Verdict(question, None, "no node reported its view")
    changes, allowed = max(numbers) - min(numbers), sum(map(views_explained, faults))
    return Verdict(question, changes <= allowed, f"{changes} changes, and the faults explain {allowed}")


def views_explained(fault: Fault) -> int:
    """0 for a process other than the database, unless losing it gets the node fenced: Corosync, Pacemaker and
    sbd.
    """
    process = {Act.KILL, Act.HANG, Act.STOP, Act.RESTART, Act.LIMIT, Act.MISCONFIGURE,
               Act.EXPIRE_CERTIFICATE}
    fences = fault.inject in (Act.KILL, Act.HANG) and fault.unit in (COROSYNC_UNIT, PACEMAKER_UNIT, SBD_UNIT)
    if fault.inject in process and fault.unit != MARIADB_UNIT and not fences:
        return 0
    return _VIEWS_OF_A_MEMBER
