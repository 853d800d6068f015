"""``lab run`` starts programs of the lab host as the cloud's admin."""

from __future__ import annotations

import signal
import sys
from pathlib import Path

import pytest

from selection import RELEASES

pytestmark = [pytest.mark.on_lab("controllers"), pytest.mark.only_on(RELEASES[0]), pytest.mark.quick]


def test_the_openstack_client_logs_in_despite_a_proxy_and_another_cloud(plane, monkeypatch):
    if not Path(sys.executable).with_name("openstack").exists():
        pytest.skip("needs the openstack client: make client")
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:9")
    monkeypatch.setenv("OS_CLOUD", "another")

    said = plane.run("lab", "run", "--", "openstack", "service", "list", "-f", "value", "-c", "Type")

    assert said.code == 0, said.err
    assert {"identity", "image"} <= set(said.out.split())


def test_names_resolve_and_output_and_exit_code_pass_through(plane):
    said = plane.run("lab", "run", "--", "sh", "-c", 'getent hosts ctl2; echo "$0" >&2; exit 7', "--help")

    assert (said.code, said.out.split(), said.err) == (7, ["192.168.42.12", "ctl2"], "--help\n")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGPIPE])
def test_a_signal_reaches_the_program(plane, number):
    with plane.start("lab", "run", "--", "sh", "-c", "echo started; exec sleep 60") as process:
        assert process.stdout.readline() == "started\n"
        process.send_signal(number)
        assert process.wait(30) == -number


def test_a_missing_program_has_a_shells_exit_code(plane):
    said = plane.run("lab", "run", "--", "no-such-program")

    assert said.code == 127
    assert "no-such-program: no such program on the lab host" in said.err
