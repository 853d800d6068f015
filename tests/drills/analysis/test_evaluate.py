"""The evaluation of a run. Missing evidence must never count as a pass."""

from __future__ import annotations

from dataclasses import replace

import pytest

from drills.histories import TIMELINE, probes
from fournines.blueprint.constraints import Precedence
from fournines.drills.analysis.evaluate import HEALTHY_AGAIN, evaluate, took_effect
from fournines.drills.analysis.evidence import Evidence
from fournines.drills.analysis.predicted_gap import PredictedGap
from fournines.drills.catalog import DRILLS
from fournines.drills.checkers.actions import IN_ORDER, UNTOUCHED, Action
from fournines.drills.checkers.majorities import QUESTIONS, View
from fournines.drills.checkers.owners import Sample
from fournines.drills.faults.effects import Observation
from fournines.drills.model.operation import History, Operation
from fournines.drills.model.settings import SQL_NEW, SQL_REGISTER
from fournines.on_node.drills.node_sampler import BROKERS, COROSYNC

NODES = ("ctl1", "ctl2")


def held(until_s: float) -> list[Sample]:
    return [Sample(tick / 10, tick / 10 + 0.01, holds=True) for tick in range(round(until_s * 10))]


def inserts(until_s: float) -> list[Operation]:
    return [replace(item, result="ctl2") for item in probes(path=SQL_NEW, until_s=until_s)]


def exchanges(until_s: float) -> list[Operation]:
    """Each returns the previous value."""
    made = probes(path=SQL_REGISTER, until_s=until_s)
    return [replace(item, result=f"{SQL_REGISTER}-{item.number - 1}" if item.number else "") for item in made]


def said(until_s: float) -> tuple[View, ...]:
    return tuple(View(half / 2, half / 2 + 0.01, "u:7") for half in range(round(until_s * 2)))


EVIDENCE = Evidence(
    history=History(tuple(inserts(30.0) + exchanges(30.0))), timeline=TIMELINE,
    targets=("ctl1",), address="192.0.2.100", samples={"ctl1": held(10.0), "ctl2": []},
    views={name: said(30.0) for name in NODES}, views_apart_s=3.0, rows={}, bank={}, traces_before={},
    traces_after={}, faults=(DRILLS["power-off-vip-holder"].fault,), role="held 192.0.2.100", served=None,
    effect=Observation(True, "the lab reports that it is off"), silences=True, healthy_again=True,
    convergence="whole", finished=True)


def verdicts(evidence: Evidence) -> dict[str, bool | None]:
    found, _, _ = evaluate(evidence, recover_within_s=5.0, slow_s=1.0, predicted={})
    return {item.question: item.truth for item in found}


@pytest.mark.parametrize("whole", [True, False, None])
def test_the_recovery_verdict_follows_the_observation(whole: bool | None) -> None:
    assert verdicts(replace(EVIDENCE, healthy_again=whole))[HEALTHY_AGAIN] is whole


@pytest.mark.parametrize(("speaks_until_s", "silent_until_s", "truth", "told"), [
    (10.0, None, True, "fell silent"), (15.0, None, None, "kept sending samples"),
    (15.0, 12.0, True, "the lab reports")])
def test_a_machine_that_is_off_must_send_no_samples(speaks_until_s: float, silent_until_s: float | None,
                                                    truth: bool | None, told: str) -> None:
    """Silence is not claimed for a machine that Pacemaker may have rebooted before it could show."""
    verdict = took_effect(replace(EVIDENCE, samples={"ctl1": held(speaks_until_s), "ctl2": []},
                                  silent_until_s=silent_until_s))
    assert verdict.truth is truth
    assert told in verdict.because
    assert ("fell silent" in verdict.because) is (told == "fell silent")


def test_evidence_from_before_the_fault_is_not_enough() -> None:
    questions = ("one database takes the writes at a time", f"{SQL_REGISTER} loses no update",
                 "the database is never in two primary components")
    found = verdicts(EVIDENCE)
    assert [found[question] for question in questions] == [True, True, True]
    before = verdicts(replace(EVIDENCE, history=History(tuple(inserts(9.0) + exchanges(9.0))),
                              views={"ctl1": said(30.0), "ctl2": said(9.0)}))
    assert [before[question] for question in questions] == [None, None, None]


