"""What the programs on nodes share: commands, files, polling and the daemons' loop."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from subprocess import PIPE
from types import SimpleNamespace

import pytest

from fournines.on_node.lib import commands, daemon, files, polling
from fournines.on_node.lib.errors import Refused


def test_a_failed_command_is_refused_with_its_message_and_not_its_input():
    with pytest.raises(Refused, match=r"^sh -c .*: no room$") as raised:
        commands.run("sh", "-c", "cat; echo no room >&2; exit 3", stdin="made-up-key")
    assert "made-up-key" not in str(raised.value)
    assert commands.run("sh", "-c", "echo half; exit 3", check=False) == ""
    with pytest.raises(commands.TimedOut, match=r"sleep 30: timed out after 0\.1 s"):
        commands.run("sleep", "30", timeout_s=0.1)


def test_a_file_is_replaced_whole_or_not_at_all(tmp_path):
    path = tmp_path / "key"
    (tmp_path / ".key.new").symlink_to(tmp_path / "elsewhere")
    files.write(path, "one", 0o640)

    def write_half():
        with files.replacing(path) as file:
            file.write(b"tw")
            raise OSError("no space")

    with pytest.raises(OSError, match="no space"):
        write_half()
    assert (path.read_text(), path.stat().st_mode & 0o777, os.listdir(tmp_path)) == ("one", 0o640, ["key"])


@pytest.fixture
def clock(monkeypatch):
    now = SimpleNamespace(seconds=0.0)
    now.monotonic = lambda: now.seconds
    now.sleep = lambda seconds: setattr(now, "seconds", now.seconds + seconds)
    monkeypatch.setattr(polling, "time", now)
    return now


def test_a_wait_ends_with_its_condition_or_its_time(clock):
    assert polling.wait_until(lambda: clock.seconds >= 4, 10, 2)
    assert (polling.wait_until(lambda: False, 10, 2), clock.seconds) == (False, 14)


@pytest.mark.parametrize(("is_lasting", "last_s"), [(False, 6), (True, 0)])
def test_retries_end_with_the_last_error(clock, is_lasting, last_s):
    def fail():
        raise Refused(f"at {clock.seconds:g}")

    with pytest.raises(Refused, match=f"^at {last_s}$"):
        polling.retried(fail, 5, 2, lambda error: is_lasting)


DAEMON = r"""
import sys
from fournines.on_node.lib import daemon

def hang():
    daemon.log.warning("one\ntwo")
    sys.stdin.readline()
    daemon.in_background(lambda: 1 / 0)
    return 30

daemon.run(hang, 5)
"""


def test_a_daemon_feeds_the_watchdog_shows_where_it_hangs_and_ends_with_a_thread(tmp_path):
    environment = {**os.environ, "NOTIFY_SOCKET": str(tmp_path / "notify"), "JOURNAL_STREAM": "1:2"}
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(environment["NOTIFY_SOCKET"])
        with subprocess.Popen([sys.executable, "-c", DAEMON], env=environment, text=True,
                              stdin=PIPE, stdout=PIPE, stderr=PIPE) as process:
            assert [process.stdout.readline(), process.stdout.readline()] == ["<4>one\n", "<4>two\n"]
            within_us = (daemon.WATCHDOG_S + 5) * 10**6
            assert systemd.recv(100) == f"WATCHDOG_USEC={within_us}\nWATCHDOG=1".encode()
            process.send_signal(daemon.WATCHDOG_SIGNAL)
            out, err = process.communicate("\n", timeout=20)
    assert "in hang" in err
    assert (out.splitlines()[-1], process.returncode) == ("<3>ZeroDivisionError: division by zero", 1)
