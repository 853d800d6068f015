"""The Makefile's set-up, and the targets that no other test covers."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]


def test_clean_leaves_no_byte_code_and_every_source(tmp_path: Path) -> None:
    shutil.copy(ROOT / "Makefile", tmp_path)
    folders = [tmp_path / name for name in ("src/fournines", "tests/project", "benchmarks/plan",
                                            "scripts/reference")]
    for folder in folders:
        (folder / "__pycache__").mkdir(parents=True)
        (folder / "__pycache__" / "one.cpython-311.pyc").touch()
        (folder / "one.py").touch()
    subprocess.run(["make", "clean"], cwd=tmp_path, check=True, capture_output=True, timeout=60)
    assert list(tmp_path.rglob("__pycache__")) == []
    assert all((folder / "one.py").exists() for folder in folders)


# Stands for each program that the Makefile runs, and logs when it begins and ends. As python, it creates a
# virtual environment of copies of itself.
RECORDER = """#!/bin/sh
echo "begin $(basename "$0") $*" >>calls
if [ "$2" = venv ]; then
    mkdir -p .venv/bin
    for name in python fournines pytest ruff mypy lint-imports; do cp "$0" .venv/bin/$name; done
fi
sleep 0.05
echo end >>calls
"""


@pytest.mark.parametrize(("goals", "packages", "pip_runs"), [
    ("test", "tests", 4), ("--jobs 8 test", "tests", 4), ("--jobs 8 test-long", "tests long", 4),
    ("--jobs 8 demo test", "tests", 4), ("--jobs 8 demo", "", 2)])
def test_packages_are_installed_once_and_before_anything_runs_in_parallel(
        tmp_path: Path, goals: str, packages: str, pip_runs: int) -> None:
    for name in ("Makefile", "pyproject.toml", *(path.name for path in ROOT.glob("*.lock"))):
        shutil.copy(ROOT / name, tmp_path)
    (tmp_path / "scripts").mkdir()
    for name in ("install-packages", "demo", "python"):
        (tmp_path / "scripts" / name).write_text(RECORDER)
        (tmp_path / "scripts" / name).chmod(0o755)
    subprocess.run(["make", "PYTHON=scripts/python", *goals.split()], cwd=tmp_path, check=True,
                   capture_output=True, timeout=120, env={"PATH": os.environ["PATH"]})
    calls = (tmp_path / "calls").read_text().splitlines()
    assert calls[:2] == [f"begin install-packages {packages}", "end"]
    assert not [call for call in calls[2:] if "install-packages" in call]
    installing = [call for call in calls if "begin demo" not in call]   # the demo may run beside pip
    after_pip = [installing[at + 1] for at, call in enumerate(installing) if "-m pip" in call]
    assert after_pip == ["end"] * pip_runs
