"""Evaluating a run folder: all evidence is in it, and all of it counts."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from fournines.cluster.timers import derive
from fournines.drills.analysis.evaluate import HEALTHY_AGAIN, NOT_KEPT
from fournines.drills.analysis.observed import Observed
from fournines.drills.analysis.result import Result
from fournines.drills.checkers.fencing import QUESTION as FENCED_FIRST
from fournines.drills.faults.effects import Observation
from fournines.drills.model.schedule import Injection
from fournines.drills.model.settings import AMQP, SQL_NEW, SQL_STANDING
from fournines.drills.model.verdict import Verdict
from fournines.drills.observe.leftovers import Traces
from fournines.drills.observe.pacemaker_log import FENCING, TakeoverStep
from fournines.drills.store.reader import read_run
from fournines.drills.store.reevaluate import reevaluate
from fournines.drills.store.writer import DURING, OBSERVED, SPEC, TIMELINE, VERDICT, RunFolder
from fournines.errors import DrillError
from report.recorded_runs import KEPT, NODES, deliveries_put_back, recorded_today

LEFT, BROKE = "the drill leaves nothing behind", "nothing else failed"
RECOVERS = f"{SQL_NEW} recovers within 5 s"
MOUNT = "the mount of /var/lib/mysql"
ONE_MOUNT = f"never two owners of {MOUNT}"
KEEPS = f"{SQL_STANDING} keeps what it acknowledged"


def truths(result: Result) -> Mapping[str, bool | None]:
    return {verdict.question: verdict.truth for verdict in result.verdicts}


def test_a_run_is_evaluated_without_a_stored_verdict(tmp_path: Path) -> None:
    """As the runner does it, before there is one."""
    folder, _ = recorded_today(tmp_path)
    (folder / VERDICT).unlink()
    result = reevaluate(folder)
    assert result.verdict.truth is True, result.verdicts
    assert (result.drill, result.target, result.recover_within_s) == ("power-off-vip-holder", "ctl1", 5.0)
    assert result.redundancy is not None
    assert all(row.lost == 0 for row in result.rows if row.acknowledged is not None)
    assert not (folder / VERDICT).exists()


def lacking(observed: Observed, *nodes: str) -> Observed:
    """One acknowledged row is not there on these nodes."""
    fewer = {node: [value for value in observed.rows[node] or () if value != "0-7"] for node in nodes}
    return replace(observed, rows={**observed.rows, **fewer})


def afterwards(observed: Observed, traces: Traces | None) -> Observed:
    return replace(observed, after={**observed.after, "ctl2": traces})


@pytest.mark.parametrize(("change", "question", "truth"), [
    (lambda seen: lacking(seen, *NODES), KEEPS, False),
    (lambda seen: lacking(seen, "ctl3"), KEEPS, False),
    (lambda seen: replace(seen, rows={**seen.rows, "ctl3": None}), KEEPS, None),
    (lambda seen: afterwards(seen, Traces({}, left=("table fournines_drill",))), LEFT, False),
    (lambda seen: afterwards(seen, Traces({}, failed=("x.service",))), BROKE, False),
    (lambda seen: afterwards(seen, None), BROKE, None),
    (lambda seen: replace(seen, finished=False), "AMQP publish keeps what it acknowledged", None),
    (lambda seen: replace(seen, healthy_again=False), HEALTHY_AGAIN, False),
    (lambda seen: replace(seen, effect=Observation(False, "it is on")), RECOVERS, None),
])
def test_each_observation_affects_the_verdict(change: Callable[[Observed], Observed], question: str,
                                              truth: bool | None, tmp_path: Path) -> None:
    folder, observed = recorded_today(tmp_path)
    assert truths(reevaluate(folder))[question] is True
    RunFolder(folder).write(OBSERVED, change(observed).as_data(), indent=None)
    result = reevaluate(folder)
    assert truths(result)[question] is truth
    assert result.verdict.truth is truth


@pytest.mark.parametrize(("both", "fenced_s", "question", "truth"), [
    (False, 0.3, ONE_MOUNT, True), (True, 0.3, ONE_MOUNT, False),
    (False, 0.3, FENCED_FIRST, True), (False, 5.0, FENCED_FIRST, False)])
def test_volume_ownership_comes_from_the_samples(both: bool, fenced_s: float, question: str, truth: bool,
                                                 tmp_path: Path) -> None:
    """ctl1 has it until it is off, ctl2 with the address, 0.6 s later; with ``both`` at last ctl3 too."""
    folder, observed = recorded_today(tmp_path)
    healed_s = read_run(KEPT).timeline.healed_s
    lines = [json.loads(line) for line in (folder / "samples.jsonl").read_text().splitlines()]
    for line in lines:
        if {"ctl1": line["t"] < healed_s - 5, "ctl2": line["held"],
            "ctl3": both and line["t"] > healed_s + 10}[line["node"]]:
            line["held"].append(MOUNT)
    (folder / "samples.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    fenced = replace(observed, steps=(TakeoverStep(FENCING, "ctl1", 0.0, fenced_s),))
    RunFolder(folder).write(OBSERVED, fenced.as_data())
    assert truths(reevaluate(folder))[question] is truth


def put_into(folder: Path, name: str, change: Callable[[dict[str, object]], None]) -> None:
    data = json.loads((folder / name).read_text())
    change(data)
    (folder / name).write_text(json.dumps(data))


def test_recorded_expectations_are_checked(tmp_path: Path) -> None:
    folder, observed = recorded_today(tmp_path)
    soon, late = "within 10s the cluster is whole", "within 1m the cluster is healthy"
    put_into(folder, SPEC, lambda spec: spec.update(expect=[soon, late]))
    found = truths(reevaluate(folder))
    assert (found[soon], found[late]) == (False, True)
    unseen = replace(observed, effect=Observation(False, "it is on"))
    RunFolder(folder).write(OBSERVED, unseen.as_data())
    found = truths(reevaluate(folder))
    assert (found[soon], found[late]) == (None, None)   # of a fault that was not there nothing follows


@pytest.mark.parametrize(("empty", "lost", "truth"), [(True, 1, False), (False, None, None)])
def test_a_message_that_may_still_be_in_the_queue_is_not_lost(empty: bool, lost: int | None,
                                                              truth: bool | None, tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    events = [json.loads(line) for line in (folder / "history.jsonl").read_text().splitlines()]
    last = next(event for event in reversed(events) if event["event"] == "received")
    seen = [{**event, "empty": empty} if event["event"] == "drained" else event
            for event in events if event != last]
    (folder / "history.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in seen))
    sentence = "no acknowledged write is lost"
    put_into(folder, SPEC, lambda spec: spec.update(expect=[sentence]))
    result = reevaluate(folder)
    assert [row.lost for row in result.rows if row.path == AMQP] == [lost]
    assert (truths(result)[sentence], truths(result)[f"{AMQP} keeps what it acknowledged"]) == (truth, truth)


def test_the_recorded_prediction_is_used(tmp_path: Path) -> None:
    """SQL was away for 2.0 s at least: that is too slow for a chain of one."""
    folder, _ = recorded_today(tmp_path)
    one = {"lower_s": 0.0, "upper_s": 1.0, "chain": "a chain", "shortest": "", "longest": "a wait (1 s)"}
    put_into(folder, SPEC, lambda spec: spec.update(predicted={SQL_NEW: one}))
    result = reevaluate(folder)
    (finding,) = result.findings
    assert (finding.where, result.verdict.truth) == (SQL_NEW, True)


def test_verify_must_report_a_blocking_fault(tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    put_into(folder, SPEC, lambda spec: spec["drill"].update(blocks=True))   # type: ignore[attr-defined]
    question = "verify reports the fault"
    warning = {"severity": "warning", "summary": "a clock", "remedy": "", "detail": "", "where": ""}
    assert truths(reevaluate(folder))[question] is False
    for severity, said in (("warning", False), ("error", True)):
        RunFolder(folder).write(DURING, {"findings": [{**warning, "severity": severity}]})
        assert truths(reevaluate(folder))[question] is said
    RunFolder(folder).write(DURING, {"findings": [
        {**warning, "severity": "error", "summary": summary}
        for summary in ("cannot be known: its name", "does not hold: all are online")]})
    assert [each.because for each in reevaluate(folder).verdicts if each.question == question] == [
        "does not hold: all are online"]


def falls_silent(folder: Path, node: str, from_s: float, until_s: float = 1e9) -> None:
    """Remove the node's samples between the two times."""
    lines = (folder / "samples.jsonl").read_text().splitlines()
    said = [line for line in lines if json.loads(line)["node"] != node
            or not from_s <= json.loads(line)["t"] <= until_s]
    (folder / "samples.jsonl").write_text("".join(f"{line}\n" for line in said))


