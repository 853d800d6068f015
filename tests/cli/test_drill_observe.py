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
OTHER_RUN = "fournines-drill-20260101t000000z-0a1b"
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
    return subprocess.run([*COMMAND, *words], stdin=subprocess.DEVNULL, text=True, capture_output=True,
                          check=False)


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
    other = cloud.add("volumes", name=f"{OTHER_RUN}-volume-1")["name"]
    with observe("--watch", "1h") as process:
        read_until(process, "watching the clients")
        assert "is still running" in fournines("drill", "cleanup").stderr
        process.kill()
    assert len(cloud.names) > 2
    assert fournines("drill", "cleanup", "--dry-run").returncode == 2
    first, second = (fournines("drill", "cleanup") for _ in range(2))
    assert (first.returncode, second.returncode) == (0, 0)
    assert first.stdout.startswith("to delete in the project shop:\n  image fournines-drill-")
    assert cloud.names == ["debian", other]
    assert not list(Path("runs").glob("*/created.json"))


def test_cleanup_of_a_project_lists_first_and_takes_only_what_runs_made(cloud: Cloud) -> None:
    cloud.add("servers", name="fournines-drill-target")
    for name in ("fournines-drill", "fournines-drill data", "fournines-drill-20260101", "fournines-drills"):
        cloud.add("volumes", name=name)
    elsewhere = "fournines-drill-20260202t000000z-ffff-0123456789ab"
    cloud.add("os-keypairs", id=elsewhere, name=elsewhere)
    spared = cloud.names
    server = cloud.add("servers", name=OTHER_RUN)
    keypair = cloud.add("os-keypairs", id=f"{OTHER_RUN}-0123456789ab", name=f"{OTHER_RUN}-0123456789ab")
    cleanup = ("drill", "cleanup", "--os-cloud", "prod")

    listed = fournines(*cleanup, "--dry-run", "--json")
    assert listed.returncode == 2
    assert [each["id"] for each in json.loads(listed.stdout)["resources"]] == [server["id"], keypair["id"]]
    unasked = fournines(*cleanup)
    assert (unasked.returncode, "give --yes" in unasked.stderr) == (1, True)
    assert cloud.writes == []

    assert fournines(*cleanup, "--yes").returncode == 0
    assert cloud.names == spared
    assert [fournines(*cleanup, *words).returncode for words in ((), ("--dry-run",))] == [0, 0]


@pytest.mark.parametrize(("answer", "left"), [(b"n\n", 3), (b"y\n", 2)])
def test_cleanup_asks_and_spares_what_it_has_not_listed(cloud: Cloud, answer: bytes, left: int) -> None:
    cloud.add("volumes", name=f"{OTHER_RUN}-volume-1")
    terminal, device = pty.openpty()
    with subprocess.Popen([*COMMAND, "drill", "cleanup", "--os-cloud", "prod"], stdin=device, stdout=device,
                          stderr=device) as process:
        os.close(device)
        screen = b""
        while b"Delete them?" not in screen:
            screen += os.read(terminal, 65536)
        later = cloud.add("volumes", name=f"{OTHER_RUN}-volume-2")
        os.write(terminal, answer)
        process.wait(60)
    os.close(terminal)
    assert f"volume {OTHER_RUN}-volume-1".encode() in screen
    assert (len(cloud.names), later["name"] in cloud.names) == (left, True)


def test_cleanup_does_not_call_a_project_clean_that_it_cannot_list(cloud: Cloud) -> None:
    cloud.throttles, cloud.retry_after = lambda method, path: path.startswith("/volume"), "3600"
    done = fournines("drill", "cleanup", "--os-cloud", "prod")
    assert (done.returncode, done.stdout) == (1, "")
    assert "cannot be listed" in done.stderr
    assert "throttled" in done.stderr
