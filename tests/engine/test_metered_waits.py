"""A wait for data to move ends when progress stops. The tests' loop has a clock that skips idle time."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable
from dataclasses import replace

import pytest

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnAny
from fournines.blueprint.predicate import Test as Comparison
from fournines.blueprint.requests import Failed, Run, Unit
from fournines.blueprint.snapshot import Probe, Snapshot, Unreadable
from fournines.blueprint.steps import Gate, Meter, On, Remaining, Step
from fournines.engine.apply import apply
from fournines.engine.compile import Blueprint
from fournines.engine.events import ActionFailed, ActionWaiting, CheckWaiting
from fournines.engine.planner import make_plan
from fournines.engine.wait_healthy import check
from fournines.layers.ceph.health import parse_unrecovered
from fournines.layers.drbd import health as storage
from fournines.layers.glusterfs import health as images
from fournines.layers.mariadb import health as database

LEFT = Probe("copy.left", {"ctl1": Run(("left",))}, lambda reply: reply["left"])
METER = Meter.counting(replace(LEFT, name="copy.meter", requests={"ctl1": Run(("meter",))}), "objects")
COPIED, START, TIMEOUT_S = Fact(LEFT.name, desired=0), Unit("start", "copy.service", 100.0), 100.0


class SkippingLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        super().__init__()
        self.now, select = 0.0, self._selector.select

        def skip(timeout_s):
            self.now += timeout_s or 0.0
            return select(0)

        self._selector.select = skip

    def time(self) -> float:
        return self.now


class Copier:
    """A node on which the amount that is left is a function of the time."""

    name = "ctl1"

    def __init__(self, left: Callable[[float], float], start_fails_after_s: float = START.timeout_s) -> None:
        self.left, self.start_fails_after_s, self.readings = left, start_fails_after_s, 0

    async def ask(self, requests, **_):
        if list(requests) == [START]:
            await asyncio.sleep(self.start_fails_after_s + 0.001)
            return [Failed("systemctl failed")]
        self.readings += Run(("meter",)) in requests
        return [{"left": max(int(self.left(asyncio.get_running_loop().time())), 0)} for _ in requests]


def blueprint_of(*requests, meter=METER, invariants=()) -> Blueprint:
    step = Step("copy: move the data", On.EACH, {"ctl1": requests}, "a test",
                until=None if invariants else Gate(COPIED, TIMEOUT_S, meter))
    return Blueprint("demo", ("ctl1",), {"ctl1": ()}, {"ctl1": ()}, {"ctl1": ()}, (step,), (LEFT,),
                     invariants)


def finish(work):
    with asyncio.Runner(loop_factory=SkippingLoop) as runner:
        return runner.run(work)


def run(node: Copier, blueprint: Blueprint):
    events = []
    plan = make_plan(blueprint, Snapshot({"ctl1": {}}, {}), str)
    return finish(apply(plan, blueprint, {"ctl1": node}, events.append, str, comes_late_s=TIMEOUT_S)), events


def steady(now: float) -> float:
    return 500 - now


def stalls(now: float) -> float:
    return max(500 - now, 200)


def test_a_gate_outlasts_its_timeout_while_data_move_and_shows_what_is_left() -> None:
    ended, events = run(Copier(steady), blueprint_of())
    assert (ended.outcome, ended.seconds) == ("done", pytest.approx(500, abs=2))
    assert any(each.last_seen.startswith("objects left: 485; ") for each in events
               if isinstance(each, ActionWaiting))


def test_without_a_meter_the_timeout_is_fixed() -> None:
    ended, _ = run(Copier(steady), blueprint_of(meter=None))
    assert (ended.outcome, ended.seconds) == ("failed", pytest.approx(TIMEOUT_S, abs=1))


def test_a_gate_fails_one_timeout_after_the_last_progress() -> None:
    ended, events = run(Copier(stalls), blueprint_of())
    assert (ended.outcome, ended.seconds) == ("failed", pytest.approx(400, abs=16))
    (failed,) = (each for each in events if isinstance(each, ActionFailed))
    assert "no progress in that time; objects left: 200" in str(failed)


@pytest.mark.parametrize(("left", "outcome", "seconds"), [
    (lambda now: 1 if now < 20 else 500 - now, "done", 500),
    (lambda now: 10 + now, "failed", 100),
    (lambda now: 10 + now // 15 % 2, "failed", 130)], ids=["rises first", "only rises", "swings"])
def test_only_a_new_low_is_progress(left, outcome, seconds) -> None:
    ended, _ = run(Copier(left), blueprint_of())
    assert (ended.outcome, ended.seconds) == (outcome, pytest.approx(seconds, abs=2))


def test_a_meter_that_does_not_answer_extends_nothing() -> None:
    def unreadable(reply):
        raise Unreadable("no quorum")

    silent = Meter.counting(replace(METER.probe, parse=unreadable), "objects")
    ended, _ = run(Copier(steady), blueprint_of(meter=silent))
    assert (ended.outcome, ended.seconds) == ("failed", pytest.approx(TIMEOUT_S, abs=1))


def test_a_short_wait_reads_no_meter() -> None:
    node = Copier(lambda now: 5 - now)
    assert (run(node, blueprint_of())[0].outcome, node.readings) == ("done", 0)


def test_a_start_that_copies_data_outlasts_systemctl() -> None:
    ended, events = run(Copier(steady), blueprint_of(START))
    assert ended.outcome == "done"
    first = next(each for each in events if isinstance(each, ActionWaiting))
    assert (first.last_seen, first.waiting_for) == ("objects left: 485", "ctl1: copy.service is active")


@pytest.mark.parametrize(("node", "seconds"), [(Copier(lambda now: 7), 100), (Copier(steady, 50.0), 50)],
                         ids=["hangs", "fails"])
def test_any_other_failed_start_fails_at_once(node, seconds) -> None:
    ended, events = run(node, blueprint_of(START))
    assert (ended.outcome, ended.seconds) == ("failed", pytest.approx(seconds, abs=1))
    assert "systemctl failed" in str([each for each in events if isinstance(each, ActionFailed)])


RECOVERED = Invariant("all is copied", OnAny(("ctl1",), COPIED), "wait", meter=METER)


@pytest.mark.parametrize(("left", "outcome", "seconds"), [(steady, "done", 500), (stalls, "not whole", 400)])
def test_the_final_check_follows_progress(left, outcome, seconds) -> None:
    ended, events = run(Copier(left), blueprint_of(invariants=(RECOVERED,)))
    assert (ended.outcome, ended.seconds) == (outcome, pytest.approx(seconds, abs=16))
    assert any("objects left: 485" in each.last_seen for each in events if isinstance(each, CheckWaiting))


def test_the_meter_of_an_invariant_that_holds_does_not_extend_the_check() -> None:
    holds = replace(RECOVERED, holds=OnAny(("ctl1",), Fact(LEFT.name, test=Comparison.NE, desired=-1)))
    ended, _ = run(Copier(steady), blueprint_of(invariants=(holds, replace(RECOVERED, meter=None))))
    assert (ended.outcome, ended.seconds) == ("not whole", pytest.approx(TIMEOUT_S, abs=1))


def test_verify_keeps_the_time_that_it_was_given() -> None:
    (checked,) = finish(check(blueprint_of(invariants=(RECOVERED,)), {"ctl1": Copier(steady)}, TIMEOUT_S))
    assert checked.evaluation.truth is False


@pytest.mark.parametrize(("pgmap", "left"), [
    ({"num_objects": 90}, 0), ({"degraded_objects": 7, "degraded_total": 270, "misplaced_objects": 5}, 12)])
def test_ceph_counts_degraded_and_misplaced_objects(pgmap, left) -> None:
    assert parse_unrecovered({"rc": 0, "stdout": json.dumps({"pgmap": pgmap})}) == left


def reading(meter: Meter, node: str = "", **printed: str) -> Remaining | None:
    values = {name: {meter.probe.name: meter.probe.parse({"stdout": text})} for name, text in printed.items()}
    return meter.read(Snapshot(values, {}), node)


def meter_of(invariants) -> Meter:
    (meter,) = (each.meter for each in invariants if each.meter)
    return meter


@pytest.mark.parametrize("node", ["ctl1", ""])
def test_a_state_transfer_is_measured_by_the_joiners_data_directory(node) -> None:
    meter = meter_of(database.invariants(("ctl1", "ctl2")))

    def read(state: str, mib: int):
        return reading(meter, node, ctl1=f"{state}\n{mib}\t/var/lib/mysql/\n", ctl2="active\n40000\t/\n")

    assert read("activating", 1200).text == "ctl1 has 1,200 of about 40,000 MiB of data"
    assert read("activating", 1300).amount < read("activating", 1200).amount
    assert read("failed", 1200) is None, "the growth of a serving member is no progress"


def test_gluster_counts_the_files_of_the_brick_that_has_most_to_heal() -> None:
    def facts(pending: int) -> str:
        return json.dumps({"created": True, "started": True, "peers": 2, "mounted": True, "copies": 3,
                           "pending": pending, "options": {}})

    meter = meter_of(images.invariants(("ctl1", "ctl2"), ("ctl1", "ctl2")))
    assert reading(meter, ctl1=facts(0), ctl2=facts(12)) == Remaining(12, "files left to heal: 12")


def test_drbd_adds_up_its_volumes() -> None:
    device = {**dict.fromkeys(("holds", "filesystem", "connection", "role", "peer_role", "disk", "peer_disk",
                               "generations", "used"), ""), "out_of_sync": "2048"}
    printed = json.dumps({"mysql": device, "rabbitmq": device})
    assert reading(storage.resync(("node1",)), "node2", node1=printed) == Remaining(4, "MiB left: 4")
