"""Installed outside the checkout, from a wheel or a git URL, Fournines builds a lab and runs a drill."""

from __future__ import annotations

import re

import pytest

from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from installations import ROOT, build_wheel, installed
from lab.conftest import skip_unless_hostable
from lab.controlplane import ControlPlane, removed_afterwards


@pytest.mark.parametrize(("source", "example", "drill"), [
    ("wheel", "three-controllers", "kill-database-writer"),
    ("git", "three-node-shared-disk", "power-off-vip-holder")])
def test_a_written_file_is_built_and_drilled(source, example, drill, tmp_path, monkeypatch):
    """The second file has real servers' BMCs, for which the lab substitutes its own."""
    skip_unless_hostable(shared_disks="shared-disk" in example)
    monkeypatch.delenv("PYTHONPATH", raising=False)
    package = build_wheel(tmp_path) if source == "wheel" else f"git+{ROOT.as_uri()}"
    command = installed(tmp_path / "environment", (package,)) / "fournines"
    plane = ControlPlane(tmp_path / "cluster.yaml", command)
    plane.succeed("init", "--example", example)
    plane.file.write_text(re.sub(r"(?m)^cluster: .*", "cluster: installed", plane.file.read_text()))

    with removed_afterwards(plane):
        plane.succeed("lab", "up", plane.file)
        plane.wait_healthy()
        done = plane.run("drill", "run", drill, plane.file, "--json")
        assert done.out, done.err
        truths = {each["question"]: each["truth"] for each in done.data["verdicts"]}
        assert truths[HEALTHY_AGAIN] == "true", done.err
        assert {row["lost"] for row in done.data["rows"] if row["acknowledged"]} == {0}
        assert (tmp_path / done.data["folder"] / "report.html").is_file()