def test_a_machine_that_was_hit_beside_the_first_may_be_silent_too(tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    times = read_run(folder).timeline
    falls_silent(folder, "ctl3", times.injected_s)
    question = "never two owners of 192.168.42.101"
    assert truths(reevaluate(folder))[question] is None
    off = [Injection("power off", "power on", node, times.injected_s, times.healed_s)
           for node in ("ctl3", "ctl1")]
    put_into(folder, TIMELINE, lambda data: data.update(injections=list(map(asdict, off))))
    assert truths(reevaluate(folder))[question] is True


def hit_at_once(folder: Path, observed: Observed, *nodes: str) -> None:
    """As if the same fault had been made on all of them."""
    times = read_run(folder).timeline
    off = [Injection("power off", "power on", node, times.injected_s, times.healed_s) for node in nodes]
    put_into(folder, TIMELINE, lambda data: data.update(injections=list(map(asdict, off))))
    put_into(folder, SPEC,
             lambda spec: spec["drill"]["fault"].update(target="majority"))   # type: ignore[index]
    RunFolder(folder).write(OBSERVED, replace(observed, targets=nodes).as_data())


def test_every_target_must_fall_silent(tmp_path: Path) -> None:
    """The recovery target does not apply to them."""
    folder, observed = recorded_today(tmp_path)
    hit_at_once(folder, observed, "ctl1", "ctl3")
    first = reevaluate(folder).verdicts[0]
    assert (first.truth, first.because) == (None, "ctl3 kept sending samples after the fault")
    falls_silent(folder, "ctl3", read_run(folder).timeline.injected_s)
    result = reevaluate(folder)
    found = truths(result)
    assert result.target == "ctl1, ctl3"
    assert found["ctl1, ctl3 were hit, each of which was a controller"] is True
    assert found[f"{SQL_NEW} is served again by itself"] is True
    assert found["no write is served before the undo"] is False   # one of three was enough
    assert found["never two owners of 192.168.42.101"] is True


@pytest.mark.parametrize(("then", "was"), [
    ("database-writer", "was the database writer"), ("queue-leader", "led the drill's queue")])
def test_old_target_names_are_understood(then: str, was: str, tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    put_into(folder, SPEC, lambda spec: spec["drill"]["fault"].update(target=then))   # type: ignore[index]
    assert truths(reevaluate(folder))[f"ctl1 {was} and was hit"] is True


def test_old_simultaneous_targets_count_as_lost(tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    put_into(folder, SPEC, lambda spec: spec["drill"].update(   # type: ignore[attr-defined]
        beside={**spec["drill"]["fault"], "target": "others"}))   # type: ignore[index]
    assert truths(reevaluate(folder))[f"{SQL_NEW} is served again by itself"] is True


def test_a_fenced_machine_may_be_back_before_the_undo(tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    back_s = read_run(folder).timeline.injected_s + 8.0
    with (folder / "samples.jsonl").open("a") as samples:
        samples.write(json.dumps({"node": "ctl1", "t": back_s, "held": []}) + "\n")
    assert reevaluate(folder).verdicts[0].truth is None
    put_into(folder, SPEC,
             lambda spec: spec["cluster"]["layers"].update(membership={}))   # type: ignore[index]
    assert reevaluate(folder).verdicts[0].truth is True


def test_a_rolling_fault_explains_changes_on_each_node(tmp_path: Path) -> None:
    """The writer changes more often than one fault explains, and less often than three."""
    folder, _ = recorded_today(tmp_path)
    events = [json.loads(line) for line in (folder / "history.jsonl").read_text().splitlines()]
    started_s = events[0]["t_intended"]
    for event in events:
        if event.get("result"):
            event["result"] = NODES[int((event["t_intended"] - started_s) / 10) % 2]
    (folder / "history.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    question = "one database takes the writes at a time"
    assert truths(reevaluate(folder))[question] is False
    put_into(folder, SPEC, lambda spec: spec["drill"].update(rolling=True))   # type: ignore[attr-defined]
    assert truths(reevaluate(folder))[question] is True


def test_missing_data_of_an_old_run_is_unknown(tmp_path: Path) -> None:
    result = reevaluate(deliveries_put_back(tmp_path))
    found = {verdict.question: verdict for verdict in result.verdicts}
    for question in (KEEPS, LEFT, BROKE):
        assert (found[question].truth, found[question].because) == (None, NOT_KEPT)
    for question in ("ctl1 held 192.168.42.101 and was hit", RECOVERS, HEALTHY_AGAIN,
                     "AMQP publish keeps what it acknowledged", "never two owners of 192.168.42.101"):
        assert found[question].truth is True, question
    assert result.verdict.truth is None
    assert [row.lost for row in result.rows if row.path == SQL_NEW] == [None]


def test_old_views_need_the_eviction_time(tmp_path: Path) -> None:
    """That follows from the timers: nothing does where they are not those that are derived now."""
    folder, run = deliveries_put_back(tmp_path), read_run(KEPT)
    with (folder / "samples.jsonl").open("a") as samples:
        for half_s in range(round(2 * run.timeline.began_s), round(2 * run.timeline.ended_s)):
            for node in ("ctl2", "ctl3"):
                samples.write(json.dumps({"node": node, "t": half_s / 2, "view": "u:7"}) + "\n")
    question = "the database is never in two primary components"
    assert question not in truths(reevaluate(folder))
    timers = {timer.name: timer.shown for timer in derive(run.spec.cluster).values()}
    put_into(folder, SPEC, lambda spec: spec.update(timers=timers))
    assert truths(reevaluate(folder))[question] is True


def test_a_stored_failure_stays_a_failure(tmp_path: Path) -> None:
    folder = deliveries_put_back(tmp_path)
    asked_then = Verdict("within 1s the cluster is whole", False, "it was not")

    def change(data: dict[str, object]) -> None:
        verdicts = data["verdicts"]
        assert isinstance(verdicts, list)
        kept = next(item for item in verdicts if item["question"] == KEEPS)
        kept.update(truth="false", because="3 lost")
        verdicts += [asked_then.as_data(), Verdict("it was sunny", True, "we looked").as_data()]

    put_into(folder, VERDICT, change)
    result = reevaluate(folder)
    found = {verdict.question: verdict for verdict in result.verdicts}
    assert (found[KEEPS].truth, found[KEEPS].because) == (False, "from the stored verdict: 3 lost")
    assert found[asked_then.question].truth is False
    assert (found["it was sunny"].truth, found["it was sunny"].because) == (None, NOT_KEPT)
    assert result.verdict.truth is False


def test_an_unconfirmed_fault_stays_unconfirmed(tmp_path: Path) -> None:
    folder = deliveries_put_back(tmp_path)
    put_into(folder, VERDICT, lambda data: data["verdicts"][0].update(   # type: ignore[index]
        truth="unknown", because="the lab reports that it is on"))
    first, recovery, *_ = reevaluate(folder).verdicts
    assert (first.truth, first.because) == (None, "the lab reports that it is on")
    assert recovery.truth is None


@pytest.mark.parametrize("name", [SPEC, "history.jsonl", "samples.jsonl"])
def test_an_unusable_folder_says_why(name: str, tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    (folder / name).unlink()
    with pytest.raises(DrillError, match=f"{name} is missing"):
        reevaluate(folder)


def test_an_unknown_fault_cannot_be_evaluated(tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    put_into(folder, SPEC,
             lambda spec: spec["drill"]["fault"].update(inject="unplug"))   # type: ignore[index]
    with pytest.raises(DrillError, match="inject is 'unplug'"):
        reevaluate(folder)


def test_equal_nodes_share_an_entry(tmp_path: Path) -> None:
    folder, _ = recorded_today(tmp_path)
    data = json.loads((folder / OBSERVED).read_text())
    assert [item["nodes"] for item in data["rows"]] == [list(NODES)]
    assert [item["nodes"] for item in data["before"]] == [list(NODES)]
    assert data["after"] == []
    assert (folder / OBSERVED).stat().st_size < (folder / "history.jsonl").stat().st_size / 20
