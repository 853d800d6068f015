"""Random faults under tenants' jobs, for half an hour. SOAK_MINUTES sets another length."""

from __future__ import annotations

import json
import os
import time

import pytest

from fournines.drills.checkers.jobs import INTACT_DATA, NOTHING_LEFT
from lab.cloud_work.tenant import SKIPPED_CLIENTS
from lab.controlplane import ControlPlane

pytestmark = pytest.mark.on_lab("cloud", area="cloud-soak")
SOAK_S = 60 * int(os.environ.get("SOAK_MINUTES", "30"))
DRILL_TIMEOUT_S = 3600


@pytest.fixture(scope="module")
def results(plane: ControlPlane, tmp_path_factory: pytest.TempPathFactory) -> list[dict]:
    runs = tmp_path_factory.mktemp("soak")
    end, seed = time.monotonic() + SOAK_S, 0
    while time.monotonic() < end:
        seed += 1
        done = plane.run("drill", "random", "1", plane.file, "--jobs", *SKIPPED_CLIENTS, "--seed", str(seed),
                         "--runs", runs, timeout_s=DRILL_TIMEOUT_S)
        print(done.out, done.err)
    found = [json.loads(path.read_text()) for path in runs.glob("**/verdict.json")]
    assert len(found) == seed
    return found


def broken(results: list[dict], *questions: str) -> list[dict]:
    return [verdict for result in results for verdict in result["verdicts"]
            if verdict["question"].startswith(questions) and verdict["truth"] == "false"]


def test_nothing_is_lost_and_nothing_stays_stuck(plane: ControlPlane, results: list[dict]) -> None:
    assert [row for result in results for row in result["rows"] if row["lost"]] == []
    assert broken(results, INTACT_DATA, NOTHING_LEFT) == []
    assert plane.run("repair", "--dry-run", "--older-than", "1m").code == 0


def test_interrupted_jobs_settle_and_all_others_succeed(results: list[dict]) -> None:
    assert broken(results, "jobs") == []
