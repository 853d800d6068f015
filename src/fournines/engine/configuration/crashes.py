"""Notice that an OpenStack daemon keeps crashing after a restart, and give it its former files back.

Most of these daemons are active for systemd before they have read their configuration, and stay up in their
service's list for another minute. So a gate does not tell that one has started, but its going idle does.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from fournines.blueprint import replies
from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import about
from fournines.blueprint.requests import (
    Failed,
    ReadFile,
    RemoveFile,
    Request,
    Run,
    Unit,
    UnitFacts,
    WriteFile,
)
from fournines.blueprint.steps import Step
from fournines.engine.configuration.watched import paths_in
from fournines.errors import NodeError, RequestFailed
from fournines.transport.node import Node

IDLE_S = 8.0   # Nova sleeps for 5 s before it exits
_IDLE_TICKS = 40   # hundredths of a second of CPU time within that
_BUSY_S = 60.0   # a daemon that has run for so long has started, however busy it is
_CRASHES = 2   # one may be due to another service's restart
_DOWN = ("activating", "deactivating", "failed")


class Crashed(NodeError):
    """A daemon does not run with its new files."""


class Watch:
    """One unit on one node, from its restart on."""

    def __init__(self, node: Node, unit: str) -> None:
        self._node, self._unit = node, unit
        self._starts: set[str] = set()
        self._started_at = self._busy_at = 0.0
        self._ticks = 0

    async def poll(self) -> Evaluation:
        """Whether it has finished starting, as far as can be seen. Raises ``Crashed``."""
        [reply] = await self._node.ask([UnitFacts((self._unit,))])
        facts = None if isinstance(reply, Failed) else replies.units(reply).get(self._unit)
        if facts is None:
            return Evaluation(None, about(self._node.name, "systemd does not answer"))
        now, start = asyncio.get_running_loop().time(), facts.since_monotonic_us
        if start not in self._starts:
            self._starts.add(start)
            self._started_at, self._busy_at, self._ticks = now, now, 0
        is_down = facts.active in _DOWN
        if len(self._starts) - 1 + is_down >= _CRASHES or facts.active == "failed":
            raise Crashed(self._node.name, f"{self._unit} crashes with its new files{await self._errors()}",
                          hint="it gets its former files back, and no further node is changed. Correct the "
                               f"cluster file; journalctl -u {self._unit} has more")
        has_started = not is_down and await self._is_idle(facts.main_pid, now)
        state = "has started" if has_started else "is starting"
        return Evaluation(has_started, about(self._node.name, f"{self._unit} {state}"))

    async def _is_idle(self, pid: str, now: float) -> bool:
        [reply] = await self._node.ask([ReadFile(f"/proc/{pid}/stat")])
        stat = None if isinstance(reply, Failed) else replies.content(reply)
        if stat is None:   # the unit has no main process
            return True
        name, _, rest = stat.rpartition(b")")
        ticks = sum(int(field) for field in rest.split()[11:13])   # utime and stime, see proc(5)
        if ticks - self._ticks > _IDLE_TICKS:
            self._busy_at, self._ticks = now, ticks
        # An API's gate is a request that it has answered.
        return b"(uwsgi" in name or now - self._busy_at >= IDLE_S or now - self._started_at >= _BUSY_S

    async def _errors(self) -> str:
        """The last lines of the journal that name an exception."""
        [reply] = await self._node.ask([Run((
            "journalctl", f"--unit={self._unit}", "--since=-5min", "--lines=3", "--output=cat", "--no-pager",
            r"--grep=CRITICAL|(Error|xceptions?\.\w+): "), check=False)])
        lines = [] if isinstance(reply, Failed) else replies.stdout(reply).splitlines()
        return "".join(f"\n{line}" for line in lines)


class FormerFiles:
    """What the watched restarts of one apply have replaced on one node, their stamps included."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._undo: dict[str, Request] = {}
        self._restarted: dict[str, set[str]] = {}

    async def keep(self, step: Step, requests: Sequence[Request]) -> bool:
        """Call it before the step sends these requests. Returns whether any of its files changes in this
        apply. A service's units share files, and the first to read one has read it before any wrote it."""
        paths = sorted(paths_in(requests))
        found = await self._node.ask([ReadFile(path) for path in paths])
        for path, reply in zip(paths, found, strict=True):
            if isinstance(reply, Failed):
                raise RequestFailed(self._node.name, f"read {path}: {reply.reason}")
            undo: Request = RemoveFile(path)
            if isinstance(reply, dict):
                undo = WriteFile(path, replies.content(reply) or b"", int(str(reply["mode"])),
                                 str(reply["owner"]), str(reply["group"]))
            self._undo.setdefault(path, undo)
        own = step.do[self._node.name]
        self._restarted[step.unit] = paths_in(own).intersection(self._undo)
        return any(isinstance(request, WriteFile) and request.path in self._undo for request in own)

    def restoring(self, unit: str) -> list[Request]:
        """The requests that undo its restart, and those of the units that share a changed file with it.
        Empty if that was done along with another unit."""
        changed = self._restarted.get(unit, set())
        units = [name for name, own in self._restarted.items() if own & changed]
        if not units:
            return []
        paths = {path for name in units for path in self._restarted.pop(name)}
        return [*(self._undo[path] for path in sorted(paths)), Unit("daemon-reload"),
                *(Unit("restart", name, 600.0) for name in units)]
