"""The mechanism of named operations, with a small operation on the fake store cluster."""

from __future__ import annotations

import json
import os
import signal
from dataclasses import replace
from pathlib import Path

import pytest

from cli.test_apply import file as file
from fournines import api
from fournines.blueprint.operation import Work, can_spare
from fournines.blueprint.predicate import Answers, Fact, Not
from fournines.blueprint.requests import Failed, Unit
from fournines.blueprint.steps import Gate, On, Step
from fournines.cli.operations.run import run_operation
from fournines.engine.lock import only_one
from fournines.errors import PlanStale, Refused
from fournines.operations.connection import Via
from fournines.operations.operation import Apply, Context, Local, Operation, Stage, Steps
from store_cluster import STATE, STORE_UNIT, World

READY, STOPPED = Fact("store.state", desired="ready"), Not(Answers("store.state"))
STOP = Unit("stop", STORE_UNIT)


def stopping(context: Context, node: str) -> Work:
    step = Step("store: stop the member", On.EACH, {node: (STOP,)}, "it is rebuilt", unless=STOPPED,
                until=Gate(STOPPED, 5.0))
    return Work((step,), requires=can_spare(context.blueprint.members, node),
                destroys=(f"the cache of {node}",))


def rebuild(*more: Stage, node: str = "ctl1", question: str = "") -> Operation:
    async def stages(context: Context) -> list[Stage]:
        context.result["node"] = node
        return [Steps(f"stop {node}", stopping(context, node)), *more]

    return Operation(f"rebuild {node}", stages, question)


@pytest.fixture
def opened(file: Path, world: World) -> api.Opened:
    opened = api.load(file)
    assert api.apply(opened).outcome == "done"
    world.changes()
    return opened


def command(opened: api.Opened, operation: Operation, **flags: bool) -> int:
    return run_operation(opened, operation, **{"dry_run": False, "as_json": False, **flags}, via=Via.SSH,
                         ssh_config=None)


def test_stages_run_in_order_with_an_apply_among_them(opened, world, capsys) -> None:
    async def inspect(context: Context) -> None:
        context.result["ready"] = world.ready("ctl1")

    assert command(opened, rebuild(Local("look", inspect), Apply()), as_json=True) == 0
    events = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    assert [each["title"] for each in events if each["event"] == "StageBegan"] == [
        "stop ctl1", "look", "apply the cluster file"]
    assert (events[-1]["outcome"], events[-1]["result"]) == ("done", {"node": "ctl1", "ready": False})
    assert world.ready("ctl1")
    (journal,) = (opened.state / "operations" / "journal").iterdir()
    assert len(journal.read_text().splitlines()) == len(events)


def test_a_dry_run_shows_every_stage_and_changes_nothing(opened, world, capsys) -> None:
    start = Step("store: start it", On.EACH, {"ctl1": (Unit("start", STORE_UNIT),)}, "", unless=READY)
    assert command(opened, rebuild(Steps("start", Work((start,))), Apply()), dry_run=True) == 2
    shown = capsys.readouterr().out
    for text in ("systemctl stop store.service", "systemctl start store.service", "stage 3 of 3: apply",
                 "destroys: the cache of ctl1"):
        assert text in shown
    assert world.changes() == []


def test_a_second_run_has_nothing_to_do(opened, world, capsys) -> None:
    assert command(opened, rebuild()) == 0
    assert "rebuild ctl1: done in" in capsys.readouterr().out
    assert command(opened, rebuild(), dry_run=True) == 0
    assert command(opened, rebuild(question="Sure?")) == 0
    assert capsys.readouterr().out.count("rebuild ctl1: nothing to do") == 2
    assert world.changes() == [STOP]


def test_it_asks_first_unless_told_yes(opened, world, capsys) -> None:
    with pytest.raises(Refused, match="cannot ask for confirmation"):
        command(opened, rebuild(question="Sure?"))
    assert "destroys: the cache of ctl1" in capsys.readouterr().out
    assert world.changes() == []
    assert command(opened, rebuild(question="Sure?"), yes=True) == 0


def test_it_destroys_only_what_was_confirmed(opened, world) -> None:
    shown = replace(api.preview(opened, rebuild()), destroys=("something else",))
    with pytest.raises(PlanStale):
        api.operate(opened, rebuild(), shown)
    assert world.changes() == []


