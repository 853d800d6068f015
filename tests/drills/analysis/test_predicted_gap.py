"""Predicted and measured gaps: a warning, an unknown verdict, or agreement."""

from __future__ import annotations

import math

import pytest

from fournines.cluster.timers.chain import Branch, Chain, Term
from fournines.drills.analysis.predicted_gap import (
    SLOWER,
    Agreement,
    PredictedGap,
    agreement,
    gap_of_chain,
    if_possible,
    too_slow,
)
from fournines.drills.analysis.result import Row
from fournines.drills.model.settings import SQL_NEW
from fournines.drills.model.stored import dump, parse
from fournines.drills.model.verdict import Verdict
from fournines.findings import Severity

CRASH = PredictedGap(2.0, 4.0, "database crash: SQL new connection", "suspected (2 s)", "suspected (4 s)")
KEPT = Verdict("SQL, new connection recovers within 5 s", True, "the longest gap was short")
RESOLUTION_S = 0.3


def row(lower_s: float, upper_s: float) -> Row:
    return Row(SQL_NEW, lower_s, upper_s, 0.0, 0.0, RESOLUTION_S, 100, 0, 0, 0, None, None, True)


@pytest.mark.parametrize(("lower_s", "upper_s", "expected"), [
    (2.5, 3.0, Agreement.WITHIN),
    (3.5, 4.5, Agreement.WITHIN),           # it may have been 3.5
    (4.2, 4.9, Agreement.WITHIN),           # 0.3 of it may be a request in flight
    (4.4, 4.9, Agreement.LONGER),
    (4.4, math.inf, Agreement.LONGER),
    (1.0, math.inf, Agreement.WITHIN),      # no end
    (0.5, 1.9, Agreement.SHORTER),
    (0.5, 2.0, Agreement.WITHIN),
    (0.0, 0.0, Agreement.SHORTER)])
def test_only_a_certain_difference_counts(lower_s: float, upper_s: float, expected: Agreement) -> None:
    assert agreement(row(lower_s, upper_s), CRASH, slow_s=1.0) is expected


def test_a_stall_below_the_slow_limit_is_not_too_short() -> None:
    """No gap was seen, but one of less than ``slow_s`` and the resolution would not have been."""
    assert agreement(row(0.0, 0.0), CRASH, slow_s=1.7) is Agreement.WITHIN
    assert agreement(row(0.0, 0.0), CRASH, slow_s=1.6) is Agreement.SHORTER


def test_a_longer_gap_is_only_a_warning() -> None:
    slow = row(4.4, 4.9)
    finding = too_slow(slow, CRASH, slow_s=1.0)
    assert finding is not None
    assert (finding.severity, finding.where, finding.summary) == (Severity.WARNING, SQL_NEW, SLOWER)
    assert finding.detail == ("a gap of at least 4.40 s where 4 s or less was predicted; "
                              "database crash: SQL new connection = suspected (4 s) at most")
    assert if_possible(KEPT, slow, CRASH, slow_s=1.0) is KEPT
    assert too_slow(row(2.5, 3.0), CRASH, slow_s=1.0) is None


def test_an_impossibly_short_gap_is_unknown_and_names_the_chain() -> None:
    fast = row(0.5, 1.9)
    doubted = if_possible(KEPT, fast, CRASH, slow_s=1.0)
    assert (doubted.question, doubted.truth) == (KEPT.question, None)
    assert doubted.because == ("measured faster than possible: a gap of at most 1.90 s where 2 s or more was "
                               "predicted; check the measurement")
    assert doubted.evidence == ("database crash: SQL new connection = suspected (2 s) at least",)
    assert too_slow(fast, CRASH, slow_s=1.0) is None


@pytest.mark.parametrize("truth", [False, None])
def test_a_doubtful_measurement_does_not_hide_a_failure(truth: bool | None) -> None:
    """A gap after the undo may still have missed the target."""
    broken = Verdict(KEPT.question, truth, "a gap of at least 9 s")
    assert if_possible(broken, row(0.5, 1.9), CRASH, slow_s=1.0) is broken


def test_each_bound_lists_its_terms() -> None:
    """With parallel branches, the two bounds can come from different branches."""
    sure = Branch((Term("moves", (), 0.5, 0.6), Term("agrees", (), 0.0, 0.2)), certain=True)
    unsure = Branch((Term("asks again", (), 1.0, 4.0),))
    chain = Chain("loss", "API request", "api", (sure, unsure))
    found = gap_of_chain(chain, lower_holds=True)
    assert found == PredictedGap(0.5, 4.0, "loss: API request", "moves (500 ms)", "asks again (4 s)")
    assert parse(PredictedGap, dump(found)) == found
    assert gap_of_chain(chain, lower_holds=False) == PredictedGap(0.0, 4.0, "loss: API request", "",
                                                                  "asks again (4 s)")
