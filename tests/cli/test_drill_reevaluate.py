"""The command ``fournines drill judge``."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from fournines import cli
from fournines.drills.catalog import DRILLS
from fournines.drills.run.series import Planned, Series, attempted, read_series, without_result
from fournines.drills.store.reader import read_result
from fournines.drills.store.writer import OBSERVED, RunFolder
from report.recorded_runs import recorded_today

BOTH = "  fault: broken; return: kept\n"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A run whose stored verdict is kept, although one write is lost."""
    made, observed = recorded_today(tmp_path)
    rows = {node: [value for value in values or () if value != "0-7"]
            for node, values in observed.rows.items()}
    RunFolder(made).write(OBSERVED, replace(observed, rows=rows).as_data())
    return made


def evaluate(*argv: str | Path) -> int:
    return cli.run(["drill", "judge", *map(str, argv)])


def test_it_prints_the_differences_and_changes_nothing(folder: Path,
                                                       capsys: pytest.CaptureFixture[str]) -> None:
    before = {path: path.read_bytes() for path in folder.iterdir()}
    assert evaluate(folder) == 1
    out = capsys.readouterr().out.splitlines()
    assert out[0] == f"{folder.name}: was kept, is broken"
    assert "  SQL, standing connection keeps what it acknowledged: was yes, is no: 1 lost" in out
    assert not [line for line in out if "AMQP publish keeps" in line]
    assert {path: path.read_bytes() for path in folder.iterdir()} == before


def test_write_replaces_the_verdict_and_the_page(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert evaluate(folder, "--write") == 1
    assert read_result(folder).verdict.truth is False
    assert "target was missed" in (folder / "report.html").read_text(encoding="utf-8")
    capsys.readouterr()
    assert evaluate(folder) == 1
    assert capsys.readouterr().out == f"{folder.name}: was broken, is broken\n{BOTH}"


def test_json_has_both_verdicts_and_every_change(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert evaluate(folder, "--json") == 1
    data = json.loads(capsys.readouterr().out)
    (run,) = data["runs"]
    assert (run["then"], run["now"]["verdict"]["truth"]) == ("true", "false")
    assert data["verdict"]["truth"] == "false"
    assert {"what": "SQL, standing connection keeps what it acknowledged", "then": "yes", "now": "no",
            "because": "1 lost"} in run["changes"]


def test_a_run_without_a_verdict_gets_one(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "verdict.json").unlink()
    assert evaluate(folder, "--write") == 1
    assert capsys.readouterr().out == f"{folder.name}: was no verdict, is broken\n{BOTH}"
    assert read_result(folder).verdict.truth is False


def test_a_series_is_evaluated_run_by_run(folder: Path, tmp_path: Path,
                                          capsys: pytest.CaptureFixture[str]) -> None:
    above = tmp_path / "20261126T232200Z-suite-smoke"
    shutil.copytree(folder, above / folder.name)
    planned = Planned(DRILLS["power-off-vip-holder"])
    Series("suite smoke", above, 2, (attempted(1, planned, read_result(above / folder.name)),
                                     without_result(2, planned, "refused"))).write()
    assert read_series(above).attempts[0].truth is True
    assert evaluate(above, "--write") == 1
    kept, refused = read_series(above).attempts
    assert (kept.truth, refused.because) == (False, "refused")
    assert "1 lost" in kept.because
    assert "target was missed" in (above / "report.html").read_text(encoding="utf-8")
    assert f"{above}/report.html" in capsys.readouterr().err


def test_incomplete_runs_are_skipped(folder: Path, tmp_path: Path,
                                     capsys: pytest.CaptureFixture[str]) -> None:
    refused = tmp_path / "refused"
    refused.mkdir()
    assert evaluate(folder, refused) == 1
    assert capsys.readouterr().err == "skipped, because they did not complete: refused\n"
    assert evaluate(refused) == 1
    assert "verdict.json is missing: the run has no verdict" in capsys.readouterr().err
    assert evaluate(tmp_path / "nowhere") == 1
    assert "is not a run folder" in capsys.readouterr().err
