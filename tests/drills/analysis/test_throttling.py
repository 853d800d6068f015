"""Throttling is no outage and no failed job, and it hides neither."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

import pytest

from drills.histories import TIMELINE, probes
from fournines.drills.analysis.throttling import without_held_up
from fournines.drills.checkers.gaps import PathMeasure, measure, recovered_by_itself, recovered_within
from fournines.drills.checkers.jobs import JobRules
from fournines.drills.model.jobs import Job
from fournines.drills.model.operation import THROTTLED


def measured(throttled: Collection[int], failed: Collection[int] = ()) -> PathMeasure:
    """The numbers are tenths of a second. The fault lasts from 100 to 200."""
    operations = [replace(item, error=THROTTLED) if item.number in throttled else item
                  for item in probes({*throttled, *failed})]
    return measure(operations, TIMELINE, 1.0)


def test_throttled_probes_are_no_gap() -> None:
    path = measured(range(100, 300, 2))
    assert (path.gaps, path.failed, path.throttled) == ((), 0, 100)
    assert recovered_within(path, 5.0).truth is True


def test_throttling_for_longer_than_the_target_makes_that_result_unknown() -> None:
    path = measured(range(110, 180))
    verdict = recovered_within(path.during_fault(), 5.0)
    assert verdict.truth is None
    assert verdict.because == "it was throttled for up to 7 s, which could hide a gap"
    assert recovered_within(path.after_undo(), 5.0).truth is True


def test_an_outage_beside_throttling_is_still_broken() -> None:
    assert recovered_within(measured(range(180, 260), failed=range(110, 180)), 5.0).truth is False


def test_throttled_probes_neither_prove_a_gap_nor_end_it() -> None:
    path = measured(range(111, 180), failed=(110, 180))
    assert [gap.lower_s for gap in path.gaps] == [0.0, 0.0]
    assert [gap.upper_s for gap in path.gaps] == pytest.approx([7.2, 7.2], abs=0.01)
    assert recovered_within(path, 5.0).truth is None


def test_a_path_that_is_throttled_to_the_end_is_not_known_to_be_down() -> None:
    path = measured(range(111, 300), failed=[110])
    assert (recovered_within(path, 5.0).truth, recovered_by_itself(path).truth) == (None, None)


def test_a_throttled_baseline_is_named() -> None:
    assert recovered_within(measured(range(0, 100, 2)), 5.0).truth is True
    verdict = recovered_within(measured(range(100)), 5.0)
    assert (verdict.truth, "throttled before the fault" in verdict.because) == (None, True)


def test_only_a_job_that_throttling_made_late_is_set_aside() -> None:
    late = Job("volume", 1, 11.0, ended_s=25.0, slowest_s=12.0, throttled_s=8.0)
    others = [replace(late, number=2, throttled_s=1.0), replace(late, number=3, error="it broke"),
              replace(late, number=4, slowest_s=4.0)]
    checked, (verdict,) = without_held_up([late, *others], JobRules(TIMELINE, 5.0))
    assert checked == others
    assert (verdict.truth, verdict.because) == (None, "1 did not; volume job 1 was throttled for 8 s")