@pytest.mark.parametrize("unreachable", [False, True])
def test_it_refuses_to_lose_quorum(opened, world, unreachable: bool) -> None:
    if unreachable:
        world.nodes["ctl2"].unreachable = "it is off"
    else:
        world.asleep.add("ctl2")
    assert api.preview(opened, rebuild()).exit_code == 1
    with pytest.raises(Refused, match=r"store keeps working without ctl1: 1 of 2 qualify.*ctl2"):
        api.operate(opened, rebuild())
    assert world.changes() == []


def test_it_needs_the_lock(opened) -> None:
    with only_one(opened.state, "apply of demo"), pytest.raises(Refused, match="another run"):
        api.operate(opened, rebuild())


def test_a_failed_stage_stops_the_later_ones(opened, world) -> None:
    world.nodes["ctl1"].script(STOP, Failed("it is stuck"))
    ended = api.operate(opened, rebuild(Local("never", lambda _: pytest.fail("it went on"))))
    assert (ended.outcome, ended.stage) == ("failed", "stop ctl1")


def test_a_stage_may_wait_for_the_invariants(opened) -> None:
    assert api.operate(opened, rebuild(Steps("check", Work(), 0.0))).outcome == "not whole"
    assert api.operate(opened, rebuild(Steps("check", Work(), 0.0, without=("ctl1",)))).outcome == "done"


def test_ctrl_c_runs_the_steps_that_undo_the_work(opened, world) -> None:
    def interrupt(event: object) -> None:
        if type(event).__name__ == "ActionDone" and not sent:
            sent.append(os.kill(os.getpid(), signal.SIGINT))

    sent: list[None] = []
    stop = Step("store: stop it", On.EACH, {"ctl1": (STOP,)}, "", unless=STOPPED)
    wait = Step("store: wait", On.EACH, {"ctl1": ()}, "", until=Gate(READY, 60.0), needs=(stop.name,))
    start = Step("store: start it", On.EACH, {"ctl1": (Unit("start", STORE_UNIT),)}, "", unless=READY)

    async def stages(context: Context) -> list[Stage]:
        return [Steps("pause", Work((stop, wait), undo=(start,)))]

    assert api.operate(opened, Operation("pause", stages), on_event=interrupt).outcome == "interrupted"
    assert STOP in world.changes()
    assert world.ready("ctl1")


def test_after_ctrl_c_it_continues_with_what_it_remembered(opened, world, capsys) -> None:
    seen: list[str] = []

    def noting(value: str, interrupt: bool) -> Local:
        async def note(context: Context) -> None:
            seen.append(context.remember("value", value))
            if interrupt:
                os.kill(os.getpid(), signal.SIGINT)
                await context.stop.wait()

        return Local("note", note)

    assert command(opened, rebuild(noting("first", True), Apply())) == 130
    assert not world.ready("ctl1")
    assert command(opened, rebuild(noting("second", False), Apply())) == 0
    assert "was not completed; continuing" in capsys.readouterr().out
    assert command(opened, rebuild(noting("third", False), Apply())) == 0
    assert seen == ["first", "first", "third"]


@pytest.mark.parametrize(("failures", "is_done"), [(3, True), (10**6, False)])
def test_a_requirement_that_is_briefly_unknown_is_awaited(file, world, monkeypatch, failures,
                                                          is_done) -> None:
    opened, left, notices = api.load(file), [failures], []
    api.apply(opened)
    monkeypatch.setattr("fournines.operations.staging.UNKNOWN_FOR_S", 3.0)

    def is_silent(request) -> bool:
        left[0] -= request == STATE
        return request == STATE and left[0] >= 0

    world.nodes["ctl2"].script(is_silent, Failed("no answer yet"))
    if is_done:
        assert api.operate(opened, rebuild(), on_notice=notices.append).outcome == "done"
    else:
        with pytest.raises(Refused) as refused:
            api.operate(opened, rebuild(), on_notice=notices.append)
        assert "what does not answer" in refused.value.hint
    assert "waiting up to 3 s to learn whether store keeps working without ctl1" in notices
