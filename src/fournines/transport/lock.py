"""The cluster's lock, which excludes runs from other directories and machines.

The agent on each controller holds a file lock. It ends with the connection, so a killed run leaves nothing
behind, and after ``LEASE_S`` without a renewal, so neither does a machine that died.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import ClassVar

from fournines.blueprint.requests import Failed, Request
from fournines.errors import Refused, RequestFailed, Unreachable
from fournines.transport.node import Node

FILE = "/run/fournines.lock"
LEASE_S = 120.0
"""Longer than a round of renewals that waits for a hanging node."""
RENEW_EVERY_S = 5.0
GRACE_S = 3.0
"""How long to wait for the agents of a run that has just ended."""
_RETRY_S = 0.1


@dataclass(frozen=True, slots=True)
class HoldLock(Request):
    """Take or renew a lock, until the agent exits or ``lease_s`` have passed. It is never part of a plan.

    Reply ``{"held": bool, "last": text}``. ``last`` is the present or latest holder before this request, and
    is empty if there has been none since the node booted.
    """

    verb: ClassVar[str] = "hold_lock"
    path: str
    holder: str
    lease_s: float

    def describe(self) -> str:
        return f"lock {self.path}"


@asynccontextmanager
async def cluster_lock(controllers: Iterable[Node], holder: str) -> AsyncIterator[None]:
    """Take the lock on every controller that answers, and renew it during the block. Close them afterwards.

    ``holder`` describes this run and no other. Raises ``Refused`` if another run holds the lock on any
    controller. If another run takes it over, the block is cancelled and ``Refused`` is raised.
    """
    request = HoldLock(FILE, holder, LEASE_S)
    nodes = sorted(controllers, key=lambda node: node.name)
    # In one order, so that the run that gets the first gets them all.
    taken = [await _take(node, request) for node in nodes]
    task, loop = asyncio.current_task(), asyncio.get_running_loop()
    successor: asyncio.Future[str] = loop.create_future()

    async def keep() -> None:
        successor.set_result(await _renew_until_lost(nodes, request, was_held=any(taken)))
        if task is not None:
            task.cancel()

    keeping = asyncio.create_task(keep(), name="renew the cluster's lock")
    try:
        yield
    except asyncio.CancelledError:
        if not successor.done():
            raise
    finally:
        keeping.cancel()
        await asyncio.gather(keeping, return_exceptions=True)
    if successor.done():
        if task is not None:
            task.uncancel()
        raise Refused(f"stopped, because another run has taken the cluster's lock: {successor.result()}",
                      hint="this run was suspended or cut off from the controllers. When the other has "
                           "ended, run the same command again")


async def _ask(node: Node, request: HoldLock) -> tuple[bool, str]:
    """Whether the lock is ours there now, and its last holder."""
    [reply] = await node.ask([request])
    if not isinstance(reply, dict):
        raise RequestFailed(node.name, f"cannot {request.describe()}: "
                                       f"{reply.reason if isinstance(reply, Failed) else reply}",
                            hint="nothing was changed. Fix the cause, then run the same command again")
    return bool(reply["held"]), str(reply["last"])


async def _take(node: Node, request: HoldLock) -> bool:
    """False for an unreachable node. It is left to the plan, which knows whether it can do without."""
    clock = asyncio.get_running_loop().time
    give_up = clock() + GRACE_S
    while True:
        try:
            held, last = await _ask(node, request)
        except Unreachable:
            return False
        if held:
            return True
        if clock() >= give_up:
            raise Refused(f"another run is under way: {last or 'it has just started'}",
                          hint="wait for it to end, or stop it with Ctrl-C where it runs. If that machine "
                               f"has died, {node.name} frees the lock within {request.lease_s:g} s")
        await asyncio.sleep(_RETRY_S)


async def _renew_until_lost(nodes: Sequence[Node], request: HoldLock, *, was_held: bool) -> str:
    """Return the run that has taken over. A controller that has rebooted is locked again.

    A run that was refused may have held a rebooted controller for a moment. So the lock is lost only when no
    controller names this run any more. Until this run has held it once, a run that has ended does not count.
    """
    while True:
        await asyncio.sleep(RENEW_EVERY_S)
        answers = await asyncio.gather(*(_ask(node, request) for node in nodes), return_exceptions=True)
        known = [each for each in answers if isinstance(each, tuple)]
        holders = [last for held, last in known if last and (was_held or not held)]
        if holders and request.holder not in holders:
            return holders[0]
        was_held = was_held or any(held for held, _ in known)
