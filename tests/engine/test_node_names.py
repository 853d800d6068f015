"""Short lists of nodes, and the wording of unmet conditions."""

from __future__ import annotations

import pytest

from fournines.blueprint import predicate
from fournines.blueprint.node_names import name_list
from fournines.blueprint.reasons import Reason, listed
from fournines.blueprint.snapshot import Snapshot


@pytest.mark.parametrize(("names", "text"), [
    (["ctl1", "ctl2", "ctl3"], "ctl1, ctl2, ctl3"),
    (["ctl1", "arbiter", *(f"cmp{n}" for n in range(1, 1001) if n != 41)],
     "ctl1, arbiter, cmp[1-40,42-1000]"),
    ([f"cmp{n:03}" for n in range(8, 120)], "cmp[008-119]"),
    ([f"cmp{n}" for n in range(0, 40, 2)], "cmp[0,2,4,6,8,10,12,14,16,18,20,22] and 8 more"),
    (list("abcdefghijklmn"), "a, b, c, d, e, f, g, h, i, j, k, l and 2 more"),
])
def test_long_lists_become_ranges(names, text):
    assert name_list(names) == text


def test_equal_reasons_are_merged_and_the_rest_is_counted():
    nodes = [f"cmp{n}" for n in range(1, 101)]
    equal = listed(Reason(text, node) for node in nodes for text in "ab")
    assert equal == ["cmp[1-100]: a", "cmp[1-100]: b"]
    different = listed(Reason(f"lost {node}", node) for node in nodes)
    assert (different[0], different[-1]) == ("cmp1: lost cmp1", "and 88 more")


def test_a_text_that_looks_like_a_node_s_reason_stays_whole():
    quoted = Reason("ctl1: refused; ctl1: closed", "ctl2")
    evaluation = predicate.Evaluation(False, (Reason("is down", "ctl1"), quoted))
    assert evaluation.because_for("ctl1") == "is down; ctl2: ctl1: refused; ctl1: closed"
    assert evaluation.because_for("ctl2") == "ctl1: refused; ctl1: closed; ctl1: is down"


@pytest.mark.parametrize(("test", "desired", "found", "text"), [
    ("EQ", True, False, "is false, expected true"),
    ("EQ", (), ("a", "b"), "is [a, b], expected empty"),
    ("NE", "", "", "is empty, expected anything else"),
    ("GE", 3, 2, "is 2, expected at least 3"),
    ("IN", ("a", "b"), None, "is not set, expected one of [a, b]"),
    ("HAS", "a", frozenset("cb"), "is [b, c], expected it to contain a"),
])
def test_an_unmet_fact_says_what_was_found_and_expected(test, desired, found, text):
    fact = predicate.Fact("layer.probe", "", predicate.Test[test], desired)
    evaluated = fact.evaluate(Snapshot({"ctl1": {"layer.probe": found}}, {}), "ctl1")
    assert (evaluated.truth, evaluated.because) == (False, f"ctl1: layer.probe {text}")
