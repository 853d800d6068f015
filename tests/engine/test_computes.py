"""Compute-only nodes are changed in batches, and do not block the other nodes."""

from __future__ import annotations

import asyncio
import time
from io import StringIO

import pytest
from rich.console import Console

from compute_cluster import CONFIG, LIST, STATE, UNIT, Cloud, take_turns
from fake_node import FakeNode
from fournines.blueprint.requests import Failed, InstallPackages, WriteFile
from fournines.engine import plan_file
from fournines.engine.apply import apply
from fournines.engine.batches import MAX_BATCH
from fournines.engine.events import ActionDone, CheckWaiting, NodeSkipped, StepSkipped
from fournines.engine.observe import observe
from fournines.engine.status import status
from fournines.engine.verify import verify
from fournines.errors import PlanStale, Refused
from fournines.report.cluster.plan_view import show_plan
from fournines.report.cluster.progress import ApplyView
from fournines.report.cluster.tables import show_checked, show_status
from store_cluster import mask


async def run(cloud, **settings):
    blueprint, events = cloud.blueprint(**settings), []
    cloud.overlaps.clear()
    return await apply(await cloud.plan(blueprint), blueprint, cloud.nodes, events.append, mask), events


async def deployed(computes, **others):
    cloud = Cloud(computes, **others)
    assert (await run(cloud))[0].outcome == "done"
    return cloud


def skipped(events):
    return {event.node: event.because for event in events if isinstance(event, NodeSkipped)}


def printed(show, value):
    out = StringIO()
    show(Console(file=out, markup=False, width=120), value)
    return out.getvalue()


async def test_computes_start_in_parallel_up_to_the_limit():
    cloud = await deployed(80)
    assert max(map(len, cloud.overlaps)) == MAX_BATCH
    assert not (await cloud.plan(cloud.blueprint())).actions


async def test_a_stall_of_the_test_process_does_not_time_out_a_gate():
    cloud = Cloud(1)
    node = cloud.nodes["cmp1"]
    stalls_s = [0.6]

    def state(_):
        if node.loaded != b"broken" and stalls_s:
            time.sleep(stalls_s.pop())
            return {"state": "down"}
        return {"state": "down" if stalls_s else "ready"}

    node.script(STATE, state)
    assert (await run(cloud))[0].outcome == "done"
    assert not stalls_s


async def test_concurrent_computes_share_their_polls_of_a_controller(monkeypatch):
    cloud = Cloud(80)
    controller, ask = cloud.nodes["ctl1"], FakeNode.ask

    async def slow(node, requests, **options):
        if LIST in requests:
            await take_turns(50)
        return await ask(node, requests, **options)

    monkeypatch.setattr(FakeNode, "ask", slow)
    assert (await run(cloud))[0].outcome == "done"
    assert controller.asked.count(LIST) < 40   # each compute polls at least twice


async def test_skipping_a_compute_does_not_hide_the_problems_of_another():
    cloud = await deployed(3)
    cloud.nodes["cmp1"].unreachable = "no route to host"
    plan = await cloud.plan(cloud.blueprint())
    cloud.nodes["cmp2"].script(STATE, Failed("timed out"))
    ended = await apply(plan, cloud.blueprint(), cloud.nodes, lambda event: None, mask)
    assert (ended.outcome, ended.missing) == (
        "not whole", ("cannot be known: every agent is ready: cmp2: agent.state: no answer (timed out)",))


async def test_a_restart_takes_other_roles_singly_then_computes_in_growing_batches():
    cloud = await deployed(20, gw1=("compute", "gateway"), osd1=("storage",))
    ended, _ = await run(cloud, line="size = 2")
    assert ended.outcome == "done"
    assert cloud.overlaps[:3] == [{"gw1"}, {"osd1"}, {"cmp1"}]
    sizes = [len(now) for now, after in zip(cloud.overlaps, [*cloud.overlaps[1:], set()], strict=True)
             if not now < after]
    assert sizes == [1, 1, 1, 2, 4, 5, 5, 3]


async def test_computes_whose_precondition_names_one_another_restart_singly():
    cloud = await deployed(12)
    assert (await run(cloud, line="size = 2", coupled=True))[0].outcome == "done"
    assert [len(each) for each in cloud.overlaps] == [1] * 12


async def test_an_unreachable_compute_is_skipped_and_catches_up_later():
    cloud = Cloud(5)
    cloud.nodes["cmp2"].unreachable = "no route to host"
    ended, events = await run(cloud)
    assert (ended.outcome, ended.failed, ended.missing) == ("partial", 0, ())
    assert skipped(events) == {"cmp2": "unreachable (no route to host)"}
    assert cloud.running("size = 1") == ["cmp1", "cmp3", "cmp4", "cmp5"]
    assert "registered" in cloud.events
    assert not any(isinstance(event, CheckWaiting) for event in events)
    assert (await cloud.plan(cloud.blueprint())).exit_code == 1
    assert (await run(cloud))[0].outcome == "partial"
    cloud.nodes["cmp2"].unreachable = ""
    assert (await run(cloud))[0].outcome == "done"


@pytest.mark.parametrize(("in_repair", "outcome"), [(("cmp2",), "done"), (("cmp1",), "partial")])
async def test_skipping_a_compute_that_is_out_for_repair_is_no_failure(in_repair, outcome):
    cloud = Cloud(3)
    cloud.nodes["cmp2"].unreachable = "no route to host"
    blueprint = cloud.blueprint()
    ended = await apply(await cloud.plan(blueprint), blueprint, cloud.nodes, lambda event: None, mask,
                        in_repair=in_repair)
    assert (ended.outcome, ended.skipped_nodes) == (outcome, ("cmp2",))


