"""Strike: break, watch, and heal whatever happens; on one node, or on several at once."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import TypeAlias, TypeVar

from fournines.drills.faults.effects import Running, Sight
from fournines.drills.faults.injection import Intervention, undoing
from fournines.drills.faults.node_requests import LATE_S, TIMER_PREFIX, making_s
from fournines.drills.model.drill import MENDED_BY_PACEMAKER, Act, Drill, Effect, Fault
from fournines.drills.model.schedule import Deed
from fournines.drills.observe.environment import Place
from fournines.drills.run import actions, command
from fournines.drills.store.writer import DURING, RunFolder
from fournines.errors import Unreachable

Done = TypeVar("Done")
Look: TypeAlias = Callable[[Place, Effect, Intervention, Running | None], Awaitable[Sight]]


async def to_its_end(work: Awaitable[Done]) -> Done:
    """Finish ``work`` although we are cancelled meanwhile, however often; then be cancelled."""
    task = asyncio.ensure_future(work)
    cancelled = False
    while not task.done():
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError:
            if task.cancelled():
                raise
            cancelled = True
        except Exception:   # the task's own, raised again below
            break
    if cancelled and not task.exception():
        raise asyncio.CancelledError
    return task.result()


@dataclass(frozen=True, slots=True)
class Blow:
    """A fault on one node. ``before`` is its unit as it was, where it hits one; ``which`` says what makes the
    node the target."""

    fault: Fault
    deed: Intervention
    before: Running | None = None
    which: str = ""


@dataclass(slots=True)
class Striker:
    """What the strikes of one run share: where, which drill, its folder, who is told; ``stamp`` is in the
    names of its timers. ``deeds`` are all faults that were made, in their order."""

    place: Place
    drill: Drill
    folder: RunFolder
    tell: Callable[[str], None]
    stamp: str
    deeds: list[Deed] = field(default_factory=list)
    during_status: int | None = None

    async def strike(self, blows: Sequence[Blow], *, blocks: bool = False) -> tuple[Sight, float]:
        """Break, watch, heal whatever happens: what was seen of the faults, and when they were taken away.
        Each of ``blows`` is on another node. The same fault comes to all of its nodes at once, and the last
        one is the drill's own: what is before it is there first, and as long. Where that ``blocks``, the
        cluster is looked at meanwhile."""
        undos = tuple(undoing(blow.fault, blow.deed, self._timer(blow.deed)) for blow in blows)
        undos += self._wherever_it_went(undos)
        fault = blows[-1].fault
        try:
            effect = await self._inject(blows, undos)
            self.tell(f"watching for {self.drill.observe_s:g} s what clients notice")
            end_s = time.monotonic() + self.drill.observe_s
            if self.drill.during and self.during_status is None:
                self.tell(f"the fault stays until this command ends: {self.drill.during}")
                self.during_status = await command.run_command(self.drill.during)
            await asyncio.sleep(end_s - time.monotonic())
            if blocks:
                self.folder.write_health(DURING, await self.place.health())
            mended = self.drill.mended or (self.place.has_pacemaker and fault.effect in MENDED_BY_PACEMAKER)
            if effect.shown and not mended:
                effect = await self._sight(actions.look, blows)
        finally:
            healed_s = time.monotonic()
            self.deeds = [each if math.isfinite(each.undone_s) else replace(each, undone_s=healed_s)
                          for each in self.deeds]
            await to_its_end(self._heal(undos))
        return effect, healed_s

    def _wherever_it_went(self, undos: Sequence[Intervention]) -> tuple[Intervention, ...]:
        """A volume that Pacemaker has moved meanwhile has what fills it on the node that mounts it now, whose
        own timer takes it away."""
        hit = {undo.target for undo in undos}
        return tuple(dict.fromkeys(replace(undo, target=node.name) for undo in undos
                                   if undo.act is Act.EMPTY and self.place.has_pacemaker
                                   for node in self.place.cluster.controllers if node.name not in hit))

    def _timer(self, deed: Intervention) -> str:
        return "" if actions.is_outside(deed.act) else f"{TIMER_PREFIX}{self.stamp}"

    async def _inject(self, blows: Sequence[Blow], undos: Sequence[Intervention]) -> Sight:
        self.folder.arm(undos)
        lasts_s = max(self.drill.observe_s, command.LIMIT_S if self.drill.during else 0.0) + LATE_S + max(
            0.0 if actions.is_outside(blow.deed.act) else making_s(blow.deed) for blow in blows)
        await to_its_end(actions.at_once(actions.arm(self.place, undo, lasts_s) for undo in undos))
        for _, alike in groupby(blows, lambda blow: blow.fault):
            deeds = []
            for blow in alike:
                self.tell(f"{blow.deed}: {', '.join(filter(None, (blow.deed.target, blow.which)))}")
                self._note(blow.deed, undos)
                deeds.append(blow.deed)
            # To its end even when cancelled: healing must not overtake a fault that is still being made.
            await to_its_end(actions.at_once(actions.inject(self.place, deed) for deed in deeds))
        return await self._sight(actions.await_effect, blows)

    def _note(self, deed: Intervention, undos: Sequence[Intervention]) -> None:
        """That it is made now."""
        undo = next(str(each) for each in undos if each.target == deed.target)
        self.deeds.append(Deed(str(deed), undo, deed.target, time.monotonic(), math.inf))

    async def _sight(self, look: Look, blows: Sequence[Blow]) -> Sight:
        """Of every one of them, for none may be missing."""
        sights = await actions.at_once(look(self.place, blow.fault.effect, blow.deed, blow.before)
                                      for blow in blows)
        told = [f"{blow.deed.target}: {sight.because}" if len(blows) > 1 else sight.because
                for blow, sight in zip(blows, sights, strict=True)]
        return Sight(all(sight.shown for sight in sights), "; ".join(told))

    async def _heal(self, undos: Sequence[Intervention]) -> None:
        """All at once: machines that need each other to begin must not be waited for one after the other."""
        for undo in undos:
            self.tell(f"{undo}: {undo.target}")
        healed = await asyncio.gather(*(actions.heal(self.place, undo) for undo in undos),
                                      return_exceptions=True)
        for undo, outcome in zip(undos, healed, strict=True):
            if isinstance(outcome, Unreachable) and undo.timer:
                self.tell(f"{undo.target} does not answer: its timer {undo.timer} takes the fault away")
        for outcome in healed:
            if isinstance(outcome, BaseException):
                raise outcome
        self.folder.disarm()
