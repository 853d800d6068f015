"""Which runs the failover benchmark schedules."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import pytest

BENCHMARK = Path(__file__).resolve().parents[2] / "benchmarks" / "failover"


def test_recorded_runs_are_skipped_and_profiles_alternate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(BENCHMARK)
    from kept import Run
    from run import missing

    def ran(profile: str, drill: str, example: str = "three") -> Run:
        result = {"drill": drill, "target": "ctl1", "verdict": {"truth": "true"}, "rows": [], "folder": "1"}
        return Run.of(example, profile, datetime.now(UTC), result)

    before = [ran("ours", "kill"), ran("ours", "kill"), ran("ours", "hang"), ran("theirs", "kill"),
              ran("theirs", "hang", example="two")]

    assert list(missing(before, "three", ["ours", "theirs"], ["kill", "hang"], 2)) == [
        (1, "theirs", ["hang"]), (2, "theirs", ["kill", "hang"]), (2, "ours", ["hang"])]
