"""When the cache flusher empties its memcached. The instances are real, and the VIP is one's address."""

from __future__ import annotations

import shutil
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

from fournines.on_node.lib.daemon import UnitStatus
from fournines.on_node.memcached.cache_guard import Watchdog, ask, poll_and_report
from lab.conftest import eventually

pytestmark = pytest.mark.skipif(not shutil.which("memcached"), reason="needs memcached")
OWN, OTHER, UNUSED = "127.0.0.2", "127.0.0.3", "127.0.0.4"


@contextmanager
def memcached(address: str, port: int) -> Iterator[subprocess.Popen[bytes]]:
    def answers() -> bool:
        with suppress(OSError):
            return bool(ask(address, port, "stats"))
        return False

    with subprocess.Popen(["memcached", "-u", "nobody", "-l", address, "-p", str(port)]) as process:
        try:
            eventually(answers, "it answers")
            yield process
        finally:
            process.kill()


@pytest.fixture
def port() -> Iterator[int]:
    """The port of the other instance."""
    with socket.create_server((OTHER, 0)) as free:
        number = free.getsockname()[1]
    with memcached(OTHER, number):
        yield number


@pytest.fixture
def own(port: int) -> Iterator[subprocess.Popen[bytes]]:
    """An instance with a cached role."""
    with memcached(OWN, port) as process:
        grant(port)
        yield process


def say(port: int, command: bytes) -> bytes:
    with socket.create_connection((OWN, port), 10) as connection:
        connection.sendall(command + b"\r\n")
        return connection.recv(100)


def grant(port: int) -> None:
    assert say(port, b"set role 0 0 5\r\nadmin") == b"STORED\r\n"


def knows(port: int) -> bool:
    return b"admin" in say(port, b"get role")


@pytest.mark.usefixtures("own")
def test_an_inactive_instance_is_flushed_once_after_each_write(port: int) -> None:
    watchdog = Watchdog(OWN, OTHER, port)
    assert [watchdog.poll(), watchdog.poll()] == [OTHER, ""]
    grant(port)
    assert watchdog.poll() == OTHER
    assert not knows(port)


@pytest.mark.usefixtures("own")
def test_the_active_instance_is_not_flushed(port: int) -> None:
    assert Watchdog(OWN, OWN, port).poll() == ""
    assert knows(port)


@pytest.mark.usefixtures("own")
def test_nothing_is_emptied_while_the_vip_does_not_answer(port: int) -> None:
    with pytest.raises(ConnectionRefusedError):
        Watchdog(OWN, UNUSED, port).poll()
    assert knows(port)


@pytest.mark.usefixtures("own")
def test_the_new_holder_of_the_vip_flushes_the_active_instance_once(port: int) -> None:
    watchdog, flushed_at = Watchdog(OTHER, OWN, port), []
    for second in range(0, 300, 5):
        watchdog.follow_vip(second >= 100, second)
        if not knows(port):
            flushed_at.append(second)
            grant(port)
    assert flushed_at == [110]


def test_a_flush_that_fails_is_repeated(port: int) -> None:
    watchdog = Watchdog(OTHER, OWN, port)
    watchdog.follow_vip(True, 0)
    with pytest.raises(ConnectionRefusedError):
        watchdog.follow_vip(True, 10)
    with memcached(OWN, port):
        assert watchdog.follow_vip(True, 11)


def test_the_vip_is_not_queried_for_an_instance_that_is_being_read_unless_it_hung(
        own: subprocess.Popen[bytes], port: int) -> None:
    watchdog = Watchdog(OWN, OTHER, port)
    watchdog.poll()
    grant(port)
    assert knows(port)
    assert watchdog.poll() == ""
    own.send_signal(signal.SIGSTOP)
    eventually(lambda: "T" in subprocess.check_output(["ps", "-o", "stat=", str(own.pid)], text=True),
               "it hangs")
    with pytest.raises(TimeoutError):
        watchdog.poll()
    own.send_signal(signal.SIGCONT)
    assert knows(port)
    assert watchdog.poll() == OTHER


def test_a_hung_memcached_is_reported_and_a_stopped_one_is_not(own: subprocess.Popen[bytes], port: int,
                                                               capsys: pytest.CaptureFixture[str]) -> None:
    status = UnitStatus(patience_s=0)
    poll_and_report(Watchdog(UNUSED, OTHER, port), status)
    assert capsys.readouterr().out == ""
    own.send_signal(signal.SIGSTOP)
    eventually(lambda: "T" in subprocess.check_output(["ps", "-o", "stat=", str(own.pid)], text=True),
               "it hangs")
    poll_and_report(Watchdog(OWN, OTHER, port), status)
    assert capsys.readouterr().out.startswith("cannot query memcached")
