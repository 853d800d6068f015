"""Mark the stacks of dead Heat engines as failed, for the work watchdog.

A stack whose engine has died stays IN_PROGRESS even after its timeout. This finds such stacks, and runs
upstream's ``heat-manage reset_stack_status`` on them. It only reads the database.

An engine is dead once it has missed ``MISSED`` heartbeats that another engine did record. Each start gives an
engine a new ID, so this holds whether or not its controller lives.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

import pymysql

from fournines.on_node.lib import daemon
from fournines.on_node.lib.daemon import log
from fournines.on_node.openstack.heartbeats import Heartbeats

MISSED = 6
SQL_TIMEOUT_S = 10
RESET_S = 300
RESET = ("timeout", f"{RESET_S}", "setpriv", "--reuid=heat", "--regid=heat", "--init-groups",
         "heat-manage", "reset_stack_status")
PROMPT = "Continue ?"


@dataclass(frozen=True)
class State:
    """One reading of the database."""

    heartbeats: Mapping[str, tuple[object, int]]
    """Each engine's last heartbeat, and the seconds between two of them."""
    parents: Mapping[str, str | None]
    """Each stack in progress, with the stack that it is nested in."""
    locks: Collection[tuple[str, str]]
    """A stack and an engine for each resource that is being worked on."""


class Engines(Heartbeats):
    """Heat's engines."""

    def dead(self, state: State) -> set[str]:
        """Take in a reading, and return the dead engines. Heat may already have deleted their records."""
        self.observe(state.heartbeats, (engine for _, engine in state.locks))
        intervals_s = {engine: interval_s for engine, (_, interval_s) in state.heartbeats.items()}
        longest_s = max(intervals_s.values(), default=0)
        return {engine for engine, silent_s in self.silent_s().items()
                if silent_s and silent_s >= MISSED * intervals_s.get(engine, longest_s)}


def abandoned(state: State, dead: Collection[str]) -> set[str]:
    """The stacks that wait for a dead engine. A reset includes nested stacks, so none of those may have a
    resource that a live engine still works on."""
    busy: set[str] = set()
    for stack, engine in state.locks:
        each = None if engine in dead else stack
        while each and each not in busy:
            busy.add(each)
            each = state.parents.get(each)
    return {stack for stack, _ in state.locks} - busy


def read(arguments: Mapping[str, Any]) -> State:
    """All three queries see one snapshot. Raises MySQLError."""
    connection = pymysql.connect(**arguments, connect_timeout=SQL_TIMEOUT_S, read_timeout=SQL_TIMEOUT_S,
                                 write_timeout=SQL_TIMEOUT_S)
    with connection, connection.cursor() as cursor:
        cursor.execute("SELECT engine_id, updated_at, report_interval FROM service WHERE deleted_at IS NULL")
        heartbeats = {engine: (beat, interval_s) for engine, beat, interval_s in cursor.fetchall()}
        cursor.execute("SELECT id, owner_id FROM stack WHERE status = 'IN_PROGRESS' AND deleted_at IS NULL")
        parents = dict(cursor.fetchall())
        cursor.execute("SELECT stack_id, engine_id FROM resource JOIN stack ON stack.id = stack_id"
                       " WHERE stack.status = 'IN_PROGRESS' AND stack.deleted_at IS NULL"
                       " AND engine_id IS NOT NULL")
        return State(heartbeats, parents, cursor.fetchall())


def reset(stack: str, is_still_abandoned: Callable[[], bool]) -> str:
    """Fail one stack, and describe the outcome. heat-manage takes seconds to start, in which the stack's
    owner may have updated it. So its question is answered from a new reading."""
    with subprocess.Popen((*RESET, stack), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          env={"PATH": os.environ["PATH"], "PYTHONUNBUFFERED": "1"}) as process:
        agreed = any(PROMPT in line for line in process.stdout or ()) and is_still_abandoned()
        process.communicate("y\n" if agreed else "n\n")
    if process.returncode:
        return f"heat-manage exited with {process.returncode}"
    return "marked as failed" if agreed else "it has changed meanwhile, so it is left alone"


def fail_abandoned(arguments: Mapping[str, Any], engines: Engines) -> None:
    """One poll. ``arguments`` are those of ``pymysql.connect``. Raises MySQLError."""
    def find() -> set[str]:
        state = read(arguments)
        return abandoned(state, engines.dead(state))

    for stack in sorted(find()):
        daemon.allow(RESET_S)
        outcome = reset(stack, lambda: stack in find())  # noqa: B023 - called within this iteration
        log.warning(f"the engine of stack {stack} is dead: {outcome}")
