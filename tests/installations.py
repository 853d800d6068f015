"""Install Fournines outside the checkout, as its users do."""

from __future__ import annotations

import os
import subprocess
import sys
import venv
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]


def run(*argv: str | Path, cwd: Path) -> str:
    """PYTHONPATH could lead to the checkout instead of the wheel."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    done = subprocess.run([str(part) for part in argv], cwd=cwd, env=environment, capture_output=True,
                          text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def installed(where: Path, *installations: tuple[str | Path, ...]) -> Path:
    """A new virtual environment after each ``pip install``; its ``bin`` directory."""
    venv.create(where)
    python = where / "bin" / "python"
    # Reuse this environment's pip and skip byte-compiling. Either would take longer than the installation.
    for arguments in installations:
        run(sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-compile", *arguments,
            cwd=where)
    return python.parent


def build_wheel(where: Path) -> Path:
    run(sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", where, ROOT, cwd=where)
    (built,) = where.glob("*.whl")
    return built
