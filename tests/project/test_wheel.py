"""Build the wheel and run its CLI in a clean virtual environment."""

from __future__ import annotations

import json
import subprocess
import sys
import venv
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def run(*argv: str | Path, cwd: Path) -> str:
    done = subprocess.run([str(part) for part in argv], cwd=cwd, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr or done.stdout
    return done.stdout


@pytest.fixture(scope="module")
def clean_environment(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A virtual environment with the locked packages and our wheel; its ``bin`` directory."""
    where = tmp_path_factory.mktemp("wheel")
    run(sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", where, ROOT, cwd=where)
    (wheel,) = where.glob("*.whl")
    venv.create(where / "venv")
    python = where / "venv" / "bin" / "python"
    # Reuse this environment's pip and skip byte-compiling. Either would take longer than the rest of the
    # test.
    install = (sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-compile")
    run(*install, "--require-hashes", "-r", ROOT / "requirements.lock", cwd=where)
    run(*install, "--no-deps", wheel, cwd=where)
    return python.parent


def test_init_has_the_examples_in_the_wheel(clean_environment: Path, tmp_path: Path) -> None:
    fournines = clean_environment / "fournines"
    listed = json.loads(run(fournines, "init", "--list", "--json", cwd=tmp_path))
    assert listed.keys() >= {path.stem for path in (ROOT / "examples").rglob("*.yaml")
                             if path.parent.name in ("examples", "sites")}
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
