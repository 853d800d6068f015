"""Random faults under tenants' jobs, for about two hours. It is the one area that takes more than an hour."""

from __future__ import annotations

import json
import time

import pytest

from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-soak")
SOAK_S = 2 * 3600


def test_nothing_is_lost_and_nothing_stays_stuck(plane: ControlPlane) -> None:
    end, seed = time.monotonic() + SOAK_S, 0
    while time.monotonic() < end:
        seed += 1
        plane.run("drill", "random", "2", plane.file, "--jobs", "--seed", str(seed), "--runs", "soak",
                  timeout_s=SOAK_S)
    results = [json.loads(path.read_text()) for path in plane.file.parent.glob("soak/**/verdict.json")]

    assert len(results) >= seed
    assert [row for result in results for row in result["rows"] if row["lost"]] == []
    assert [verdict for result in results for verdict in result["verdicts"]
            if verdict["question"].startswith("jobs") and verdict["truth"] == "false"] == []
    assert plane.run("repair", "--dry-run", "--older-than", "1m").code == 0
