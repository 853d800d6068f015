"""When the guard empties its memcached. They are real ones; the VIP is the address of one of them."""

from __future__ import annotations

import shutil
import signal
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import pytest

from fournines.layers.cache.node.cache_guard import Guard, ask
from lab.conftest import eventually

pytestmark = pytest.mark.skipif(not shutil.which("memcached"), reason="needs memcached")
OWN, OTHER, NOBODY = "127.0.0.2", "127.0.0.3", "127.0.0.4"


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
    """At which the other one listens."""
    with socket.create_server((OTHER, 0)) as free:
        number = free.getsockname()[1]
    with memcached(OTHER, number):
        yield number


@pytest.fixture
def own(port: int) -> Iterator[subprocess.Popen[bytes]]:
    """It knows of a role."""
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
def test_one_that_is_not_in_use_is_emptied_once_for_each_time_it_was_written_to(port: int) -> None:
    guard = Guard(OWN, OTHER, port)
    assert [guard.look(), guard.look()] == [OTHER, ""]
    grant(port)
    assert guard.look() == OTHER
    assert not knows(port)


@pytest.mark.usefixtures("own")
def test_the_one_in_use_is_left_alone(port: int) -> None:
    assert Guard(OWN, OWN, port).look() == ""
    assert knows(port)


@pytest.mark.usefixtures("own")
def test_nothing_is_emptied_while_the_vip_does_not_answer(port: int) -> None:
    with pytest.raises(ConnectionRefusedError):
        Guard(OWN, NOBODY, port).look()
    assert knows(port)


def test_who_is_read_is_not_asked_about_unless_it_has_hung(own: subprocess.Popen[bytes], port: int) -> None:
    guard = Guard(OWN, OTHER, port)
    guard.look()
    grant(port)
    assert knows(port)
    assert guard.look() == ""
    own.send_signal(signal.SIGSTOP)
    eventually(lambda: "T" in subprocess.check_output(["ps", "-o", "stat=", str(own.pid)], text=True),
               "it hangs")
    with pytest.raises(TimeoutError):
        guard.look()
    own.send_signal(signal.SIGCONT)
    assert knows(port)
    assert guard.look() == OTHER
