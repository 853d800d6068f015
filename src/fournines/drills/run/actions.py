"""Performs and observes injections and undos, through the lab's driver or a BMC, or on the node."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial
from typing import TypeVar

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.blueprint.replies import ended
from fournines.blueprint.requests import Failed, Reply, Request, Run, UnitFacts
from fournines.drills.faults import effects, node_requests
from fournines.drills.faults.effects import Observation, Running
from fournines.drills.faults.injection import Intervention
from fournines.drills.model.drill import LINK_ACTS, MACHINE_ACTS, Act, Effect
from fournines.drills.observe.environment import Environment, Powered
from fournines.engine.wait import wait_until
from fournines.errors import DrillError, GateTimeout, LabError, Unreachable
from fournines.layers.pacemaker.units import PACEMAKER_UNIT

Done = TypeVar("Done")
UP_TIMEOUT_S = 120.0
EFFECT_TIMEOUT_S = 5.0   # a process takes a moment to die, and a rule needs a packet to drop
STOP_TIMEOUT_S = 30.0    # a restart first stops the unit gracefully
_AFTER_A_RESTART = (Effect.IS_MISCONFIGURED, Effect.HAS_EXPIRED)


def is_outside(act: Act) -> bool:
    """Whether the lab's driver performs it, rather than the node."""
    return act in MACHINE_ACTS or act in LINK_ACTS


async def at_once(works: Iterable[Awaitable[Done]]) -> list[Done]:
    """Run all concurrently to completion, then return their results or raise the first error."""
    outcomes = await asyncio.gather(*works, return_exceptions=True)
    done = [outcome for outcome in outcomes if not isinstance(outcome, BaseException)]
    for outcome in outcomes:
        if isinstance(outcome, BaseException):
            raise outcome
    return done


async def inject(env: Environment, injection: Intervention) -> None:
    """Raises ``DrillError`` if a request fails on the node."""
    if is_outside(injection.act):
        await asyncio.to_thread(_to_machine, env, injection)
    else:
        await _request(env, injection.target, node_requests.requests(injection), str(injection))


async def arm(env: Environment, undo: Intervention, after_s: float) -> None:
    """Start the node's timer that undoes the fault after ``after_s``. The driver's faults have none."""
    if undo.timer:
        await _request(env, undo.target, (node_requests.arm(undo, after_s),), f"arm the timer to {undo}")


async def heal(env: Environment, undo: Intervention) -> None:
    """Undo the fault, then stop its timer. Idempotent."""
    if is_outside(undo.act):
        await asyncio.to_thread(_to_machine, env, undo)
        if undo.act in MACHINE_ACTS:
            await _come_up(env.powered[undo.target], may_be_fenced=env.has_pacemaker)
        return
    if env.has_pacemaker:
        await _answers_again(env, undo.target)
    await _request(env, undo.target, node_requests.requests(undo), str(undo))
    if undo.timer:
        replies = await _request(env, undo.target, node_requests.disarm(undo),
                                 f"stop the timer {undo.timer}")
        facts = replies[-1]
        state = facts.get(f"{undo.timer}.timer") if isinstance(facts, dict) else None
        if isinstance(state, dict) and state.get("active") == "active":
            raise DrillError(f"{undo.target}: the timer {undo.timer} cannot be stopped; the fault is undone",
                             hint=f"on {undo.target}: systemctl stop {undo.timer}.timer")


async def _come_up(machine: Powered, *, may_be_fenced: bool) -> None:
    """Wait for the boot. The machine may be fenced meanwhile, which also turns it on again."""
    end_s = time.monotonic() + UP_TIMEOUT_S

    async def is_on() -> Evaluation:
        power = await asyncio.to_thread(lambda: machine.power)
        return Evaluation(power != "off", overall(f"its power is {power}"))

    while True:
        try:
            return await asyncio.to_thread(machine.wait_up, max(1.0, end_s - time.monotonic()))
        except LabError:   # it went off
            if not may_be_fenced:
                raise
        await wait_until(is_on, f"{machine.name}, which went off while it booted, is turned on again",
                         max(1.0, end_s - time.monotonic()))


async def _answers_again(env: Environment, node: str) -> None:
    """Wait for a node that the fault may have got fenced or reset.

    If it stays down, the next request reports that.
    """
    async def answers() -> Evaluation:
        try:
            (reply,) = await env.nodes[node].ask([UnitFacts((PACEMAKER_UNIT,))])
        except Unreachable as problem:
            return Evaluation(False, overall(problem.message))
        if isinstance(reply, Failed):   # systemd is not up yet
            return Evaluation(False, overall(reply.reason))
        return Evaluation(True, overall(f"{node} answers"))

    with contextlib.suppress(GateTimeout):
        await wait_until(answers, f"{node} is back", UP_TIMEOUT_S)


async def resolve_unit(env: Environment, node: str, pattern: str) -> str:
    """The first active unit on the node that matches a name such as ``ceph-osd@*.service``."""
    if "*" not in pattern:
        return pattern
    listing = Run(("systemctl", "list-units", "--plain", "--no-legend", "--state=active", "--", pattern))
    (reply,) = await _request(env, node, (listing,), f"list the units {pattern}")
    done = ended(reply)
    names = done.stdout.split() if done else []
    if not names:
        raise DrillError(f"{node}: no unit {pattern} is active", hint="choose another node with --on")
    return names[0]


