"""Build the wheel, and run its CLI in clean virtual environments: with the locked and the newest packages."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from installations import ROOT, build_wheel, installed, run
from tls_cluster import write_site_files

EXAMPLES = sorted(path.stem for path in (ROOT / "examples").rglob("*.yaml")
                  if path.parent.name in ("examples", "sites"))


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build_wheel(tmp_path_factory.mktemp("wheel"))


@pytest.fixture(scope="module")
def clean_environment(wheel: Path) -> Path:
    """The packages that ``make demo`` installs."""
    return installed(wheel.parent / "locked", ("--require-hashes", "-r", ROOT / "requirements.lock"),
                     ("--no-deps", wheel))


@pytest.fixture(scope="module")
def newest(wheel: Path) -> Path:
    """The command as pip or pipx installs it, with the newest packages that pyproject.toml allows."""
    return installed(wheel.parent / "newest", (wheel,)) / "fournines"


@pytest.mark.parametrize("example", EXAMPLES)
def test_an_example_passes_with_the_newest_packages(newest: Path, example: str, tmp_path: Path) -> None:
    write_site_files(tmp_path)
    run(newest, "init", "--example", example, cwd=tmp_path)
    run(newest, "check", "cluster.yaml", cwd=tmp_path)
    run(newest, "render", "cluster.yaml", "--out", "rendered", cwd=tmp_path)
    findings = json.loads(run(newest, "audit", "rendered", "--json", cwd=tmp_path))
    assert [each for each in findings if each["severity"] == "error"] == []


def test_the_clusters_own_ca_works_with_the_newest_packages(newest: Path, tmp_path: Path) -> None:
    """The commands above use placeholders for secrets, so they generate no key and no certificate."""
    run(newest, "init", "--example", "cloud", cwd=tmp_path)
    program = ("from fournines import api; opened = api.load('cluster.yaml'); "
               "files = opened.blueprint(opened.store()).files['ctl1']; "
               "print(sum(b'BEGIN CERTIFICATE' in file.content for file in files))")
    assert int(run("env", "-u", "XDG_CONFIG_HOME", "-u", "FOURNINES_IDENTITY", f"HOME={tmp_path}",
                   newest.with_name("python"), "-c", program, cwd=tmp_path)) > 0


def test_init_has_the_examples_in_the_wheel(clean_environment: Path, tmp_path: Path) -> None:
    fournines = clean_environment / "fournines"
    listed = json.loads(run(fournines, "init", "--list", "--json", cwd=tmp_path))
    assert listed.keys() >= set(EXAMPLES)
    run(fournines, "init", "--example", "cloud", cwd=tmp_path)
    assert "cluster cloud" in run(fournines, "check", "cluster.yaml", cwd=tmp_path)


def test_the_command_runs_from_the_wheel_alone(clean_environment: Path, tmp_path: Path) -> None:
    """Outside the checkout and with only the locked packages, the commands that need no nodes work."""
    fournines = clean_environment / "fournines"
    example = ROOT / "examples" / "three-controllers.yaml"
    assert "0." in run(fournines, "--version", cwd=tmp_path)
    run(fournines, "check", example, cwd=tmp_path)
    assert json.loads(run(fournines, "schema", cwd=tmp_path))["type"] == "object"
    run(fournines, "render", example, "--out", tmp_path / "rendered", cwd=tmp_path)
    assert (tmp_path / "rendered" / "ctl1" / "etc" / "haproxy" / "haproxy.cfg").is_file()
    recorded = ROOT / "tests" / "report" / "outputs" / "20261126T232230Z-power-off-vip-holder"
    run(fournines, "report", recorded, "--out", tmp_path / "report.html", cwd=tmp_path)
    assert "The recovery target was met." in (tmp_path / "report.html").read_text(encoding="utf-8")
