"""``fournines drill`` on real hosts: what is refused, and when it asks for confirmation."""

from __future__ import annotations

import asyncio
import os
import signal
import sys
from pathlib import Path

import pytest

from fournines import cli
from fournines.cli import drill as drilling
from fournines.cluster.file import load
from fournines.drills.run.retarget import ROLES
from fournines.drills.run.signals import terminated_is_cancelled
from fournines.layers import SPECS
from fournines.operations import context

EXAMPLE = Path(__file__).parents[2] / "examples" / "three-controllers.yaml"


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """A cluster without a lab on this host."""
    found = tmp_path / "cluster.yaml"
    found.write_text(EXAMPLE.read_text().replace("cluster: demo", "cluster: nolabofthisname"))
    return found


def allow(file: Path, *kinds: str) -> None:
    file.write_text(f"{file.read_text()}drills: {{allow: [{', '.join(kinds)}]}}\n")


def drill(*argv: str | Path) -> int:
    return cli.run(["drill", *map(str, argv)])


@pytest.mark.parametrize("argv", [("run", "kill-keystone"), ("run", "kill-keystone", "--yes")])
def test_real_hosts_allow_no_fault_by_default(file: Path, argv: tuple[str, ...], tmp_path: Path,
                                              capsys: pytest.CaptureFixture[str]) -> None:
    assert drill(*argv, file, "--runs", tmp_path / "runs") == 1
    err = capsys.readouterr().err
    assert "processes" in err
    assert "allow" in err


def test_a_forbidden_fault_is_refused_before_confirmation(file: Path,
                                                          capsys: pytest.CaptureFixture[str]) -> None:
    allow(file, "packets")
    assert drill("run", "kill-keystone", file) == 1
    err = capsys.readouterr().err
    assert "kill-keystone needs processes, which the cluster file does not allow on real machines" in err
    assert "drills: {allow: [processes]}" in err


def test_confirmation_needs_a_terminal(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    allow(file, "processes", "packets")
    assert drill("run", "kill-keystone", file) == 1
    err = capsys.readouterr().err
    assert "This injects faults into the REAL hosts of nolabofthisname: kill-keystone." in err
    assert "cannot ask for confirmation: stdin is not a terminal" in err


def test_declining_injects_nothing(file: Path, capsys: pytest.CaptureFixture[str],
                                   monkeypatch: pytest.MonkeyPatch) -> None:
    allow(file, "processes")
    monkeypatch.setattr("sys.stdin.isatty", lambda: True, raising=False)
    monkeypatch.setattr("typer.confirm", lambda *args, **options: False)
    assert drill("suite", "processes", file) == 1
    assert "not confirmed, so no fault was injected" in capsys.readouterr().err


def test_random_fails_without_an_allowed_drill(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert drill("random", "3", file) == 1
    assert "no drill can be done here" in capsys.readouterr().err


def test_the_section_is_read(file: Path) -> None:
    assert load(file, SPECS).drills.allow == ()
    allow(file, "processes", "clock")
    assert load(file, SPECS).drills.allow == ("processes", "clock")


def test_an_unknown_capability_is_an_error_at_its_line(file: Path,
                                                       capsys: pytest.CaptureFixture[str]) -> None:
    allow(file, "procesess")
    assert drill("run", "kill-keystone", file) == 1
    err = capsys.readouterr().err
    assert "procesess" in err
    assert "processes" in err


@pytest.mark.parametrize("argv", [("run", "kill-keystone"), ("suite", "processes"), ("random", "3")])
@pytest.mark.parametrize(("time", "said"), [("5", '--watch is "5", which is not a duration'),
                                            ("2h", "write a time from 1s to 1h")])
def test_watch_must_be_a_valid_duration(file: Path, argv: tuple[str, str], time: str, said: str,
                                        capsys: pytest.CaptureFixture[str]) -> None:
    allow(file, "processes")
    assert drill(*argv, file, "--watch", time) == 1
    assert said in capsys.readouterr().err


def test_sigterm_ends_it_like_ctrl_c(file: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch,
                                     capsys: pytest.CaptureFixture[str]) -> None:
    async def under_way(*_: object) -> None:
        with terminated_is_cancelled():
            os.kill(os.getpid(), signal.SIGTERM)
            await asyncio.sleep(60.0)

    allow(file, "processes")
    monkeypatch.setattr("fournines.operations.drill.drilling._run", under_way)
    assert drill("run", "kill-keystone", "--yes", file, "--runs", tmp_path / "runs") == 130
    assert "interrupted" in capsys.readouterr().err


def test_a_shell_completes_roles_and_controllers(file: Path, monkeypatch: pytest.MonkeyPatch,
                                                 capsys: pytest.CaptureFixture[str]) -> None:
    def default(_: None) -> context.Opened:
        print("note: this is about another cluster", file=sys.stderr)
        return context.open_cluster(file)

    monkeypatch.setattr(drilling, "open_cluster", default)
    assert [word for word, _ in drilling.who("m")] == ["minority", "majority"]
    assert [word for word, _ in drilling.who("c")] == ["ctl1", "ctl2", "ctl3"]
    assert capsys.readouterr().err == ""
    file.unlink()
    assert [word for word, _ in drilling.who("")] == list(ROLES)


def test_an_invalid_target_is_refused_with_a_remedy(file: Path, tmp_path: Path,
                                                    capsys: pytest.CaptureFixture[str]) -> None:
    allow(file, "processes")
    argv = ("run", "rolling-restart-of-keystone", file, "--yes", "--runs", tmp_path / "runs", "--on", "all")
    assert drill(*argv) == 1
    err = capsys.readouterr().err
    assert "rolling-restart-of-keystone already has more than one fault, so it cannot hit all" in err
    assert "write the name of a controller (ctl1, ctl2, ctl3), or --on one" in err
