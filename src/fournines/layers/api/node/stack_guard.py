#!/usr/bin/python3
"""Mark the stacks of dead Heat engines as failed.

    stack_guard.py SETTINGS

An engine acknowledges a task before it works on it. If it dies, no other engine takes the task over, and the
stack stays IN_PROGRESS even after its timeout. This daemon finds such stacks, and runs upstream's
``heat-manage reset_stack_status`` on them. It only reads the database.

An engine is dead once it has missed ``MISSED`` heartbeats that another engine did record. No clock is
involved, and an outage of the database, which silences all engines, fails no stack.

Installed as /usr/lib/fournines/stack_guard.py. SETTINGS has the arguments of ``pymysql.connect`` as JSON.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pymysql

MISSED = 6
POLL_S, SQL_TIMEOUT_S = 5.0, 10
RESET = ("timeout", "300", "heat-manage", "reset_stack_status")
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


class Engines:
    """Follows the heartbeats from one reading to the next."""

    def __init__(self) -> None:
        self._last: dict[str, object] = {}
        self._silent_s: dict[str, Counter[str]] = {}
        """For each engine, the time since its last heartbeat, as the heartbeats of each other engine tell."""

    def dead(self, state: State) -> set[str]:
        """Take in a reading, and return the dead engines. Heat may already have deleted their records."""
        beats = {engine: beat for engine, (beat, _) in state.heartbeats.items()}
        beating = {engine: interval_s for engine, (beat, interval_s) in state.heartbeats.items()
                   if self._last.get(engine, beat) != beat}
        self._last = beats
        self._silent_s = {engine: self._silent_s[engine] + Counter(beating)
                          if engine in self._silent_s and engine not in beating else Counter()
                          for engine in {*beats, *(engine for _, engine in state.locks)}}
        intervals_s = {engine: interval_s for engine, (_, interval_s) in state.heartbeats.items()}
        longest_s = max(intervals_s.values(), default=0)
        return {engine for engine, told in self._silent_s.items()
                if any(seconds >= MISSED * intervals_s.get(engine, longest_s) for seconds in told.values())}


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


def main(settings: str) -> None:
    """Watch until stopped. A lasting database error is logged once."""
    arguments, engines, logged = json.loads(Path(settings).read_text(encoding="utf-8")), Engines(), ""

    def find() -> set[str]:
        state = read(arguments)
        return abandoned(state, engines.dead(state))

    while True:
        try:
            for stack in sorted(find()):
                outcome = reset(stack, lambda: stack in find())  # noqa: B023 - called within this iteration
                print(f"the engine of stack {stack} is dead: {outcome}", flush=True)
            logged = ""
        except pymysql.MySQLError as error:
            if logged != str(error):
                logged = str(error)
                print(f"cannot read Heat's database: {error}", flush=True)
        time.sleep(POLL_S)


if __name__ == "__main__":
    main(sys.argv[1])
