"""The checks that a drill runs while the cluster recovers."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace

import pytest

from fournines.blueprint.contribution import Invariant
from fournines.drills.model.settings import ClientSettings
from fournines.drills.observe.environment import Environment, Health, health_of, recheck_of
from fournines.drills.observe.liveness import Work
from fournines.drills.run import convergence
from fournines.drills.run.convergence import converge
from fournines.engine.apply import apply
from store_cluster import ACCOUNT, STATE, World, make_blueprint, make_cluster, mask

BLUEPRINT = make_blueprint()
READY, HAS_ACCOUNT = "every store member is ready", "one node has the account"


@pytest.fixture
async def env(world: World, monkeypatch: pytest.MonkeyPatch) -> Environment:
    """Built, and then one member has fallen asleep."""
    monkeypatch.setattr(convergence, "POLL_S", 0.0)
    await apply(await world.plan(BLUEPRINT), BLUEPRINT, world.nodes, lambda event: None, mask)
    world.asleep.add("ctl2")
    return Environment(make_cluster(), {}, world.nodes, health_of(BLUEPRINT, world.nodes),
                       lambda run: ClientSettings("192.0.2.1"), recheck=recheck_of(BLUEPRINT, world.nodes))


async def test_only_the_first_failing_invariant_is_polled(env: Environment, world: World) -> None:
    world.accounts.clear()
    wanting = (await env.health()).wanting
    assert [each.name for each in wanting] == [READY, HAS_ACCOUNT]
    world.changes()
    still = await env.recheck(wanting)
    assert still is not None
    assert (still.wanting, still.certain) == (wanting, True)
    assert [node.asked for node in world.nodes.values()] == [[STATE]] * 3

    world.asleep.clear()
    still = await env.recheck(wanting)
    assert still is not None
    assert [each.name for each in still.wanting] == [HAS_ACCOUNT]
    world.accounts.add("ctl1")
    assert await env.recheck(wanting) is None


async def test_every_invariant_can_be_rechecked_alone(env: Environment, world: World) -> None:
    world.asleep.clear()
    assert await env.recheck(BLUEPRINT.invariants) is None


async def test_a_new_failure_during_the_wait_is_found(env: Environment, world: World) -> None:
    desired: list[list[str]] = []

    async def recheck(wanting: Sequence[Invariant]) -> Health | None:
        desired.append([each.name for each in wanting])
        if len(desired) == 3:
            world.asleep.clear()
            world.accounts.clear()
        if len(desired) == 5:
            world.accounts.add("ctl1")
        return await env.recheck(wanting)

    found = await converge(replace(env, recheck=recheck), ClientSettings("192.0.2.1"), Work({}, {}),
                           time.monotonic(), 60.0, print)
    assert desired == [[], [READY], [READY], [HAS_ACCOUNT], [HAS_ACCOUNT]]
    assert (found.truth, HAS_ACCOUNT in found.last) == (True, True)


async def test_the_last_poll_is_a_full_check(env: Environment, world: World) -> None:
    world.changes()
    found = await converge(env, ClientSettings("192.0.2.1"), Work({}, {}), time.monotonic(), 0.5, print)
    assert (found.truth, READY in found.because) == (False, True)
    assert world.nodes["ctl1"].asked[-1] == ACCOUNT


async def test_no_costly_probe_runs_during_the_measurement(env: Environment, world: World) -> None:
    probes = tuple(replace(probe, costly=probe.name == "store.account") for probe in BLUEPRINT.probes)
    probe = health_of(replace(BLUEPRINT, probes=probes), world.nodes)
    world.accounts.clear()
    world.changes()
    assert [each.name for each in (await probe(gently=True)).wanting] == [READY]
    assert all(ACCOUNT not in node.asked for node in world.nodes.values())
    assert [each.name for each in (await probe(gently=False)).wanting] == [READY, HAS_ACCOUNT]


async def test_a_paced_check_finds_the_same(env: Environment, world: World) -> None:
    paced = await health_of(BLUEPRINT, world.nodes, paced=True)(gently=False)
    at_once = await env.health(gently=False)
    assert paced.broken
    assert (paced.findings, paced.snapshot.values) == (at_once.findings, at_once.snapshot.values)