@pytest.mark.parametrize(("predicted", "truth", "noticed"), [
    (PredictedGap(0.0, 5.0, "x", "", "y"), True, []), (PredictedGap(0.0, 1.0, "x", "", "y"), True, [SQL_NEW]),
    (PredictedGap(4.0, 5.0, "x", "w", "y"), None, [])])
def test_a_gap_below_the_prediction_is_unknown_and_one_above_it_a_warning(predicted: PredictedGap,
                                                                          truth: bool | None,
                                                                          noticed: list[str]) -> None:
    """The gap is 2 s, and the target 5 s."""
    away = History(tuple(probes(range(100, 121), path=SQL_NEW)))
    found, (row,), findings = evaluate(replace(EVIDENCE, history=away), recover_within_s=5.0, slow_s=1.0,
                                       predicted={SQL_NEW: predicted})
    recovery = next(item for item in found if item.question == "SQL, new connection recovers within 5 s")
    assert (recovery.truth, row.truth) == (truth, truth)
    assert [finding.where for finding in findings] == noticed
    assert (row.predicted_lower_s, row.predicted_upper_s) == (predicted.lower_s, predicted.upper_s)


@pytest.mark.parametrize(("again", "truth"), [(range(0), True), (range(240, 295), False)])
def test_a_blocked_path_must_stay_up_after_the_undo(again: range, truth: bool) -> None:
    """It is back after 3 s with a target of 5 s, and may then have a gap shorter than the fault."""
    away = History(tuple(probes([*range(101, 230), *again], path=SQL_NEW)))
    found = verdicts(replace(EVIDENCE, history=away, blocks=True))
    assert found[f"{SQL_NEW} recovers within 5 s of the undo"] is True
    assert found[f"{SQL_NEW} recovers within 5 s on return"] is truth


def test_an_unconfirmed_fault_is_not_compared_with_predictions() -> None:
    unseen = replace(EVIDENCE, effect=Observation(False, "nobody looked"))
    found, _, findings = evaluate(unseen, recover_within_s=5.0, slow_s=1.0,
                                  predicted={SQL_NEW: PredictedGap(4.0, 5.0, "x", "w", "y")})
    assert findings == []
    assert "the fault is not confirmed: nobody looked" in {item.because for item in found}


@pytest.mark.parametrize("group", [BROKERS, COROSYNC])
def test_every_sampled_quorum_group_has_a_verdict(group: str) -> None:
    def evaluated(**views: tuple[View, ...]) -> bool | None:
        return verdicts(replace(EVIDENCE, majorities={group: views}))[QUESTIONS[group]]

    def alone(name: str) -> tuple[View, ...]:
        return tuple(replace(view, members=frozenset({name})) for view in said(30.0))

    assert QUESTIONS[group] not in verdicts(EVIDENCE)
    assert evaluated(ctl1=said(30.0), ctl2=said(30.0)) is True
    assert evaluated(ctl1=alone("ctl1"), ctl2=alone("ctl2")) is False
    assert evaluated(ctl1=(), ctl2=()) is None
    assert evaluated(ctl1=said(9.0), ctl2=said(9.0)) is None


def test_pacemaker_actions_are_checked() -> None:
    """In maintenance clients may be served by whatever still runs."""
    early = {"ctl1": (), "ctl2": (Action(12.0, "start", "p_fs"), Action(12.1, "start", "p_mysql"))}
    found = verdicts(replace(EVIDENCE, faults=DRILLS["kill-database-in-maintenance"].faults, blocks=True,
                             controllers=NODES, actions=early,
                             orders=(Precedence("p_fs", "start", "p_mysql"),)))
    assert (found[IN_ORDER], found[UNTOUCHED]) == (False, False)
    assert not any("is served before" in question for question in found)
    assert not {IN_ORDER, UNTOUCHED} & set(verdicts(replace(EVIDENCE, blocks=True)))
