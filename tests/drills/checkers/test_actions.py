"""Every violation of an ordering constraint is found, and so is any action in maintenance mode."""

from __future__ import annotations

import pytest

from fournines.blueprint.constraints import Precedence
from fournines.drills.checkers.actions import Action, in_order, untouched
from fournines.drills.model.schedule import Window

RULES = (Precedence("drbd", "promote", "fs"),)


def done(story: str) -> list[Action]:
    """``promote drbd`` begins, ``promote drbd.`` has ended; a second apart."""
    told = (part.split() for part in story.split(", "))
    return [Action(float(number), verb, resource.rstrip("."), resource.endswith("."))
            for number, (verb, resource) in enumerate(told)]


@pytest.mark.parametrize("story", [
    "promote drbd, promote drbd., start fs, start fs.",
    "stop fs, stop fs., demote drbd, demote drbd., stop drbd",
    "stop fs, stop fs., demote drbd, demote drbd., promote drbd, promote drbd., start fs",
    "promote drbd, promote drbd., start fs, stop fs, stop fs., start fs"])   # a start that failed
def test_valid_orders(story: str) -> None:
    verdict = in_order({"node1": [], "node2": done(story)}, RULES)
    assert verdict is not None
    assert (verdict.truth, verdict.because) == (True, "1 of 1 constraints were exercised, on node2")


@pytest.mark.parametrize(("story", "told"), [
    ("promote drbd, start fs, promote drbd.", "the start of fs began before the promote of drbd had ended"),
    ("start fs, start fs., promote drbd", "the promote of drbd began while fs was not stopped"),
    ("stop fs, demote drbd, stop fs.", "the demote of drbd began while fs was not stopped"),
    ("demote drbd, demote drbd., stop fs", "the stop of fs began after the demote of drbd"),
    ("stop fs, stop fs., demote drbd, demote drbd., start fs",
     "the start of fs began after the demote of drbd")])
def test_violated_orders(story: str, told: str) -> None:
    verdict = in_order({"node2": done(story)}, RULES)
    assert verdict is not None
    assert (verdict.truth, verdict.because) == (False, f"node2: {told}")


def test_an_unexercised_constraint_has_no_verdict() -> None:
    actions = {"node1": done("stop fs, stop fs."), "node2": done("start drbd, start fs")}
    assert in_order(actions, RULES) is None


@pytest.mark.parametrize(("actions", "truth"), [
    ({"node1": done("start fs, start fs."), "node2": []}, True),   # begun before, and only ended meanwhile
    ({"node1": [], "node2": done("stop fs, start fs")}, False), ({"node1": []}, None)])
def test_maintenance(actions: dict[str, list[Action]], truth: bool | None) -> None:
    assert untouched(actions, ("node1", "node2"), Window(0.5, 20.0)).truth is truth
