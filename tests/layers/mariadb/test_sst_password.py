"""The switch to a new password for state transfers, with its shell script run for real."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from fournines.layers.common.layer import Site
from fournines.layers.mariadb import artifacts, sst_password

STATEMENT = "SET GLOBAL wsrep_sst_auth = 'fournines-sst:sst-password';"
ACCOUNT = f"{artifacts.ACCOUNTS_SCRIPT} system"


def test_every_member_gets_the_file_first_and_no_command_line_has_the_password(site: Site) -> None:
    (step,) = sst_password.switch(site).steps
    assert tuple(step.do) == site.controllers
    for write, load in step.do.values():
        assert b"fournines-sst:sst-password" in write.content
        assert (write.mode, write.group) == (0o640, "mysql")
        assert "sst-password" not in f"{write.describe()} {load.describe()}"


@pytest.mark.parametrize(("unit_code", "client_code", "code", "done"), [
    (0, 0, 0, [STATEMENT, ACCOUNT]), (3, 0, 0, []), (0, 1, 1, [STATEMENT])],
    ids=["running", "stopped", "refusing"])
def test_the_account_changes_only_after_a_running_member_has_the_password(
        site: Site, tmp_path: Path, unit_code: int, client_code: int, code: int, done: list[str]) -> None:
    programs = {"systemctl": f"exit {unit_code}", "mariadb": f"cat; exit {client_code}",
                "python3": 'shift $(($# - 2)); echo "$@"'}
    for name, text in programs.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    _, load = sst_password.switch(site).steps[0].do["ctl1"]
    ran = subprocess.run(load.argv, input=load.stdin, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, text=True,
                         capture_output=True, check=False)
    assert (ran.returncode, ran.stdout.splitlines()) == (code, done)
