"""What was foreseen beside the gaps that were measured: a warning, a doubt, or nothing."""

from __future__ import annotations

import json
import math

import pytest

from fournines.cluster.timers.chain import Branch, Chain, Term
from fournines.drills.analysis.predicted_gap import (
    SLOWER,
    Agreement,
    Foreseen,
    agreement,
    foreseen_by,
    foreseen_from_data,
    if_possible,
    too_slow,
)
from fournines.drills.analysis.result import Row
from fournines.drills.model.settings import SQL_NEW
from fournines.drills.model.verdict import Verdict
from fournines.findings import Severity

CRASH = Foreseen(2.0, 4.0, "database crash: SQL new connection", "suspected (2 s)", "suspected (4 s)")
KEPT = Verdict("SQL, new connection recovers within 5 s", True, "the longest gap was short")
RESOLUTION_S = 0.3


def row(lower_s: float, upper_s: float) -> Row:
    return Row(SQL_NEW, lower_s, upper_s, 0.0, 0.0, RESOLUTION_S, 100, 0, 0, 0, None, None, True)


@pytest.mark.parametrize(("lower_s", "upper_s", "expected"), [
    (2.5, 3.0, Agreement.WITHIN),
    (3.5, 4.5, Agreement.WITHIN),           # it may have been 3.5
    (4.2, 4.9, Agreement.WITHIN),           # of which 0.3 may be a request that was under way
    (4.4, 4.9, Agreement.LONGER),
    (4.4, math.inf, Agreement.LONGER),
    (1.0, math.inf, Agreement.WITHIN),      # nobody knows how long
    (0.5, 1.9, Agreement.SHORTER),
    (0.5, 2.0, Agreement.WITHIN),
    (0.0, 0.0, Agreement.SHORTER)])
def test_only_what_is_certain_counts(lower_s: float, upper_s: float, expected: Agreement) -> None:
    assert agreement(row(lower_s, upper_s), CRASH, slow_s=1.0) is expected


def test_a_stall_that_clients_call_an_answer_is_not_called_too_short() -> None:
    """No gap was seen, but one of less than ``slow_s`` and the resolution would not have been."""
    assert agreement(row(0.0, 0.0), CRASH, slow_s=1.7) is Agreement.WITHIN
    assert agreement(row(0.0, 0.0), CRASH, slow_s=1.6) is Agreement.SHORTER


def test_slower_is_a_warning_with_its_evidence_and_takes_nothing_from_the_verdict() -> None:
    slow = row(4.4, 4.9)
    finding = too_slow(slow, CRASH, slow_s=1.0)
    assert finding is not None
    assert (finding.severity, finding.where, finding.summary) == (Severity.WARNING, SQL_NEW, SLOWER)
    assert finding.detail == ("a gap of at least 4.40 s where 4 s or less was predicted; "
                              "database crash: SQL new connection = suspected (4 s) at most")
    assert if_possible(KEPT, slow, CRASH, slow_s=1.0) is KEPT
    assert too_slow(row(2.5, 3.0), CRASH, slow_s=1.0) is None


def test_faster_than_possible_is_no_pass_and_says_which_chain_forbids_it() -> None:
    fast = row(0.5, 1.9)
    doubted = if_possible(KEPT, fast, CRASH, slow_s=1.0)
    assert (doubted.question, doubted.truth) == (KEPT.question, None)
    assert doubted.because == ("measured faster than possible: a gap of at most 1.90 s where 2 s or more was "
                               "predicted; look at the measurement")
    assert doubted.evidence == ("database crash: SQL new connection = suspected (2 s) at least",)
    assert too_slow(fast, CRASH, slow_s=1.0) is None


@pytest.mark.parametrize("truth", [False, None])
def test_a_measurement_in_doubt_mends_no_other_verdict(truth: bool | None) -> None:
    """A gap on return may have broken the promise all the same."""
    broken = Verdict(KEPT.question, truth, "a gap of at least 9 s")
    assert if_possible(broken, row(0.5, 1.9), CRASH, slow_s=1.0) is broken


def test_each_bound_has_the_sum_that_it_comes_from() -> None:
    """The shortest of several branches that are gone through side by side is not the longest one."""
    sure = Branch((Term("moves", (), 0.5, 0.6), Term("agrees", (), 0.0, 0.2)), certain=True)
    unsure = Branch((Term("asks again", (), 1.0, 4.0),))
    chain = Chain("loss", "API request", "api", (sure, unsure))
    found = foreseen_by(chain, lower_holds=True)
    assert found == Foreseen(0.5, 4.0, "loss: API request", "moves (500 ms)", "asks again (4 s)")
    assert foreseen_from_data(json.loads(json.dumps(found.as_data()))) == found
    assert foreseen_by(chain, lower_holds=False) == Foreseen(0.0, 4.0, "loss: API request", "",
                                                             "asks again (4 s)")
