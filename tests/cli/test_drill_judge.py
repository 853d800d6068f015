"""``fournines drill judge`` as it is typed."""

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


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A run whose verdict says that the promise was kept, and of whose writes one is lost."""
    made, observed = recorded_today(tmp_path)
    rows = {node: [value for value in values or () if value != "0-7"]
            for node, values in observed.rows.items()}
    RunFolder(made).write(OBSERVED, replace(observed, rows=rows).as_data())
    return made


def judge(*argv: str | Path) -> int:
    return cli.run(["drill", "judge", *map(str, argv)])


def test_it_says_what_is_another_answer_now_and_changes_nothing(
        folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    before = {path: path.read_bytes() for path in folder.iterdir()}
    assert judge(folder) == 1
    out = capsys.readouterr().out.splitlines()
    assert out[0] == f"{folder.name}: was kept, is broken"
    assert "  SQL, standing connection keeps what it acknowledged: was yes, is no: 1 lost" in out
    assert not [line for line in out if "AMQP publish keeps" in line]
    assert {path: path.read_bytes() for path in folder.iterdir()} == before


def test_write_replaces_the_verdict_and_the_page(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert judge(folder, "--write") == 1
    assert read_result(folder).verdict.truth is False
    assert "The promise was broken." in (folder / "report.html").read_text(encoding="utf-8")
    capsys.readouterr()
    assert judge(folder) == 1
    assert capsys.readouterr().out == f"{folder.name}: was broken, is broken\n"


def test_json_has_both_verdicts_and_every_change(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert judge(folder, "--json") == 1
    data = json.loads(capsys.readouterr().out)
    (run,) = data["runs"]
    assert (run["then"], run["now"]["verdict"]["truth"]) == ("true", "false")
    assert data["verdict"]["truth"] == "false"
    assert {"what": "SQL, standing connection keeps what it acknowledged", "then": "yes", "now": "no",
            "because": "1 lost"} in run["changes"]


def test_a_run_that_had_come_to_no_verdict_comes_to_one(folder: Path,
                                                        capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "verdict.json").unlink()
    assert judge(folder, "--write") == 1
    assert capsys.readouterr().out == f"{folder.name}: was no verdict, is broken\n"
    assert read_result(folder).verdict.truth is False


def test_a_series_is_judged_run_by_run_and_says_so(folder: Path, tmp_path: Path,
                                                   capsys: pytest.CaptureFixture[str]) -> None:
    above = tmp_path / "20261126T232200Z-suite-smoke"
    shutil.copytree(folder, above / folder.name)
    planned = Planned(DRILLS["power-off-vip-holder"])
    Series("suite smoke", above, 2, (attempted(1, planned, read_result(above / folder.name)),
                                     without_result(2, planned, "refused"))).write()
    assert read_series(above).attempts[0].truth is True
    assert judge(above, "--write") == 1
    kept, refused = read_series(above).attempts
    assert (kept.truth, refused.because) == (False, "refused")
    assert "1 lost" in kept.because
    assert "The promise was broken." in (above / "report.html").read_text(encoding="utf-8")
    assert f"{above}/report.html" in capsys.readouterr().err


def test_what_came_to_no_end_is_passed_over_among_others(folder: Path, tmp_path: Path,
                                                         capsys: pytest.CaptureFixture[str]) -> None:
    refused = tmp_path / "refused"
    refused.mkdir()
    assert judge(folder, refused) == 1
    assert capsys.readouterr().err == "passed over, for they came to no end: refused\n"
    assert judge(refused) == 1
    assert "verdict.json is missing: the run came to no verdict" in capsys.readouterr().err
    assert judge(tmp_path / "nowhere") == 1
    assert "is not a run folder" in capsys.readouterr().err
