"""scripts/apt-get-wait, with the real apt-get working in a temporary root."""

from __future__ import annotations

import fcntl
import os
import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).resolve().parents[2] / "scripts" / "apt-get-wait"
pytestmark = pytest.mark.tool("apt-get", "apt")


@pytest.fixture
def environment(tool: str, tmp_path: Path) -> dict[str, str]:
    for folder in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "etc/apt/sources.list.d", "var/lib/dpkg",
                   "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "var/lib/dpkg/status").touch()
    (tmp_path / "apt.conf").write_text(f'Dir "{tmp_path}";\n'
                                       f'Dir::State::status "{tmp_path}/var/lib/dpkg/status";\n')
    return {"PATH": os.environ["PATH"], "APT_CONFIG": str(tmp_path / "apt.conf")}


@pytest.mark.parametrize(("command", "lock"), [
    ("update", "var/lib/apt/lists/lock"), ("install", "var/lib/dpkg/lock-frontend"),
    ("clean", "var/cache/apt/archives/lock")])
def test_it_waits_for_a_lock_and_then_goes_on(environment: dict[str, str], tmp_path: Path, command: str,
                                              lock: str) -> None:
    with (tmp_path / lock).open("w") as held:
        fcntl.lockf(held, fcntl.LOCK_EX)
        with subprocess.Popen([SCRIPT, "-qq", command], env=environment, stderr=subprocess.PIPE,
                              text=True) as process:
            first = process.stderr.readline()
            fcntl.lockf(held, fcntl.LOCK_UN)
            assert process.wait(60) == 0
    assert first.startswith(f"==> waiting for apt's lock {tmp_path / lock}")
    assert f"process {os.getpid()}" in first


def test_it_gives_up_and_names_the_holder(environment: dict[str, str], tmp_path: Path) -> None:
    with (tmp_path / "var/lib/apt/lists/lock").open("w") as held:
        fcntl.lockf(held, fcntl.LOCK_EX)
        done = subprocess.run([SCRIPT, "update"], env={**environment, "APT_LOCK_WAIT_S": "0"},
                              capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 100
    assert "apt still cannot lock" in done.stderr
    assert f"process {os.getpid()}" in done.stderr


def test_another_error_ends_it_at_once(environment: dict[str, str]) -> None:
    done = subprocess.run([SCRIPT, "install", "no-such-package"], env=environment, capture_output=True,
                          text=True, timeout=60, check=False)
    assert (done.returncode, done.stderr) == (100, "E: Unable to locate package no-such-package\n")
