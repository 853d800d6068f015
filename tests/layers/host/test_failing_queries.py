"""A daemon that cannot query its subject says so in its journal, and to systemd for verify."""

from __future__ import annotations

import asyncio
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import aio_pika
import pytest

from drills.servers import PASSWORD, RABBITMQ, listens, rabbitmq, until
from fournines.blueprint.snapshot import Snapshot
from fournines.layers.host import daemons
from fournines.on_node.lib import daemon
from fournines.on_node.lib.daemon import UnitStatus
from fournines.on_node.rabbitmq import broker_guard
from loopback import free_port


@dataclass
class Systemd:
    """The other end of sd_notify."""

    link: socket.socket

    def told(self) -> list[str]:
        messages = []
        while True:
            try:
                messages.append(self.link.recv(4096, socket.MSG_DONTWAIT).decode())
            except BlockingIOError:
                return messages


@pytest.fixture
def systemd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Systemd]:
    """All units are active, except ``stopped.service``."""
    monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
    monkeypatch.setattr(daemon, "is_active", lambda unit: unit != "stopped.service")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as link:
        link.bind(str(tmp_path / "notify"))
        daemon.allow(0)   # as the loop does before its first poll
        link.recv(4096)
        yield Systemd(link)


def test_a_lasting_failure_is_reported_once_and_withdrawn_by_an_answer(
        systemd: Systemd, capsys: pytest.CaptureFixture[str]) -> None:
    status = UnitStatus(patience_s=0)
    for reason in ("no such\ntable", "timed out"):
        status.failed("the database", reason, "running.service")
    status.failed("Cinder", "no such function")
    status.answered("the database")
    status.answered("Cinder")
    status.answered("Cinder")
    assert systemd.told() == [
        "STATUS=cannot query the database: no such table",
        "STATUS=cannot query the database: no such table; cannot query Cinder: no such function",
        "STATUS=cannot query Cinder: no such function", "STATUS="]
    assert capsys.readouterr().out.splitlines() == [
        "cannot query the database: no such table", "cannot query Cinder: no such function",
        "can query the database again", "can query Cinder again"]
    assert "NOTIFY_SOCKET" not in os.environ


def test_neither_a_brief_failure_nor_a_stopped_subject_is_reported(systemd: Systemd,
                                                                  monkeypatch: pytest.MonkeyPatch) -> None:
    status = UnitStatus()

    def fail_at(now_s: float, unit: str = "running.service") -> None:
        with monkeypatch.context() as patch:
            patch.setattr(daemon.time, "monotonic", lambda: now_s)
            status.failed("the broker", "refused", unit)

    fail_at(0)
    fail_at(59)
    fail_at(60, "stopped.service")
    fail_at(61)   # it has just been started
    assert systemd.told() == []
    fail_at(121)
    fail_at(122, "stopped.service")
    assert systemd.told() == ["STATUS=cannot query the broker: refused", "STATUS="]


def test_verify_names_the_running_units_that_report_one() -> None:
    shown = ("Id=fournines-broker-guard.service\nActiveState=active\nStatusText=cannot query it: a=b\n\n"
             "Id=fournines-cache-guard.service\nActiveState=active\nStatusText=\n\n"
             "Id=fournines-errands.service\nActiveState=failed\nStatusText=cannot query the APIs: 401\n")
    values = {"ctl1": {daemons.PROBE: daemons.parse({"stdout": shown})},
              "ctl2": {daemons.PROBE: daemons.parse({"stdout": ""})}}
    found = daemons.invariant(("ctl1", "ctl2")).holds.evaluate(Snapshot(values, {}), "")
    assert found.truth is False
    assert "is [fournines-broker-guard.service cannot query it: a=b]" in found.because
    assert daemons.invariant(("ctl2",)).holds.evaluate(Snapshot(values, {}), "").truth


@pytest.fixture
def home(monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A home that the user rabbitmq can reach."""
    if not RABBITMQ.exists():
        pytest.skip("needs rabbitmq-server")
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o755)  # noqa: S103
        monkeypatch.setattr(broker_guard, "HOME", name)
        yield Path(name)


@pytest.mark.root
def test_the_broker_watchdog_reports_no_failure_of_a_working_broker(systemd: Systemd, home: Path) -> None:
    status = UnitStatus(patience_s=0)
    with rabbitmq(home) as broker:
        shutil.chown(home / ".erlang.cookie", "rabbitmq")
        address = f"127.0.0.1:{broker.env['RABBITMQ_DIST_PORT']}"
        until(lambda: broker_guard.ask(address, status).is_complete, "the broker serves")
        broker_guard.sweep(address, status)
        assert broker_guard.take_turn(address)
    assert systemd.told() == []


# What RabbitMQ does with a quorum queue that it could not create in time. Version 4 takes the queue itself.
ROLL_BACK = """Name = rabbit_misc:r(<<"drills">>, queue, <<"lost">>),
{ok, Queue} = rabbit_amqqueue:lookup(Name),
Either = case rabbit_misc:version() of "3." ++ _ -> Name; _ -> Queue end,
rabbit_amqqueue:internal_delete(Either, <<"test">>)."""


@pytest.mark.root
def test_the_broker_watchdog_closes_only_a_consumer_whose_queue_is_gone(systemd: Systemd, home: Path) -> None:
    status = UnitStatus(patience_s=0)

    async def closed_after_each_run(port: int, address: str) -> list[list[bool]]:
        url, connections, seen = f"amqp://drills:{PASSWORD}@127.0.0.1:{port}/drills", [], []
        for name in ("kept", "lost"):
            connections.append(await aio_pika.connect(url))
            channel = await connections[-1].channel()
            queue = await channel.declare_queue(name, durable=True, arguments={"x-queue-type": "quorum"})
            await queue.consume(aio_pika.IncomingMessage.ack)
        broker_guard.evaluate(address, ROLL_BACK)
        for _ in range(2):
            broker_guard.close_lost_consumers(address, status)
            await asyncio.sleep(2)
            seen.append([each.transport.connection.is_closed for each in connections])
        for each in connections:
            await each.close()
        return seen

    with rabbitmq(home) as broker:
        shutil.chown(home / ".erlang.cookie", "rabbitmq")
        address = f"127.0.0.1:{broker.env['RABBITMQ_DIST_PORT']}"
        until(lambda: broker_guard.ask(address, status).is_complete, "the broker serves")
        assert asyncio.run(closed_after_each_run(broker.port, address)) == [[False, False], [False, True]]
    assert systemd.told() == []


@pytest.mark.root
def test_the_broker_watchdog_names_a_function_that_the_broker_lacks(systemd: Systemd, home: Path) -> None:
    """An Erlang node without RabbitMQ's modules is what an update that moves them would leave."""
    cookie, port = home / ".erlang.cookie", free_port()
    cookie.write_text("of-a-test")
    cookie.chmod(0o400)
    shutil.chown(cookie, "rabbitmq")
    status = UnitStatus(patience_s=0)
    with subprocess.Popen(["erl", "-name", "other@127.0.0.1", "-noshell", "-start_epmd", "false",
                           "-erl_epmd_port", str(port), "-kernel", "inet_dist_use_interface", "{127,0,0,1}"],
                          env={"HOME": str(home), "PATH": "/usr/bin:/bin"}, stdin=subprocess.DEVNULL) as node:
        try:
            until(lambda: listens(port), "the Erlang node")
            assert broker_guard.ask(f"127.0.0.1:{port}", status) == broker_guard.Answer()
        finally:
            node.kill()
    [told] = systemd.told()
    assert told.startswith("STATUS=cannot query the broker's state: failed: {error,undef,{rabbit_boot_state")
