"""``fournines report --availability`` on recorded runs."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from fournines import cli
from fournines.drills.run.series import Attempt, Series
from fournines.drills.store.writer import SPEC, VERDICT, RunFolder
from fournines.operations.context import open_cluster
from report.recorded_runs import BROKEN, KEPT

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"


def report(*argv):
    return cli.run(["report", "--availability", *map(str, argv)])


def data(capsys, *argv):
    assert report(*argv, "--json") == 0
    return json.loads(capsys.readouterr().out)


def cluster_file(folder, availability):
    path = folder / "cluster.yaml"
    path.write_text(f"{(EXAMPLES / 'three-controllers.yaml').read_text()}availability: {availability}\n")
    return path


def recorded_on(folder, file):
    """A copy of a run, with the cluster as this version records it."""
    copy = Path(shutil.copytree(KEPT, folder / KEPT.name))
    RunFolder(copy).write(SPEC, {**json.loads((copy / SPEC).read_text()),
                                 "cluster": open_cluster(file).cluster})
    return copy


def test_the_figures_come_with_their_causes_and_assumptions(capsys):
    assert report(KEPT, BROKEN) == 0
    shown = " ".join(capsys.readouterr().out.split())
    assert "the VIP 42.2 min + 2 unknown at most 99.9919 % unknown switch sw-a fails (42.1 min)" in shown
    assert "controller node loss 14.3 3.2 s 45.8 s power-off-vip-holder, 2 runs" in shown
    assert "process failure in messaging 6.57 unknown unknown no run" in shown
    assert "node 2000 h (default) 4 h (default)" in shown
    assert "measured in a lab" in shown


def test_json_has_no_total_while_a_gap_is_unknown(capsys):
    database = data(capsys, KEPT)["services"][0]
    assert (database["name"], database["downtime_s"], database["meets_target"]) == (
        "the database", None, "false")
    assert database["known_downtime_s"] == pytest.approx(
        sum(each["downtime_s"] or 0 for each in database["contributions"]))


def test_a_cluster_file_overrides_rates(tmp_path, capsys):
    file = cluster_file(tmp_path, "{switch: {mttf: 100y}, node: {mttr: 2d}, manual_recovery: 30 min}")
    found = data(capsys, KEPT, "--cluster", file)
    assert found["rates"]["node"] == {"mttf_s": 2000 * 3600, "mttr_s": 48 * 3600}
    assert found["manual_recovery_s"] == 1800
    assert found["services"][0]["largest"].startswith("two failures at once")
    assert data(capsys, recorded_on(tmp_path, file))["services"] == found["services"]
    assert report(KEPT, "--cluster", file) == 0
    assert "48 h (cluster file)" in capsys.readouterr().out


@pytest.mark.parametrize("name", ["cloud", "guide-two-node", "three-node-active-passive"])
def test_a_recorded_cluster_gives_the_estimate_of_its_file(name, tmp_path, capsys):
    example = EXAMPLES / f"{name}.yaml"
    run = recorded_on(tmp_path, example)
    assert data(capsys, run) == data(capsys, run, "--cluster", example)


@pytest.mark.parametrize(("written", "message"), [
    ("{node: {mttf: 2000}}", "write a number and its unit"), ("{node: {mttr: 0h}}", "write at least 1s"),
    ("{nodes: {mttf: 1y}}", "did you mean node?"), ("{process: {mttr: 1h}}", 'no setting "mttr"')])
def test_a_wrong_rate_is_refused(written, message, tmp_path, capsys):
    assert report(KEPT, "--cluster", cluster_file(tmp_path, written)) != 0
    assert message in capsys.readouterr().err


def test_a_series_stands_for_its_runs_and_no_run_counts_twice(tmp_path, capsys):
    for run in (KEPT, BROKEN):
        shutil.copytree(run, tmp_path / run.name)
    attempts = (Attempt(1, "d", "", 0, folder=KEPT.name), Attempt(2, "d", "", 0, folder=BROKEN.name),
                Attempt(3, "d", "", 0, because="refused"))
    Series("three", tmp_path, 3, attempts).write()
    assert data(capsys, tmp_path, tmp_path / KEPT.name) == data(capsys, KEPT, BROKEN)


def test_an_interrupted_run_is_left_out(tmp_path, capsys):
    copy = Path(shutil.copytree(BROKEN, tmp_path / BROKEN.name))
    (copy / VERDICT).unlink()
    assert data(capsys, KEPT, copy)["left_out"] == [{"run": BROKEN.name, "reason": "it has no verdict"}]
    assert report(copy) != 0
    assert "none of these runs has a verdict" in capsys.readouterr().err


def test_runs_of_different_clusters_need_a_cluster_file(tmp_path, capsys):
    file = EXAMPLES / "cloud.yaml"
    other = recorded_on(tmp_path, file)
    assert report(BROKEN, other) != 0
    assert "different clusters" in capsys.readouterr().err
    assumptions = data(capsys, BROKEN, other, "--cluster", file)["assumptions"]
    assert any("measured on demo with recover_within 5s" in each for each in assumptions)


def test_a_cluster_without_services_has_no_estimate(capsys):
    assert report(KEPT, "--cluster", EXAMPLES / "two-node-arbitrator.yaml") == 1
    assert "has no service" in capsys.readouterr().err


@pytest.mark.parametrize("argv", [["--availability", "--out", "x.html"], ["--cluster", "cluster.yaml"]])
def test_an_option_that_would_be_ignored_is_refused(argv, capsys):
    assert cli.run(["report", str(KEPT), *argv]) == 1
    assert "--availability" in capsys.readouterr().err
