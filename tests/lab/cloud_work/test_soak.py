"""Random faults under tenants' jobs, for about two hours. It is the one area that takes more than an hour."""

from __future__ import annotations

import json
import time
from pathlib import Path

import pytest

from lab.cloud_work.tenant import SKIPPED_CLIENTS
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-soak")
SOAK_S = 2 * 3600


def test_nothing_is_lost_and_nothing_stays_stuck(plane: ControlPlane, tmp_path: Path) -> None:
    end, seed = time.monotonic() + SOAK_S, 0
    while time.monotonic() < end:
        seed += 1
        done = plane.run("drill", "random", "1", plane.file, "--jobs", *SKIPPED_CLIENTS, "--seed", str(seed),
                         "--runs", tmp_path, timeout_s=SOAK_S)
        print(done.out, done.err)
    results = [json.loads(path.read_text()) for path in tmp_path.glob("**/verdict.json")]

    assert len(results) == seed
    assert [row for result in results for row in result["rows"] if row["lost"]] == []
    assert [verdict for result in results for verdict in result["verdicts"]
            if verdict["question"].startswith("jobs") and verdict["truth"] == "false"] == []
    assert plane.run("repair", "--dry-run", "--older-than", "1m").code == 0
