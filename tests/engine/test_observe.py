from __future__ import annotations

import asyncio

from fournines.blueprint.predicate import All, Fact, OnOthers
from fournines.blueprint.requests import JsonValue, Run
from fournines.blueprint.snapshot import Absent, Gone, Probe, Snapshot
from fournines.engine.observe import PACED_PROBES, consulted, observe, observe_paced, observe_twice
from store_cluster import NODES, STATE, World, make_blueprint


def number(reply: JsonValue) -> object:
    return int(str(reply))


async def test_one_batch_per_node_answers_everything(world: World) -> None:
    snapshot = await observe(world.nodes, make_blueprint().probes)
    assert [len(node.batches) for node in world.nodes.values()] == [1, 1, 1]
    assert snapshot.value("ctl1", "store.account") is False
    assert isinstance(snapshot.value("ctl1", "store.state"), Absent)


async def test_gentle_probing_is_sequential_and_gives_the_same_results(world: World) -> None:
    probes = make_blueprint().probes
    assert await observe(world.nodes, probes, gently=True) == await observe(world.nodes, probes)
    for node in world.nodes.values():
        *gently, together = node.batches
        assert [len(batch) for batch in gently] == [1] * len(together)
    world.nodes["ctl2"].unreachable = "no route to host"
    assert (await observe(world.nodes, probes, gently=True)).gone == {"ctl2": Gone("no route to host")}


async def test_paced_probing_gives_the_same_results(world: World) -> None:
    probes = make_blueprint().probes
    for only in (None, {("ctl2", "store.account")}):
        assert await observe_paced(world.nodes, probes, only) == await observe(world.nodes, probes, only)
    world.nodes["ctl2"].unreachable = "no route to host"
    assert await observe_twice(world.nodes, probes, paced=True) == await observe_twice(world.nodes, probes)


async def test_pacing_limits_the_requests_in_flight_and_gives_up_on_a_lost_node(world: World) -> None:
    probes = [Probe(f"p{count}", dict.fromkeys(NODES, Run(("echo", str(count)))), str) for count in range(9)]
    for node in world.nodes.values():
        node.script(Run, "")
    world.nodes["ctl2"].unreachable = "no route to host"
    ask, in_flight, seen = world.nodes["ctl1"].ask, [], []

    class Slow:
        async def ask(self, requests, **options):
            in_flight.extend(requests)
            seen.append(len(in_flight))
            await asyncio.sleep(0)
            for request in requests:
                in_flight.remove(request)
            return await ask(requests, **options)

    snapshot = await observe_paced({**world.nodes, "ctl1": Slow()}, probes)
    assert max(seen) == PACED_PROBES
    assert len(snapshot.values["ctl1"]) == len(probes)
    assert set(snapshot.gone) == {"ctl2"}
    assert sum(map(len, world.nodes["ctl2"].batches)) <= PACED_PROBES


async def test_probes_that_ask_the_same_share_one_request(world: World) -> None:
    twice = [Probe(name, {"ctl1": STATE}, str) for name in ("one", "other")]
    await observe(world.nodes, twice, {("ctl1", "one"), ("ctl1", "other")})
    assert world.nodes["ctl1"].batches == [(STATE,)]


async def test_only_the_selected_probes_and_nodes_are_queried(world: World) -> None:
    snapshot = await observe(world.nodes, make_blueprint().probes, {("ctl2", "store.account")})
    assert [len(node.asked) for node in world.nodes.values()] == [0, 1, 0]
    assert set(snapshot.values) == {"ctl2"}


async def test_a_node_without_an_answer_is_gone_and_says_why(world: World) -> None:
    world.nodes["ctl2"].unreachable = "no route to host"
    snapshot = await observe(world.nodes, make_blueprint().probes)
    assert snapshot.gone == {"ctl2": Gone("no route to host")}


async def test_an_answer_that_cannot_be_read_is_absent_with_the_reason(world: World) -> None:
    world.nodes["ctl1"].script(Run(("count",)), "many")
    snapshot = await observe(world.nodes, [Probe("count", {"ctl1": Run(("count",))}, number)])
    value = snapshot.value("ctl1", "count")
    assert isinstance(value, Absent)
    assert "unreadable: invalid literal" in value.reason


def test_a_predicates_probes_are_known_without_running_them() -> None:
    predicate = All((Fact("a.b", "c"), OnOthers(NODES, Fact("d.e"))))
    assert consulted((predicate, None), "ctl1", NODES) == {("ctl1", "a.b"), ("ctl2", "d.e"), ("ctl3", "d.e")}


def test_a_predicate_that_compares_all_nodes_is_followed_too() -> None:
    class Most:
        def evaluate(self, snapshot: Snapshot, node: str) -> None:
            snapshot.known("seqno")

    assert consulted((Most(),), "ctl1", NODES) == {(node, "seqno")
                                                   for node in NODES}  # type: ignore[arg-type]