@pytest.mark.parametrize("roles", [("storage",), ("gateway",), ("compute", "storage")])
async def test_other_roles_block_when_unreachable_and_stop_dependent_steps_when_they_fail(roles):
    cloud = Cloud(2, other=roles)
    cloud.nodes["other"].unreachable = cloud.nodes["cmp1"].unreachable = "no route to host"
    with pytest.raises(Refused, match=r"^other is unreachable \(no route to host\)$"):
        await run(cloud)
    cloud.nodes["other"].unreachable = ""
    cloud.nodes["other"].script(InstallPackages, Failed("no space left"))
    assert (await run(cloud))[0].outcome == "failed"
    assert cloud.running("size = 1") == []


async def test_a_compute_that_fails_gets_no_further_step():
    cloud = Cloud(3)
    cloud.nodes["cmp1"].script(InstallPackages, Failed("no space left"))
    ended, events = await run(cloud)
    assert (ended.outcome, ended.failed) == ("partial", 1)
    assert skipped(events) == {"cmp1": "failed in packages: install"}
    assert cloud.nodes["cmp1"].changing()[-1].describe() == "install agent"
    assert cloud.running("size = 1") == ["cmp2", "cmp3"]


async def test_a_compute_that_dies_at_any_point_does_not_block_the_others():
    for requests in range(12):
        cloud = await deployed(4)
        blueprint = cloud.blueprint(line="size = 2")
        plan = await cloud.plan(blueprint)
        cloud.nodes["cmp1"].dies_after = len(cloud.nodes["cmp1"].asked) + requests
        ended = await apply(plan, blueprint, cloud.nodes, lambda event: None, mask, comes_late_s=0.0)
        assert ended.outcome in ("partial", "not whole") or not cloud.nodes["cmp1"].unreachable
        assert {"cmp2", "cmp3", "cmp4"} <= set(cloud.running("size = 2"))


async def test_one_compute_that_the_change_breaks_does_not_stop_the_restart():
    cloud = await deployed(8)
    cloud.faulty.add("cmp1")
    ended, events = await run(cloud, line="size = 2")
    assert (ended.outcome, list(skipped(events))) == ("partial", ["cmp1"])
    assert len(cloud.running("size = 2")) == 8


async def test_a_bad_configuration_stops_after_two_computes_and_a_good_one_repairs_them():
    cloud = await deployed(30)
    ended, events = await run(cloud, line="broken")
    assert ended.outcome == "failed"
    assert cloud.running("broken") == ["cmp1", "cmp2"]
    assert StepSkipped(f"agent: restart {UNIT}",
                       "it broke cmp1, cmp2, so it was not run on cmp[3-30]") in events
    assert (await run(cloud, line="size = 3"))[0].outcome == "done"


async def test_failures_that_leave_the_service_healthy_do_not_stop_the_restart():
    cloud = await deployed(6)
    for name in ("cmp1", "cmp2", "cmp3"):
        cloud.nodes[name].script(lambda request: isinstance(request, WriteFile) and request.path == CONFIG,
                                 Failed("the disk is full"))
    assert (await run(cloud, line="size = 2"))[0].outcome == "partial"
    assert cloud.running("size = 2") == ["cmp4", "cmp5", "cmp6"]


async def test_an_interrupt_starts_no_further_batch():
    cloud, stop = await deployed(8), asyncio.Event()
    blueprint = cloud.blueprint(line="size = 2")
    ended = await apply(await cloud.plan(blueprint), blueprint, cloud.nodes,
                        lambda event: stop.set() if isinstance(event, ActionDone) else None, mask, stop=stop)
    assert (ended.outcome, cloud.running("size = 2")) == ("interrupted", ["cmp1"])


async def test_a_saved_plan_survives_the_loss_of_a_compute_but_not_its_return(tmp_path):
    cloud = Cloud(3)
    complete = await cloud.plan(cloud.blueprint())
    cloud.nodes["cmp2"].unreachable = "no route to host"
    partial = await cloud.plan(cloud.blueprint())
    plan_file.save(partial, tmp_path / "cluster.yaml", tmp_path / "plan.json")
    assert plan_file.load(tmp_path / "plan.json").plan == partial
    assert partial.exit_code == 2
    plan_file.refuse_stale(complete, partial)
    with pytest.raises(PlanStale, match="cmp2"):
        plan_file.refuse_stale(partial, complete)


async def test_the_output_stays_short_with_many_computes():
    cloud = Cloud(300)
    blueprint = cloud.blueprint()
    for number in range(101, 141):
        cloud.nodes[f"cmp{number}"].unreachable = "no route to host"
    plan, out = await cloud.plan(blueprint), StringIO()
    with ApplyView(Console(file=out, markup=False, width=120), verbose=False) as view:
        view.expect(plan)
        await apply(plan, blueprint, cloud.nodes, view.tell, mask)
    for number in range(201, 251):
        cloud.nodes[f"cmp{number}"].loaded = b"broken"
    snapshot = await observe(cloud.nodes, blueprint.probes)
    state = status(cloud.cluster(), blueprint, snapshot)
    planned, applied = printed(show_plan, plan), out.getvalue()
    shown, verified = printed(show_status, state), printed(show_checked, verify(blueprint, snapshot))
    assert "cmp[1-100,141-300]  not installed: agent" in planned
    assert "will be skipped: cmp[101-140]: unreachable (no route to host)" in planned
    assert "40 compute nodes not up to date: cmp[101-140]" in applied
    assert "cmp[1-100,141-200,251-300]" in shown
    assert "cmp[201-250]: agent.state is down, expected ready" in " ".join(verified.split())
    assert max(map(len, (applied, shown, verified))) < 2500
    assert len(planned.splitlines()) < 120
    data = state.as_data()
    computes = data["members"][-1]
    assert len(computes["unhealthy"]) == 90
