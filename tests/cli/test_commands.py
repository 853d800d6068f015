"""The command line itself, and the commands that need no machines."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import typer

from firewall_cluster import with_firewall
from fournines import __version__, cli
from tls_cluster import cluster_file

EXAMPLE = Path(__file__).parents[2] / "examples" / "three-controllers.yaml"
COMMANDS = ["check", "schema", "render", "audit", "plan", "apply", "status", "verify", "exporter", "rotate",
            "rotate fernet", "rotate passwords", "rotate corosync", "upgrade", "credentials",
            "lab", "lab check", "lab image", "lab up", "lab status", "lab down", "lab shell", "lab exec",
            "lab power", "lab freeze", "lab thaw", "lab link", "lab console", "lab forward", "drill",
            "drill list", "drill run", "report", "logs", "support-bundle", "debug"]


def run(*argv: str | Path) -> int:
    return cli.run([str(part) for part in argv])


@pytest.mark.parametrize("command", COMMANDS)
def test_every_command_explains_itself_and_shows_an_example(
        command: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "200")
    assert run(*command.split(), "--help") == 0
    shown = capsys.readouterr().out
    assert "Usage: fournines" in shown
    if command not in ("rotate", "lab", "drill"):
        assert f"fournines {command}" in shown.partition("Example")[2]


@pytest.mark.parametrize("command", [
    "node drain", "node evacuate", "node resume", "node replace", "node remove", "reboot", "upgrade",
    "backup", "restore", "rotate passwords", "rotate corosync", "rotate fernet", "rotate certificates",
    "fence test"])
def test_every_operation_takes_the_same_flags(command: str) -> None:
    found = typer.main.get_command(cli.app)
    for word in command.split():
        found = found.commands[word]
    assert {flag for each in found.params for flag in each.opts} >= {
        "--dry-run", "--yes", "--json", "--verbose", "--via", "--ssh-config"}


def test_the_version(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("--version") == 0
    assert capsys.readouterr().out == f"{__version__}\n"


@pytest.mark.parametrize("argv", [("plam",), ("plan", "--what"), ("check",), ("lab", "power", "ctl1", "up")])
def test_a_command_line_that_makes_no_sense_is_an_error_with_a_hint(
        argv: tuple[str, ...], capsys: pytest.CaptureFixture[str]) -> None:
    assert run(*argv) == 1
    err = capsys.readouterr().err
    assert err.startswith("error: ")
    assert "hint: " in err


def test_check_accepts_a_valid_file(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = cluster_file(tmp_path, "{}", EXAMPLE.stem)
    file.write_text(with_firewall(file.read_text()))
    assert run("check", file) == 0
    assert capsys.readouterr().out.startswith(f"{file}: good: cluster demo, 3 nodes")
    assert run("check", file, "--json") == 0
    assert json.loads(capsys.readouterr().out) == []


def test_check_counts_the_nodes_of_each_role(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("check", EXAMPLE.with_name("two-node-arbitrator.yaml")) == 0
    assert "3 nodes (2 controller, 1 arbitrator)" in capsys.readouterr().out
    assert run("check", EXAMPLE.with_name("cloud.yaml"), "--json") == 0
    summary = json.loads(capsys.readouterr().out)[-1]
    assert summary["summary"] == "5 nodes (3 controller, 2 compute, 3 storage, 3 gateway)"
    assert summary["roles"] == {"controller": 3, "compute": 2, "storage": 3, "gateway": 3, "arbitrator": 0}


def test_risky_settings_are_warnings(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    unwise = cluster_file(tmp_path, "{}", EXAMPLE.stem)
    unwise.write_text(with_firewall(unwise.read_text()).replace("rack: r2", "rack: r1")
                      + "overrides: {galera.suspect_timeout: 4s}\n")
    assert run("check", unwise, "--json") == 0
    findings = json.loads(capsys.readouterr().out)
    assert {finding["severity"] for finding in findings} == {"warning"}
    assert {finding["where"] for finding in findings} == {"demo", "overrides.galera.suspect_timeout"}
    assert run("check", unwise) == 0
    captured = capsys.readouterr()
    assert captured.out.count("warning: ") == len(findings)
    assert "warning: demo: 2 of 3 nodes are on rack r1" in captured.out
    assert f"{unwise}: good, with {len(findings)} warnings: cluster demo, 3 nodes" in captured.out
    assert [line for line in captured.err.splitlines() if not line.endswith("see fournines advisories")] == []


def test_check_reports_every_problem_with_its_position(
        tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    wrong = tmp_path / "cluster.yaml"
    wrong.write_text(EXAMPLE.read_text().replace("release: ", "release: x").replace("cidr:", "cdir:"))
    assert run("check", wrong) == 1
    captured = capsys.readouterr()
    assert f"{wrong}:4:" in captured.err
    assert captured.err.splitlines()[-1].startswith("error: the cluster file has ")
    assert run("check", wrong, "--json") == 1
    findings = json.loads(capsys.readouterr().out)
    assert {finding["severity"] for finding in findings} == {"error"}


def test_check_reports_the_problems_of_several_layers_at_once(
        tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    wrong = tmp_path / "cluster.yaml"
    text = EXAMPLE.with_name("guide-two-node.yaml").read_text()
    wrong.write_text(text.replace("{name: mysql,", "{name: sql,").replace("{name: rabbitmq", "{name: broker"))
    assert run("check", wrong, "--json") == 1
    findings = json.loads(capsys.readouterr().out)
    assert [finding["where"] for finding in findings] == ["layers.database", "layers.messaging"]


def test_the_schema_is_json(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("schema") == 0
    assert json.loads(capsys.readouterr().out)["type"] == "object"


def test_rendered_files_lie_by_node_and_path(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run("render", EXAMPLE, "--out", tmp_path) == 0
    assert "192.168.42.11" in (tmp_path / "ctl1" / "etc" / "hosts").read_text()
    assert (tmp_path / "ctl3" / "etc" / "haproxy" / "haproxy.cfg").is_file()


def test_rendering_makes_no_secret_and_leaves_no_state(
        tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    cluster = tmp_path / "cluster.yaml"
    cluster.write_text(EXAMPLE.read_text())
    assert run("render", cluster, "--node", "ctl1", "--json") == 0
    assert sorted(path.name for path in tmp_path.iterdir()) == ["cluster.yaml"]


def test_rendering_a_node_that_is_not_there_names_those_that_are(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("render", EXAMPLE, "--node", "ctl9") == 1
    assert "hint: it has: ctl1, ctl2, ctl3" in capsys.readouterr().err


def test_every_timer_is_explained(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("render", EXAMPLE, "--explain", "--json") == 0
    timers = json.loads(capsys.readouterr().out)["timers"]
    assert "galera.suspect_timeout" in {timer["name"] for timer in timers}
    assert run("render", EXAMPLE, "--explain") == 0
    assert "galera.suspect_timeout" in capsys.readouterr().out


def test_errors_have_no_traceback_unless_asked_for(tmp_path: Path) -> None:
    def as_process(**environment: str) -> subprocess.CompletedProcess[str]:
        program = "from fournines import cli; cli.main()"
        return subprocess.run([sys.executable, "-c", program, "apply", "x.json"], cwd=tmp_path, text=True,
                              env={**os.environ, **environment}, capture_output=True, check=False)

    plain = as_process()
    assert (plain.returncode, "Traceback" in plain.stderr) == (1, False)
    assert plain.stderr == ("error: x.json: No such file or directory\n"
                            "hint: save one with: fournines plan --out x.json\n")
    assert "Traceback" in as_process(FOURNINES_DEBUG="1").stderr


def test_a_closed_pipe_prints_no_error() -> None:
    done = subprocess.run(["/bin/sh", "-c", f"{sys.executable} -c 'from fournines import cli; cli.main()' "
                                            f"render {EXAMPLE} --explain | head -1"],
                          capture_output=True, text=True, check=False)
    assert done.stdout.count("\n") == 1
    assert done.stderr == ""


def test_heavy_libraries_are_not_imported_at_start() -> None:
    """Commands must start quickly, so heavy libraries are imported on use."""
    heavy = "{'asyncssh', 'aio_pika', 'rich', 'pydantic', 'httpx', 'pymysql'}"
    done = subprocess.run([sys.executable, "-c", "import sys, fournines.cli; print(sorted("
                           f"{heavy} & set(sys.modules)))"], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"


def test_drills_are_listed_with_what_they_need(capsys: pytest.CaptureFixture[str]) -> None:
    assert run("drill", "list", "--json") == 0
    listed = json.loads(capsys.readouterr().out)
    assert listed["hang-database-writer"]["target"] == "writer"
    assert listed["hang-database-writer"]["needs"] == ["processes"]
    assert listed["cut-all-links-of-vip-holder"]["undo"] == "plug_in"
    assert run("drill", "list") == 0
    assert "target writer; needs processes" in capsys.readouterr().out


def test_real_hosts_are_not_broken(capsys: pytest.CaptureFixture[str], tmp_path: Path,
                                   monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    file = tmp_path / "cluster.yaml"
    file.write_text(EXAMPLE.read_text())
    assert run("drill", "run", "kill-keystone", file, "--via", "ssh", "--runs", tmp_path / "runs") == 1
    said = capsys.readouterr().err
    assert "kill-keystone needs processes, which the cluster file does not allow on real machines" in said
    assert "fournines lab up" in said
    assert not (tmp_path / "runs").exists()