async def unit_now(env: Environment, node: str, unit: str, program: str) -> Running | str:
    """The state of the unit or of that program in it, or the reason why it is unknown."""
    injection = Intervention(Act.HANG, node, unit)
    try:
        replies = await env.nodes[node].ask(node_requests.probe(Effect.PROCESSES_STOPPED, injection))
    except Unreachable as problem:
        return problem.message
    return effects.running(unit, replies, program)


async def probe(env: Environment, effect: Effect, injection: Intervention,
                before: Running | None) -> Observation:
    """Whether the fault is present now. ``before`` is the earlier state of its unit, if it has one."""
    if injection.act in MACHINE_ACTS and injection.target in env.bmcs:
        power = await asyncio.to_thread(lambda: env.bmcs[injection.target].power)
        return Observation(power == "off", f"its BMC reports that it is {power}")
    if injection.act in MACHINE_ACTS:
        machine = env.machines[injection.target]
        if effect is Effect.IS_SLOW:
            return effects.of_share(await asyncio.to_thread(lambda: machine.throttled))
        return effects.of_machine(effect, await asyncio.to_thread(lambda: machine.power))
    if injection.act in LINK_ACTS:
        machine = env.machines[injection.target]
        return effects.of_links({network: await asyncio.to_thread(machine.has_link, network)
                                 for network in injection.networks})
    if effect in effects.TOLD_BY_A_TEXT:
        try:
            reply = (await env.nodes[injection.target].ask(node_requests.probe(effect, injection)))[0]
        except Unreachable as problem:
            return Observation(False, problem.message)
        told = effects.of_text(effect, reply, injection, time.time())
        if effect not in _AFTER_A_RESTART or before is None or not told.shown:
            return told
        # The drop-in counts only for a process that was started with it.
        return told.then(await _of_unit(env, Effect.PROCESSES_GONE, injection, before))
    if before is not None:
        return await _of_unit(env, effect, injection, before)
    try:
        return effects.of_packets((await env.nodes[injection.target].ask(node_requests.probe(effect,
                                                                                             injection)))[0])
    except Unreachable as problem:
        return Observation(False, problem.message)


async def _of_unit(env: Environment, effect: Effect, injection: Intervention, before: Running) -> Observation:
    now = await unit_now(env, injection.target, injection.unit, injection.program)
    return Observation(False, now) if isinstance(now, str) else effects.of_unit(effect, before, now)


async def await_effect(env: Environment, effect: Effect, injection: Intervention,
                       before: Running | None) -> Observation:
    """Poll until the fault is present. After the timeout, return the last observation."""
    within_s = STOP_TIMEOUT_S if effect in _AFTER_A_RESTART else EFFECT_TIMEOUT_S
    last = Observation(False, f"nothing was seen of {injection} within {within_s:g} s")

    async def once() -> Evaluation:
        nonlocal last
        last = await probe(env, effect, injection, before)
        return Evaluation(last.shown, overall(last.because))

    with contextlib.suppress(GateTimeout):
        await wait_until(once, f"{injection} takes effect", within_s)
    return last


async def forgive(env: Environment) -> str:
    """Clear Pacemaker's fail counts, or a series of drills would get a service banned from its node (three
    failures in ten minutes).

    Returns an error instead of raising it, for example while a resource is starting, so that the result is
    not lost.
    """
    for name in (node.name for node in env.cluster.controllers):
        try:
            await _request(env, name, (node_requests.FORGIVE,), node_requests.FORGIVE.describe())
        except Unreachable:
            continue
        except DrillError as problem:
            return problem.message
        return ""
    return "cannot clear Pacemaker's fail counts: no controller responds"


def _to_machine(env: Environment, injection: Intervention) -> None:
    """Blocks."""
    if injection.act is Act.POWER_OFF:
        return env.powered[injection.target].power_off()
    if injection.act is Act.POWER_ON:
        return env.powered[injection.target].power_on()
    machine = env.machines[injection.target]
    verbs: dict[Act, Callable[[], None]] = {Act.FREEZE: machine.freeze, Act.THAW: machine.thaw,
                                            Act.THROTTLE: partial(machine.throttle, injection.amount),
                                            Act.UNTHROTTLE: partial(machine.throttle, 0)}
    if injection.act in verbs:
        verbs[injection.act]()
        return
    for network in injection.networks:
        if injection.act is Act.CUT:
            machine.cut(network)
        else:
            machine.heal(network)


async def _request(env: Environment, node: str, requests: Sequence[Request], what: str) -> list[Reply]:
    """``what`` describes the requests in error messages, because many are long scripts."""
    replies = await env.nodes[node].ask(requests)
    for reply in replies:
        if isinstance(reply, Failed):
            raise DrillError(f"{node}: {what}: {reply.reason}",
                             hint=f"see 'fournines status', and journalctl on {node}")
    return replies
