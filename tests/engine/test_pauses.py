"""A member's running jobs finish before it restarts, and it gets no new ones meanwhile."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from fournines.blueprint.predicate import Fact, Not
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import Gate, On, Pause, Step
from fournines.engine.apply import apply
from fournines.engine.events import ActionFailed, ActionWaiting
from store_cluster import FRONT, NODES, STORE, STORE_UNIT, StoreSpec, front, make_blueprint, mask

HOLD, RELEASE = Run(("hold",)), Run(("release",))
IS_BUSY = Fact("store.account")
IN_TURN = [event for node in NODES
           for event in (f"{node} hold", f"{node} restart {STORE_UNIT}", f"{node} release")]


def with_pauses(timeout_s):
    def contribute(site):
        idle = Gate(Not(IS_BUSY), timeout_s, for_work=True)
        pauses = {node: Pause(Step("let its jobs finish", On.FIRST, {node: (HOLD,)}, "", until=idle),
                              {node: (RELEASE,)}) for node in NODES}
        return replace(front(site), pauses={STORE_UNIT: pauses})

    return make_blueprint(StoreSpec("size = 2"), (STORE, replace(FRONT, contribute=contribute)))


@pytest.fixture
async def busy(world):
    """A running cluster in which ctl1 has a job."""
    first = make_blueprint()
    await apply(await world.plan(first), first, world.nodes, lambda event: None, mask)
    for name, node in world.nodes.items():
        for request in (HOLD, RELEASE):
            event = f"{name} {request.argv[0]}"
            node.script(request, lambda _, event=event: world.events.append(event) or {"rc": 0})
    world.accounts = {"ctl1"}
    world.events.clear()
    return world


async def applied(world, tell, timeout_s=60.0, **options):
    blueprint = with_pauses(timeout_s)
    return (await apply(await world.plan(blueprint), blueprint, world.nodes, tell, mask, **options)).outcome


async def test_the_plan_names_the_wait(busy):
    assert (await busy.plan(with_pauses(60.0))).actions[0].does[0] == "let its jobs finish"


async def test_the_restart_follows_the_last_job(busy):
    def finish(event):
        if isinstance(event, ActionWaiting) and "ctl1" in busy.accounts:
            assert busy.events == ["ctl1 hold"]
            busy.accounts = set()

    await applied(busy, finish, comes_late_s=0)
    assert busy.events == IN_TURN


async def test_a_job_that_outlasts_the_wait_stops_the_run(busy):
    events = []
    assert await applied(busy, events.append, timeout_s=0.2) == "failed"
    assert busy.events == ["ctl1 hold", "ctl1 release"]
    assert "--work-timeout" in next(event.hint for event in events if isinstance(event, ActionFailed))


async def test_with_the_operators_limit_the_run_goes_on(busy):
    await applied(busy, lambda event: None, work_timeout_s=0.2, comes_late_s=0)
    assert busy.events == IN_TURN


async def test_ctrl_c_during_the_wait_releases_the_member(busy):
    stop = asyncio.Event()
    outcome = await applied(busy, lambda event: isinstance(event, ActionWaiting) and stop.set(), stop=stop)
    assert (outcome, busy.events) == ("interrupted", ["ctl1 hold", "ctl1 release"])
