"""Gaps of image uploads are evaluated like those of other paths."""

from __future__ import annotations

from collections.abc import Collection

import pytest

from drills.histories import TIMELINE, probes
from fournines.drills.analysis.evaluate import evaluate
from fournines.drills.analysis.evidence import Evidence
from fournines.drills.analysis.result import Row
from fournines.drills.catalog import DRILLS
from fournines.drills.checkers.gaps import LEAST_BASELINE
from fournines.drills.faults.effects import Observation
from fournines.drills.model.operation import History
from fournines.drills.model.settings import IMAGES, PERIOD_S, in_time_s

TARGET_S, PERIOD = 5.0, PERIOD_S[IMAGES]
SHOWN = Observation(True, "it was off")


def row_of_uploads(bad: Collection[int], latency_s: float = 0.3) -> Row:
    uploads = probes(bad, path=IMAGES, period_s=PERIOD, latency_s=latency_s)
    evidence = Evidence(
        history=History(tuple(uploads)), timeline=TIMELINE, targets=("ctl1",), address="192.0.2.1",
        samples={}, views={}, views_apart_s=3.0, rows={}, bank={}, traces_before={}, traces_after={},
        faults=(), role="was hit", served=SHOWN, effect=SHOWN, silences=False, healthy_again=True,
        convergence="", finished=True)
    _, (found,), _ = evaluate(evidence, recover_within_s=TARGET_S, slow_s=1.0, predicted={})
    return found


def test_sixteen_seconds_of_failed_uploads_miss_a_target_of_five() -> None:
    found = row_of_uploads(range(8, 21))
    assert (found.path, found.truth, found.failed) == (IMAGES, False, 13)
    assert found.gap_lower_s == pytest.approx(12 * PERIOD)


def test_one_failed_upload_does_not_miss_the_target() -> None:
    assert row_of_uploads([9]).truth is True
    assert row_of_uploads([9, 10, 11]).truth is True


def test_an_upload_may_take_as_long_as_its_three_requests() -> None:
    assert row_of_uploads([], latency_s=2.9).slow == 0
    assert row_of_uploads([], latency_s=3.1).slow > 0


def test_every_baseline_has_room_for_enough_uploads() -> None:
    for drill in DRILLS.values():
        assert int((drill.baseline_s - in_time_s(IMAGES, drill.slow_s)) / PERIOD) >= LEAST_BASELINE
