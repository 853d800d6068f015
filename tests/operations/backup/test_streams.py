"""Streams to and from real local processes."""

from __future__ import annotations

import asyncio
import fcntl
import itertools

import pytest

from fournines.blueprint.datasets import pipeline
from fournines.errors import Interrupted, Refused, RequestFailed, Unreachable
from fournines.operations.backup.streams import Streams, size_text
from fournines.transport.transport import CommandTransport


@pytest.fixture
def streams() -> Streams:
    return Streams({"ctl1": CommandTransport("ctl1")}, asyncio.Event(), print,
                   lambda text: text.replace("hunter2", "***"))


async def test_both_directions_flow_at_once(streams):
    pieces, got = [bytes([number]) * 1_500_000 for number in range(4)], bytearray()
    await streams.run("ctl1", "copy", ("cat",), source=iter([b"", *pieces]), sink=got.extend)
    assert got == b"".join(pieces)


async def test_a_command_that_fails_early_ends_an_endless_input(streams):
    script = "printf '%s\\n' -------------- 'INSERT private' -------------- 'ERROR hunter2' >&2; exit 3"
    with pytest.raises(RequestFailed) as raised:
        await streams.run("ctl1", "load", pipeline(script), source=itertools.repeat(bytes(1 << 20)))
    assert raised.value.message == "ctl1: cannot load: ERROR ***"


@pytest.mark.parametrize(("script", "said"), [
    ("echo vanished >&2; exit 1", ""), ("echo I/O error >&2", "I/O error"), ("exit 2", "exit status 2")])
async def test_only_harmless_messages_pass(streams, script, said):
    running = streams.run("ctl1", "read", pipeline(script), harmless="vanished")
    if not said:
        assert await running == 0
        return
    with pytest.raises(RequestFailed, match=said):
        await running


async def test_a_missing_program_and_a_lost_connection_are_errors(streams):
    with pytest.raises(RequestFailed, match="cannot run no-such-program"):
        await streams.run("ctl1", "read", ("no-such-program",))
    with pytest.raises(Unreachable, match="connection ended"):
        await streams.run("ctl1", "read", pipeline("echo half; kill -KILL $PPID"))


@pytest.mark.parametrize("error", [Refused, Interrupted])
async def test_half_an_input_never_looks_complete(streams, tmp_path, error):
    def source():
        yield bytes(4 << 20)
        if error is Refused:
            raise Refused("damaged")
        streams.stop.set()
        yield from itertools.repeat(bytes(1 << 20))

    argv = ("flock", str(tmp_path / "lock"), *pipeline('cat >/dev/null; touch "$1"', str(tmp_path / "done")))
    with pytest.raises(error):
        await streams.run("ctl1", "load", argv, source=source())
    with (tmp_path / "lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)   # the command has ended
    assert not (tmp_path / "done").exists()


async def test_a_hung_command_times_out(streams, monkeypatch):
    monkeypatch.setattr("fournines.operations.backup.streams.SILENCE_S", 0.1)
    with pytest.raises(RequestFailed, match="no progress"):
        await streams.run("ctl1", "read", ("sleep", "600"))


def test_sizes():
    assert [size_text(size) for size in (0, 1023, 1024, 5 << 29, 1 << 50)] == [
        "0 bytes", "1023 bytes", "1.0 KiB", "2.5 GiB", "1024.0 TiB"]
