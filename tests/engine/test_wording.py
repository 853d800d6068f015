"""A plan gives its reasons and conditions in words."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from fournines.blueprint import predicate as p
from fournines.blueprint.snapshot import Absent, Gone, Snapshot
from fournines.engine.planner import make_plan
from fournines.engine.steps.desired_state import FILES, PACKAGES, UNITS, UnitState, When
from fournines.engine.steps.wording import Wording
from golden.rendering import blueprint

NODES = ("ctl1", "ctl2", "ctl3")
ACCOUNTS, STATE, WATCHDOG = "database.accounts", "database.state", "database.watchdog"
DIGESTS = {"keystone": "836e614459c8ea35", "glance": "11a94ecab6e8ad0b", "nova": "2705508e792ffffb"}
AS_DESIRED = p.All(tuple(p.Fact(ACCOUNTS, f"digests.{user}", p.Test.EQ, digest)
                         for user, digest in DIGESTS.items()))
SERVING, SYNCED = p.Fact(STATE, "serving"), p.Fact(STATE, "name", p.Test.EQ, "Synced", reason="why")
WORDING = Wording(Snapshot({
    "ctl1": {ACCOUNTS: {"digests": {"keystone": "f" * 16, "glance": DIGESTS["glance"]}}, WATCHDOG: False,
             STATE: {"serving": False, "name": "Joiner", "why": "it copies", "peers": 1,
                     "members": ["ctl1"]}},
    "ctl2": {STATE: Absent("GET http://192.0.2.12:9200: refused")}}, {"ctl3": Gone("timed out")}),
    (ACCOUNTS, STATE, WATCHDOG))


@pytest.mark.parametrize(("predicate", "words"), [
    (AS_DESIRED, "database accounts match the configuration (keystone, glance, nova)"),
    (p.All((p.Surely(SERVING), p.Fact(WATCHDOG))),
     'database state reports "serving" and the database watchdog check passes'),
    (p.All((p.Either((SYNCED, p.Not(SERVING))), p.Answers(WATCHDOG))),
     '(database state name is Synced or database state does not report "serving") '
     "and the database watchdog check answers"),
    (p.OnOthers(NODES, p.Fact(STATE, "peers", p.Test.GE, 2)),
     "on all others of ctl1, ctl2, ctl3: database state peers are at least 2"),
    (p.OnAny(("ctl1",), p.Not(SYNCED)), "on ctl1: database state name is not Synced"),
    (p.Not(p.Surely(p.Not(SYNCED))), "database state name is Synced, as far as is known"),
    (p.Agree(NODES, STATE, "name"), "ctl1, ctl2, ctl3 agree on database state name")])
def test_a_condition(predicate: p.Predicate, words: str) -> None:
    assert WORDING.condition(predicate) == words


@pytest.mark.parametrize(("predicate", "words"), [
    (p.All(AS_DESIRED.parts[:2]), "database accounts differ from the configuration (keystone)"),
    (p.All(AS_DESIRED.parts[1:]), "database accounts differ from the configuration (nova)"),
    (SYNCED, "database state name is Joiner, not Synced: it copies"),
    (p.Fact(STATE, "peers", p.Test.GE, 2), "database state peers are 1, not at least 2"),
    (p.Fact(STATE, "members", p.Test.HAS, "ctl2"), "database state members lack ctl2"),
    (p.Fact(STATE, "uuid", p.Test.NE, ""), "database state uuid is missing"),
    (p.Not(p.Fact(STATE, "peers", p.Test.LE, 1)), "database state peers are at most 1"),
    (p.Either((SERVING, p.Fact(WATCHDOG))),
     'database state does not report "serving", and the database watchdog check fails'),
    (When(p.Answers(STATE), p.Fact(WATCHDOG)), "the database watchdog check fails"),
    (p.OnOthers(NODES, SERVING), "on ctl2: the database state check does not answer; on ctl3: unreachable"),
    (p.OnEvery(NODES, SERVING), 'database state does not report "serving"'),
    (p.OnExactly(1, NODES[:1], SERVING), 'database state reports "serving": on 0 of 1, expected on 1')])
def test_a_reason_has_only_what_decided(predicate: p.Predicate, words: str) -> None:
    assert WORDING.found(predicate, "ctl1") == words


@pytest.mark.parametrize("example", ["three-controllers", "cloud", "guide-two-node"])
def test_a_first_plan_names_no_probe_and_no_digest(example: str) -> None:
    made = blueprint(Path(__file__).parents[2] / "examples" / f"{example}.yaml")
    unanswered = {probe.name: Absent("run something: no such file") for probe in made.probes}
    requests = next(probe.requests for probe in made.probes if probe.name == UNITS)
    empty = {node: {**unanswered, FILES: {}, PACKAGES: {},
                    UNITS: dict.fromkeys(requests[node].units, UnitState("inactive", ""))}
             for node in made.nodes}
    plan = make_plan(made, Snapshot(empty, {}), lambda text: text)
    raw = re.compile("|".join((*map(re.escape, unanswered), r"\b[0-9a-fA-F]{16}\b", "no such file")))
    assert any(raw.search(action.gate) for action in plan.actions)
    said = {text for action in plan.actions if action.words
            for text in (action.words.reason, action.words.precondition, action.words.gate)}
    assert len(said) > 30
    assert [text for text in said if raw.search(text)] == []
