"""The monitoring formats, the exporter and status --watch, on fake nodes behind the real command line."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from dataclasses import replace
from pathlib import Path

import httpx
import pytest
from prometheus_client.parser import text_string_to_metric_families

from cli.test_apply import CLUSTER, file, run  # noqa: F401
from fournines.api import load
from fournines.findings import Severity
from fournines.operations import monitoring
from store_cluster import FRONT, STORE, store

EXAMPLE = Path(__file__).parents[2] / "examples" / "three-controllers.yaml"


@pytest.fixture
def deployed(file, capsys):  # noqa: F811
    assert run("apply") == 0
    capsys.readouterr()
    return file


def samples(text):
    """The values by metric name and label values, without the prefix and the cluster."""
    return {(sample.name.removeprefix("fournines_"),
             *(value for label, value in sorted(sample.labels.items()) if label != "cluster")): sample.value
            for family in text_string_to_metric_families(text) for sample in family.samples}


def between_polls(monkeypatch, *actions):
    """Run one action in each pause between polls, then press Ctrl-C."""
    remaining = iter(actions)

    class Clock:
        monotonic, time = time.monotonic, time.time

        def sleep(_seconds):
            next(remaining, lambda: signal.raise_signal(signal.SIGINT))()

    monkeypatch.setattr(monitoring, "time", Clock)


def test_nagios_is_ok_and_then_critical_with_a_node_down(deployed, world, capsys):
    assert run("verify", "--format", "nagios") == 0
    assert re.fullmatch(
        r"FOURNINES OK - demo is available; 2 of 2 invariants hold \| holding=2;;;0;2 failing=0;;;0;2 "
        r"unknown=0;;;0;2 unreachable=0;;;0;3 tolerance=1 time=\d+\.\d{3}s;;;0\n", capsys.readouterr().out)
    world.nodes["ctl3"].unreachable = "no route to host"
    assert run("verify", "--format", "nagios", "--wait", "1s") == 2
    (line,) = capsys.readouterr().out.splitlines()
    assert line.startswith("FOURNINES CRITICAL - demo is degraded; 0 of 2 invariants hold; ")
    assert "unreachable: ctl3" in line
    assert "unknown=2;;;0;2 unreachable=1;;;0;3 tolerance=0 " in line


def test_nagios_warns_for_a_warning_and_keeps_its_name_out_of_the_data(deployed, world, capsys, monkeypatch):
    def lenient(site):
        part = store(site)
        return replace(part, invariants=(replace(part.invariants[0], name="a|b\nc",
                                                 severity=Severity.WARNING),))

    monkeypatch.setattr("fournines.layers.LAYERS", (replace(STORE, contribute=lenient), FRONT))
    world.asleep.add("ctl2")
    assert run("verify", "--format", "nagios") == 1
    assert capsys.readouterr().out.startswith(
        "FOURNINES WARNING - demo is available; 0 of 1 invariants hold; does not hold: a/b c | holding=0")


@pytest.mark.parametrize(("argv", "reason"), [
    (["missing.yaml"], "missing.yaml"), (["--wait", "soon"], "--wait"), (["--what"], "--what"),
    (["--ssh-config", "missing"], "--ssh-config"), (["--json"], "--json"), (["--via", "lab"], "no lab")])
@pytest.mark.usefixtures("file")
def test_nagios_is_unknown_when_the_check_cannot_run(argv, reason, capsys):
    for option in (["--format", "nagios"], ["--format=nagios"]):
        assert run("verify", *argv, *option) == 3
        (line,) = capsys.readouterr().out.splitlines()
        assert line.startswith("FOURNINES UNKNOWN - ")
        assert reason in line


def test_nagios_is_unknown_after_an_unexpected_exception(deployed, capsys, monkeypatch):
    monkeypatch.setattr("fournines.layers.LAYERS", (replace(STORE, contribute=lambda site: 1 / 0), FRONT))
    assert run("verify", "--format", "nagios") == 3
    assert capsys.readouterr().out == "FOURNINES UNKNOWN - ZeroDivisionError: division by zero\n"


def test_prometheus_format_with_a_node_down(deployed, world, capsys):
    assert run("verify", "--format", "prometheus") == 0
    assert samples(capsys.readouterr().out)["layer_failure_tolerance", "store"] == 1
    world.nodes["ctl3"].unreachable = "no route to host"
    assert run("verify", "--format", "prometheus") == 1
    assert samples(capsys.readouterr().out).items() >= {
        ("poll_success",): 1, ("available",): 1, ("node_reachable", "ctl3"): 0, ("node_reachable", "ctl1"): 1,
        ("node_drained", "ctl1"): 0,
        ("layer_failure_tolerance", "store"): 0, ("member_healthy", "store", "ctl3"): 0,
        ("role_holder", "ctl1", "account"): 1, ("role_unknown_candidates", "account"): 1,
        ("loss_stopped_layers", "node ctl1"): 1, ("loss_stopped_layers", "node ctl3"): 0,
        ("invariant_holds", "every store member is ready", "error"): 0,
        ("invariant_unknown", "every store member is ready", "error"): 1}.items()


@pytest.mark.usefixtures("file")
def test_prometheus_format_reports_an_error_as_a_failed_poll(capsys):
    assert run("verify", "missing.yaml", "--format", "prometheus") == 1
    printed = capsys.readouterr()
    assert samples(printed.out)["poll_success",] == 0
    assert "missing.yaml" in printed.err


def test_the_exporter_follows_a_failure_and_a_broken_file(deployed, world, capsys, monkeypatch):
    log, scrapes = [], []

    def scrape_then(action):
        def step():
            log.extend(capsys.readouterr().err.splitlines())
            url = re.search(r"http://127\.0\.0\.1:\d+/metrics", log[0])[0]
            scrapes.append(samples(httpx.get(url, trust_env=False).text))
            action()
        return step

    between_polls(monkeypatch, *map(scrape_then, (
        lambda: None, lambda: setattr(world.nodes["ctl3"], "unreachable", "no route to host"),
        lambda: deployed.write_text("nodes: ["), lambda: deployed.write_text(CLUSTER), lambda: None)))
    assert run("exporter", "--listen", "127.0.0.1:0") == 0
    assert [scrape.get(("node_reachable", "ctl3")) for scrape in scrapes] == [1, 1, 0, None, 0]
    assert [scrape["poll_success",] for scrape in scrapes] == [1, 1, 1, 0, 1]
    assert (scrapes[-1]["polls_total",], scrapes[-1]["poll_failures_total",]) == (5, 1)
    assert len(log) == 5   # the address, and each change once
    assert "unreachable: ctl3" in log[2]
    assert re.search(r"the poll failed: .*cluster\.yaml:1", log[3])


def test_polls_do_not_follow_the_file_to_another_cluster(deployed):
    results = monitoring.polls(load(deployed), 0)
    deployed.write_text(CLUSTER.replace("cluster: demo", "cluster: other"))
    assert "now describes the cluster other, not demo" in next(results).error


def test_polls_do_not_move_from_a_lab_to_real_hosts(deployed, monkeypatch):
    with monkeypatch.context() as lab:
        lab.setattr("fournines.operations.location.lab.InLab.is_up", True)
        results = monitoring.polls(load(deployed), 0)
    assert "no lab of the cluster demo is up" in next(results).error


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_the_exporter_answers_during_a_hanging_poll_and_stops_on_a_signal(number, tmp_path):
    cluster, config = tmp_path / "cluster.yaml", tmp_path / "ssh_config"
    cluster.write_text(EXAMPLE.read_text())
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(300)
        config.write_text(f"Host *\n  HostName 127.0.0.1\n  Port {silent.getsockname()[1]}\n")
        with subprocess.Popen(
                [sys.executable, "-m", "fournines", "exporter", cluster, "--via", "ssh", "--ssh-config",
                 config, "--listen", "127.0.0.1:0"], stderr=subprocess.PIPE, text=True,
                env={"HOME": str(tmp_path), "PATH": os.environ["PATH"]}) as process:
            try:
                url = re.search(r"http://\S+/metrics", process.stderr.readline())[0]
                with silent.accept()[0]:
                    assert ("polls_total",) in samples(httpx.get(url, trust_env=False, timeout=300).text)
                    process.send_signal(number)
                    assert process.wait(300) == 0
                assert "Traceback" not in process.stderr.read()
            finally:
                process.kill()


@pytest.mark.parametrize(("argv", "message"), [
    (["exporter", "--listen", "9999"], "write HOST:PORT"),
    (["exporter", "--listen", "127.0.0.1:70000"], "write HOST:PORT"),
    (["exporter", "--interval", "1h"], "from 1s to 5m"), (["exporter", "--via", "lab"], "no lab"),
    (["status", "--interval", "5s"], "add --watch"),
    (["verify", "--json", "--format", "prometheus"], "cannot be combined")])
@pytest.mark.usefixtures("file")
def test_wrong_options_are_refused(argv, message, capsys):
    assert run(*argv) == 1
    assert message in capsys.readouterr().err


@pytest.mark.usefixtures("file")
def test_a_port_in_use_is_an_error(capsys):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        assert run("exporter", "--listen", address) == 1
    assert f"cannot listen on {address}: Address already in use" in capsys.readouterr().err


def test_watch_prints_a_json_line_per_poll(deployed, world, capsys, monkeypatch):
    between_polls(monkeypatch, lambda: setattr(world.nodes["ctl3"], "unreachable", "off"), deployed.unlink)
    assert run("status", "--watch", "--json") == 0
    healthy, degraded, failed = map(json.loads, capsys.readouterr().out.splitlines())
    assert (healthy["gone"], degraded["gone"], failed.keys()) == ({}, {"ctl3": "off"}, {"at", "error"})


@pytest.mark.parametrize("terminal", [False, True])
def test_watch_shows_the_latest_status(terminal, deployed, world, capsys, monkeypatch):
    if terminal:
        monkeypatch.setenv("TTY_COMPATIBLE", "1")
        monkeypatch.setenv("TERM", "xterm")
    between_polls(monkeypatch, lambda: setattr(world.nodes["ctl3"], "unreachable", "off"))
    assert run("status", "--watch") == 0
    shown = capsys.readouterr().out
    assert "ctl3 is unreachable" in shown
    assert ("s ago; Ctrl-C to quit" in shown) is terminal
