"""``fence test``: power-cycle a member through each fencing level, and check which machine restarted."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import partial

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.blueprint.requests import Failed, Reply, Request
from fournines.cluster.fencing_speed import power_action_s
from fournines.engine.compile import Blueprint
from fournines.engine.observe import observe
from fournines.engine.verify import missing
from fournines.engine.wait import wait_until
from fournines.engine.wait_healthy import check
from fournines.errors import FourninesError, GateTimeout, Interrupted, Refused, Unreachable
from fournines.layers.host.maintenance import BOOT_ID, boot_ids
from fournines.layers.pacemaker import power_cycle
from fournines.layers.pacemaker.power_cycle import Level, PowerCycles, Switch
from fournines.operations.context import Notify, Opened, ignore
from fournines.operations.operation import Context, Local, Operation, Stage
from fournines.transport.node import Node

SILENT_S = 10.0   # a machine that does not answer in this time counts as off


@dataclass(frozen=True, slots=True)
class LevelResult:
    """The outcome of one power cycle."""

    level: int
    devices: tuple[str, ...]
    off_s: float = 0.0
    """How long the slowest device needed to power off."""
    problem: str = ""
    """Empty if the level passed."""
    remedy: str = ""
    warning: str = ""


class LevelFailed(FourninesError):
    """A level did not power-cycle the right machine."""


def fence_test(planned: PowerCycles, *, boot_within_s: float, on_progress: Notify = ignore,
               on_result: Callable[[LevelResult], None] = ignore) -> Operation:
    """One stage for each level. The first that fails raises ``LevelFailed``.

    A repeated run tests every level again, because the cabling or the cluster file may have changed.
    """
    async def cycle(level: Level, context: Context) -> None:
        test = FenceTest(replace(planned, levels=(level,)), context.blueprint, context.nodes, boot_within_s,
                         power_action_s(context.opened.cluster), on_progress, context.stop)
        try:
            (result,) = await test.run()
        except Interrupted as stopped:
            on_progress(stopped.hint)
            raise
        context.result[f"level {level.number}"] = asdict(result)
        on_result(result)
        if result.problem:
            raise LevelFailed(f"level {level.number} failed: {result.problem}", hint=result.remedy)

    async def stages(context: Context) -> Sequence[Stage]:
        await _refuse_unless_spare(context.blueprint, context.nodes, planned.node)
        return [Local(f"level {level.number}: {', '.join(map(_named, level.switches))}",
                      partial(cycle, level)) for level in planned.levels]

    return Operation(f"fence test {planned.node}", stages, f"Power {planned.node} off and on?")


def power_cycles(opened: Opened, node: str) -> PowerCycles:
    """The levels of the node, from the cluster file. Raises ``Refused`` if none switches its power."""
    if "membership" not in opened.cluster.layers:
        raise Refused(f"the cluster {opened.cluster.name} has no fencing",
                      hint="only clusters with the layer membership have fencing devices")
    return power_cycle.plan(opened.site(opened.store()), node)


async def _refuse_unless_spare(blueprint: Blueprint, nodes: Mapping[str, Node], node: str) -> None:
    for each in blueprint.members:
        if node in each.nodes and len(each.nodes) <= each.needs:
            raise Refused(f"the layer {each.layer} needs all its members, so it would stop without {node}",
                          hint=f"in a maintenance window, test by hand: stonith_admin --reboot {node}")
    if problems := missing(await check(blueprint, nodes, 0.0, None)):
        raise Refused(f"the cluster is not healthy: {problems[0]}",
                      hint="nothing was changed. See fournines verify")


@dataclass(frozen=True, slots=True)
class FenceTest:
    """One run of a plan."""

    planned: PowerCycles
    blueprint: Blueprint
    nodes: Mapping[str, Node]
    boot_within_s: float
    acts_within_s: float
    tell: Callable[[str], None]
    stop: asyncio.Event = field(default_factory=asyncio.Event)

    async def run(self) -> tuple[LevelResult, ...]:
        await _refuse_unless_spare(self.blueprint, self.nodes, self.planned.node)
        results = []
        for level in self.planned.levels:
            results.append(await self._level(level))
            if results[-1].problem:
                break
        return tuple(results)

    async def _level(self, level: Level) -> LevelResult:
        node, before = self.planned.node, await self._boot_ids()
        if silent := [name for name in self.nodes if name not in before]:
            raise Refused(f"{', '.join(silent)} does not answer", hint="see fournines status")
        await self._leave()
        off_s, failed = await self._power_off(level)
        during = await self._boot_ids()
        not_on = await self._power_on(level, during)
        hit = [name for name in before if during.get(name) != before[name]]
        if node not in hit:
            self.tell(f"{node}: start Pacemaker again")
            not_on = not_on or _failure(await self._ask(node, power_cycle.REJOIN))
        problem, remedy = _verdict(node, hit, failed)
        if not_on:
            problem = "; ".join(filter(None, (problem, not_on)))
            remedy = remedy or f"power {node} on by hand"
        elif not problem:
            problem, remedy = await self._recovered(before)
        return LevelResult(level.number, tuple(each.name for each in level.switches), round(off_s, 1),
                           problem, remedy, "" if problem else self._too_slow(off_s))

    async def _leave(self) -> None:
        node = self.planned.node
        self.tell(f"{node}: stop Pacemaker and Corosync, which moves its resources away")
        for request in power_cycle.LEAVE:
            problem = _failure(await self._ask(node, request))
            if problem or self.stop.is_set():
                await self._ask(node, power_cycle.REJOIN)
                hint = "no power was switched. See fournines status"
                raise Refused(f"{node}: {problem}", hint=hint) if problem \
                    else Interrupted("interrupted", hint=hint)

    async def _power_off(self, level: Level) -> tuple[float, str]:
        """The time of the slowest device, and the first failure."""
        slowest_s = 0.0
        for switch in level.switches:
            self.tell(f"{self.planned.by}: power {self.planned.node} off through {_named(switch)}")
            began = time.monotonic()
            failed = power_cycle.failure(await self._ask(self.planned.by, switch.off))
            slowest_s = max(slowest_s, time.monotonic() - began)
            if failed:
                return slowest_s, f"{_named(switch)}: {failed}"
        return slowest_s, ""

    async def _power_on(self, level: Level, running: Mapping[str, str]) -> str:
        """Switch every device on, whichever machine it controls. Returns the first failure."""
        by = next((name for name in self.planned.members if name in running), self.planned.by)
        if self.planned.by not in running:
            # Its agent died before the device had finished. Until then the device reports the power as on,
            # and a request to power on does nothing.
            await asyncio.sleep(2 * self.acts_within_s)
        failures = []
        for switch in level.switches:
            self.tell(f"{by}: power on through {_named(switch)}")
            if failed := power_cycle.failure(await self._ask(by, switch.on)):
                failures.append(f"{_named(switch)} did not power on: {failed}")
        return "".join(failures[:1])

    async def _recovered(self, before: Mapping[str, str]) -> tuple[str, str]:
        """Wait for a new boot id and a healthy cluster. Returns the problem and its remedy."""
        node = self.planned.node

        async def booted() -> Evaluation:
            now = (await self._boot_ids((node,))).get(node)
            return Evaluation(now is not None, overall("it does not answer"), ())

        async def healthy() -> Evaluation:
            problems = missing(await check(self.blueprint, self.nodes, 0.0, None))
            return Evaluation(not problems, overall("".join(problems[:1])), ())

        try:
            self.tell(f"{node}: wait until it has booted")
            await wait_until(booted, f"{node} has booted", self.boot_within_s, stop=self.stop)
            after = await self._boot_ids()
            if after.get(node) == before[node]:
                await self._ask(node, power_cycle.REJOIN)
                return (f"{node} was unreachable, but has the same boot id, so it never lost power",
                        "check what the device controls: it may be a switch or a router")
            self.tell(f"{node}: has a new boot id; wait until the cluster is healthy")
            await wait_until(healthy, "the cluster is healthy", self.boot_within_s, stop=self.stop)
        except GateTimeout as late:
            return late.message, f"see the console of {node}, and fournines verify"
        except Interrupted:
            raise Interrupted("interrupted", hint=f"{node} is powered on, and rejoins by itself") from None
        return "", ""

    def _too_slow(self, off_s: float) -> str:
        if off_s <= self.acts_within_s:
            return ""
        return (f"powering off took longer than the {self.acts_within_s:g} s from which the fencing delay "
                f"and timeouts derive: set acts_within to at least {math.ceil(off_s)}s")

    async def _boot_ids(self, names: tuple[str, ...] = ()) -> dict[str, str]:
        """Of the nodes that answer."""
        asked = {name: self.nodes[name] for name in names or self.nodes}
        seen = await observe(asked, (boot_ids(tuple(asked)),), timeout_s=SILENT_S)
        found = {name: seen.value(name, BOOT_ID) for name in asked}
        return {name: value for name, value in found.items() if isinstance(value, str)}

    async def _ask(self, node: str, request: Request) -> Reply:
        try:
            (reply,) = await self.nodes[node].ask([request], timeout_s=SILENT_S)
        except Unreachable as problem:
            return Failed(problem.message)
        return reply


def _verdict(node: str, hit: list[str], failed: str) -> tuple[str, str]:
    """The problem and its remedy, from the nodes that stopped answering and the agent's failure."""
    if others := [name for name in hit if name != node]:
        return (f"{', '.join(others)} lost power {'as well as' if node in hit else 'instead of'} {node}",
                "correct the device's address or plug in the cluster file, then apply")
    if failed:
        return failed, "check that the device answers, and that its account may control the power"
    if not hit:
        return (f"the agent reported success, but {node} kept running",
                "the device controls a machine outside the cluster, or the node has another power feed: "
                "correct the cluster file, then apply")
    return "", ""


def _failure(reply: Reply) -> str:
    return reply.reason if isinstance(reply, Failed) else ""


def _named(switch: Switch) -> str:
    return f"{switch.name} ({switch.agent})"
