"""``drill observe`` and its cleanup as processes, against a simulated API."""

from __future__ import annotations

import json
import os
import pty
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from drills.made_up_cloud import Cloud, serving

QUICK = ("--os-cloud", "prod", "--within", "2s", "--slow", "1s")
COMMAND = (sys.executable, "-m", "fournines")


@pytest.fixture
def cloud(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cloud]:
    """With a clouds.yaml in the current folder, and an image of the project's own."""
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.startswith("OS_") or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    with serving() as made_up:
        Path("clouds.yaml").write_text(
            f"clouds: {{prod: {{auth_type: v3applicationcredential, auth: {{auth_url: '{made_up.url}', "
            "application_credential_id: a1, application_credential_secret: top-secret}}}")
        made_up.add("images", name="debian")
        yield made_up


def observe(*words: str) -> subprocess.Popen[str]:
    return subprocess.Popen([*COMMAND, "drill", "observe", *QUICK, "--json", *words], text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def fournines(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*COMMAND, *words], text=True, capture_output=True, check=False)


def read_until(process: subprocess.Popen[str], text: str) -> None:
    assert process.stderr is not None
    assert any(text in line for line in process.stderr), f"it ended before: {text}"


def test_an_outage_longer_than_the_target_is_broken(cloud: Cloud) -> None:
    with observe("--during", "sleep 5", "--job", "image", "--job-pause", "1s", "--junit", "j.xml") as process:
        read_until(process, "running: sleep")
        cloud.down = True
        subprocess.run(["sleep", "4"], check=True)
        cloud.down = False
        out, _ = process.communicate(timeout=120)
    result = json.loads(out)
    truths = {verdict["question"]: verdict["truth"] for verdict in result["verdicts"]}
    assert (process.returncode, truths["Nova list recovers within 2 s"]) == (1, "false")
    assert truths["jobs that the fault interrupted settle within 300 s"] == "true"
    assert cloud.names == ["debian"]
    assert 'type="broken"' in Path("j.xml").read_text()
    assert not [file for file in Path("runs").glob("*/*") if "top-secret" in file.read_text()]
    again = fournines("drill", "judge", result["folder"], "--json")
    assert json.loads(again.stdout)["runs"][0]["changes"] == []


def test_throttling_is_waited_for_and_is_no_outage(cloud: Cloud) -> None:
    def throttle(prefix: str) -> None:
        cloud.throttles = lambda method, path: path.startswith(prefix)

    throttle("/")
    with observe("--during", "sleep 6", "--job", "volume", "--job-pause", "1s") as process:
        read_until(process, "throttled by the cloud")
        throttle("none")
        read_until(process, "running: sleep")
        throttle("/volume")
        read_until(process, "Cinder list is throttled")
        subprocess.run(["sleep", "4"], check=True)
        throttle("none")
        out, err = process.communicate(timeout=120)
    result = json.loads(out)
    (row,) = (row for row in result["rows"] if row["path"] == "Cinder list")
    assert (process.returncode, row["truth"], row["failed"], row["gap_upper_s"]) == (2, "unknown", 0, 0)
    assert row["throttled"] >= 5
    assert "Cinder list is not served" not in err
    assert [(jobs["failed"], jobs["stuck"]) for jobs in result["jobs"]] == [(0, 0)]
    assert {finding["where"] for finding in result["findings"]} == {"Cinder list", "volume job"}
    assert "Dotted bars are throttled requests" in Path(result["folder"], "report.html").read_text()
    assert cloud.names == ["debian"]


def test_in_a_terminal_enter_sets_a_mark_and_ctrl_c_ends_with_a_report(cloud: Cloud) -> None:
    terminal, device = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", *COMMAND, "drill", "observe", *QUICK, "--read-only"],
                          stdin=device, stdout=device, stderr=device,
                          env={**os.environ, "TERM": "xterm"}) as process:
        os.close(device)
        screen = b""
        for awaited, keys in ((b"to mark a moment", b"cable <oux\x7ft>\r"), (b"marked: cable <out>", b"\x03"),
                              (b"run folder", b"")):
            while awaited not in screen:
                screen += os.read(terminal, 65536)
            os.write(terminal, keys)
        assert process.wait(60) in (0, 2)   # a busy host may spoil the baseline
    os.close(terminal)
    (report,) = Path("runs").glob("*/report.html")
    assert "cable &lt;out&gt;" in report.read_text()
    assert "Effective timers" not in report.read_text()
    assert cloud.writes == []


def test_an_interrupted_run_reports_and_cleans_up(cloud: Cloud) -> None:
    with observe("--watch", "1h") as process:
        read_until(process, "watching the clients")
        process.send_signal(signal.SIGTERM)
        out, _ = process.communicate(timeout=120)
    assert (process.returncode, json.loads(out)["verdict"]["truth"]) == (130, "unknown")
    assert cloud.names == ["debian"]


def test_cleanup_finishes_after_a_kill_and_spares_other_runs(cloud: Cloud) -> None:
    other = cloud.add("volumes", name="fournines-drill-another-run")["name"]
    with observe("--watch", "1h") as process:
        read_until(process, "watching the clients")
        assert "is still running" in fournines("drill", "cleanup").stderr
        process.kill()
    assert len(cloud.names) > 2
    assert [fournines("drill", "cleanup").returncode for _ in range(2)] == [0, 0]
    assert cloud.names == ["debian", other]
    assert fournines("drill", "cleanup", "--os-cloud", "prod").returncode == 0
    assert cloud.names == ["debian"]
