"""The client process against real servers: its writes are stored, and its errors are classified."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
from asyncio.subprocess import DEVNULL, PIPE
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

import aio_pika
import pymysql
import pytest

from drills.servers import PASSWORD, Relay, Server, stop_listening
from fournines.drills.checkers.bank import BankState, balanced
from fournines.drills.checkers.register import register
from fournines.drills.checkers.writes import compare, kept
from fournines.drills.clients import history
from fournines.drills.clients.history import HistoryWriter
from fournines.drills.clients.process import ClientProcess, client_process
from fournines.drills.clients.workloads.amqp import QUIET_S
from fournines.drills.clients.workloads.sql import Pool, connect
from fournines.drills.model.operation import History, Operation, Outcome
from fournines.drills.model.settings import (
    AMQP,
    GLANCE,
    KEYSTONE,
    SQL_BANK,
    SQL_NEW,
    SQL_REGISTER,
    SQL_STANDING,
    TCP,
    AmqpSettings,
    ClientSettings,
    KeystoneSettings,
    SqlSettings,
    from_data,
)
from fournines.errors import DrillError
from lab.conftest import command_lines
from loopback import free_port

FAST = dict.fromkeys((SQL_STANDING, SQL_NEW, SQL_REGISTER, SQL_BANK, AMQP, KEYSTONE, GLANCE, TCP), 0.05)
HOST = "127.0.0.1"
STUBBORN = """
import asyncio
from fournines.drills.clients.probe_loop import and_leave

async def connect():
    while True:
        try:
            await asyncio.sleep(3600)
        except asyncio.CancelledError:
            pass

async def main():
    connecting = asyncio.create_task(connect())
    await asyncio.sleep(0)
    raise BrokenPipeError

asyncio.run(and_leave(main()))
"""


@asynccontextmanager
async def clients(settings: ClientSettings, file: Path) -> AsyncIterator[ClientProcess]:
    with HistoryWriter(file) as record:
        async with client_process((), settings, record, file.with_suffix(".log")) as found:
            yield found


async def recorded(file: Path, enough: Callable[[History], bool]) -> None:
    """Wait until the history so far satisfies ``enough``."""
    async with asyncio.timeout(60):
        while not enough(history.read(file)):  # noqa: ASYNC110 - another process sets no events
            await asyncio.sleep(0.05)


def answered(path: str, outcome: Outcome, count: int) -> Callable[[History], bool]:
    """So many operations of the path ended like this since this was called first."""
    before: list[int] = []

    def enough(now: History) -> bool:
        seen = sum(item.outcome is outcome and item.done_s is not None for item in now.of(path))
        before.append(seen)
        return seen >= before[0] + count

    return enough


def sql(server: Server, table: str) -> ClientSettings:
    return ClientSettings(HOST, sql=SqlSettings(HOST, server.port, "drill", PASSWORD, "drill", table),
                          periods_s=FAST)


def inserts_of(found: History) -> list[Operation]:
    return [*found.of(SQL_STANDING), *found.of(SQL_NEW)]


def rows(server: Server, table: str) -> list[str]:
    with pymysql.connect(host=HOST, port=server.port, user="drill", password=PASSWORD,
                         database="drill") as connection, connection.cursor() as cursor:
        cursor.execute(f"SELECT value FROM {table}")  # noqa: S608 - the test's own
        return [value for (value,) in cursor.fetchall()]


async def test_sql_is_written_and_recorded(sql_server: Server, history_file: Path) -> None:
    async with clients(sql(sql_server, "good"), history_file) as client_process_:
        await client_process_.ready()
        await recorded(history_file, answered(SQL_STANDING, Outcome.OK, 20))
        await recorded(history_file, answered(SQL_NEW, Outcome.OK, 5))
        assert await client_process_.stop()
    found = history.read(history_file)
    assert set(found.paths) == {SQL_STANDING, SQL_NEW, SQL_REGISTER, SQL_BANK}
    assert {item.result for item in found.of(SQL_NEW)} == {socket.gethostname()}
    assert kept("SQL", compare(inserts_of(found), {"here": rows(sql_server, "good")})).truth is True
    assert all(item.intended_s <= (item.sent_s or 0) <= (item.done_s or 0) for item in found.operations)
    numbers = [item.number for item in found.of(SQL_STANDING)]
    assert numbers == list(range(len(numbers)))
    pool = found.pooled[SQL_STANDING]
    assert (pool.broken, pool.silent) == (0, 0)
    assert pool.works >= 1


async def test_a_pool_tells_closed_connections_from_hung_ones(sql_server: Server) -> None:
    """One works, one was ended by the server, and one leads to a relay that passes nothing on any more."""
    settings = sql(sql_server, "pooled").sql
    assert settings is not None
    relay = Relay(sql_server.port)
    await relay.repair()
    pool = Pool(settings)
    works, ended = await asyncio.to_thread(connect, settings), await asyncio.to_thread(connect, settings)
    unresponsive = await asyncio.to_thread(connect, replace(settings, port=relay.port))
    for connection in (works, ended, unresponsive):
        pool.give_back(connection)
    with works.cursor() as cursor:
        cursor.execute(f"KILL {ended.thread_id()}")
    relay.hang()
    assert await asyncio.to_thread(pool.close) == (1, 1, 1)
    await relay.cut()


def test_a_connection_loads_no_ca_certificates(sql_server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    """That takes 40 ms of CPU, many times a second, while the cluster needs it to recover."""
    def read(*_: object, **__: object) -> NoReturn:
        raise AssertionError("a context for TLS is made")

    monkeypatch.setattr(ssl, "create_default_context", read)
    with connect(SqlSettings(HOST, sql_server.port, "drill", PASSWORD, "drill", "t")) as connection:
        connection.ping(reconnect=False)


async def test_a_killed_database_loses_nothing_that_was_acknowledged(sql_server: Server,
                                                                    history_file: Path) -> None:
    async with clients(sql(sql_server, "killed"), history_file) as client_process_:
        await client_process_.ready()
        await recorded(history_file, answered(SQL_STANDING, Outcome.OK, 5))
        await asyncio.to_thread(sql_server.kill)
        await recorded(history_file, answered(SQL_STANDING, Outcome.FAIL, 5))
        await asyncio.to_thread(sql_server.start)
        await recorded(history_file, answered(SQL_STANDING, Outcome.OK, 5))
        await recorded(history_file, answered(SQL_NEW, Outcome.OK, 5))
        assert await client_process_.stop()
    found = history.read(history_file)
    assert kept("SQL", compare(inserts_of(found), {"here": rows(sql_server, "killed")})).truth is True
    assert register(SQL_REGISTER, found.of(SQL_REGISTER)).truth is True
    balances = [int(value) for value in rows(sql_server, "killed_accounts")]
    bank_state = BankState(balances, rows(sql_server, "killed_ledger"))
    assert balanced({"here": bank_state}).truth is True
    assert kept(SQL_BANK, compare(found.of(SQL_BANK), {"here": bank_state.ledger})).truth is True
    assert {item.error for item in found.operations if item.outcome is Outcome.FAIL} >= {"connect: 2003"}


async def test_a_database_that_hangs_does_not_hide_the_gap(sql_server: Server, history_file: Path) -> None:
    """Probes go out at their times while earlier ones wait, each on a connection of its own."""
    async with clients(sql(sql_server, "hung"), history_file) as client_process_:
        await client_process_.ready()
        await recorded(history_file, answered(SQL_STANDING, Outcome.OK, 3))
        sql_server.kill(signal.SIGSTOP)
        try:
            begun = len(history.read(history_file).operations)
            await recorded(history_file, lambda now: len(now.operations) >= begun + 20)
            waiting = [item for item in history.read(history_file).operations if item.done_s is None]
            assert len(waiting) >= 15
        finally:
            sql_server.kill(signal.SIGCONT)
        await recorded(history_file, answered(SQL_STANDING, Outcome.OK, 3))
        assert await client_process_.stop()


async def test_clients_that_are_killed_leave_a_history(sql_server: Server, history_file: Path) -> None:
    async with clients(sql(sql_server, "gone"), history_file) as client_process_:
        await client_process_.ready()
        await recorded(history_file, answered(SQL_NEW, Outcome.OK, 3))
        client_process_._process.kill()
        assert not await client_process_.stop()
    assert kept("SQL", compare(inserts_of(history.read(history_file)),
                               {"here": rows(sql_server, "gone")})).truth is True


async def test_messages_are_confirmed_consumed_and_drained(broker: Server, history_file: Path) -> None:
    way = Relay(broker.port)
    await way.repair()
    settings = ClientSettings(HOST, amqp=AmqpSettings(HOST, way.port, "drills", PASSWORD, "drills", "run"),
                              periods_s=FAST)
    async with clients(settings, history_file) as client_process_:
        await client_process_.ready()
        await recorded(history_file, answered(AMQP, Outcome.OK, 10))
        await way.cut()
        await recorded(history_file, answered(AMQP, Outcome.FAIL, 3))
        await way.repair()
        await recorded(history_file, answered(AMQP, Outcome.OK, 10))
        assert await client_process_.stop()
    await way.cut()
    found = history.read(history_file)
    assert found.drained == {AMQP: True}
    compared = compare(found.operations, {"the consumer": found.received[AMQP]})
    assert kept(AMQP, compared, repeats_allowed=True).truth is True
    assert "not connected" in {item.error for item in found.operations}


async def test_messages_held_by_a_dead_consumer_are_awaited(broker: Server, history_file: Path) -> None:
    """Its connection is half open: the broker believes that it still works on what it was given."""
    settings = ClientSettings(
        HOST, amqp=AmqpSettings(HOST, broker.port, "drills", PASSWORD, "drills", "held"), periods_s=FAST)
    dead = await aio_pika.connect(host=HOST, port=broker.port, login="drills", password=PASSWORD,
                                  virtualhost="drills")
    async with clients(settings, history_file) as client_process_:
        await client_process_.ready()
        channel = await dead.channel()
        await channel.set_qos(prefetch_count=100)
        held = asyncio.Queue[aio_pika.abc.AbstractIncomingMessage]()
        await (await channel.get_queue("held")).consume(held.put)
        async with asyncio.timeout(30):
            await held.get()
        stopping = asyncio.create_task(client_process_.stop())
        await asyncio.sleep(3 * QUIET_S)
        assert not stopping.done()
        await dead.close()
        assert await stopping
    found = history.read(history_file)
    compared = compare(found.operations, {"the consumer": found.received[AMQP]})
    assert kept(AMQP, compared, repeats_allowed=True, complete=found.drained[AMQP]).truth is True


def until_one_succeeded(output: int) -> None:
    """Read the events, and then never again."""
    with open(output) as events:
        assert any(json.loads(event)["event"] == Outcome.OK for event in events)


async def test_clients_end_with_the_drill_that_is_killed(broker: Server) -> None:
    """The runner is gone, so nothing is drained or finished."""
    settings = ClientSettings(
        HOST, amqp=AmqpSettings(HOST, broker.port, "drills", PASSWORD, "drills", "alone"), periods_s=FAST)
    output, their_output = os.pipe()
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "fournines.drills.clients", stdin=PIPE, stdout=their_output, stderr=DEVNULL)
    os.close(their_output)
    assert process.stdin is not None
    try:
        process.stdin.write(settings.to_line())
        async with asyncio.timeout(60):
            await asyncio.to_thread(until_one_succeeded, output)
        process.stdin.close()
        async with asyncio.timeout(10):
            assert await process.wait() != 0
    finally:
        if process.returncode is None:
            process.kill()


async def test_a_broker_that_hangs_confirms_nothing_and_loses_nothing(broker: Server,
                                                                      history_file: Path) -> None:
    amqp = AmqpSettings(HOST, broker.port, "drills", PASSWORD, "drills", "hung")
    settings = ClientSettings(HOST, amqp=amqp, periods_s=FAST)
    async with clients(settings, history_file) as client_process_:
        await client_process_.ready()
        await recorded(history_file, answered(AMQP, Outcome.OK, 5))
        broker.kill(signal.SIGSTOP)
        try:
            await recorded(history_file, answered(AMQP, Outcome.UNKNOWN, 3))
        finally:
            broker.kill(signal.SIGCONT)
        await recorded(history_file, answered(AMQP, Outcome.OK, 5))
        assert await client_process_.stop()
    found = history.read(history_file)
    compared = compare(found.operations, {"the consumer": found.received[AMQP]})
    assert kept(AMQP, compared, repeats_allowed=True, complete=found.drained[AMQP]).truth is True


@asynccontextmanager
async def web(answer: Callable[[str, Mapping[str, object]], tuple[int, str]]) -> AsyncIterator[int]:
    """An HTTP server that answers (method and path, body) with a status; a token and no images with each."""
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while head := (await reader.readuntil(b"\r\n\r\n")).decode():
                size = re.search(r"content-length: *(\d+)", head.lower())
                body = await reader.readexactly(int(size[1])) if size else b"{}"
                status, token = answer(" ".join(head.split(" ")[:2]), json.loads(body))
                writer.write(f"HTTP/1.1 {status} X\r\nX-Subject-Token: {token}\r\n"
                             "Content-Length: 14\r\n\r\n{\"images\": []}".encode())
        except asyncio.IncompleteReadError:
            writer.close()

    server = await asyncio.start_server(serve, HOST, 0)
    yield server.sockets[0].getsockname()[1]
    await stop_listening(server)


async def test_keystone_and_glance_and_tcp(history_file: Path) -> None:
    methods: set[str] = set()
    broken = False

    def answer(what: str, body: Mapping[str, object]) -> tuple[int, str]:
        if "images" in what:
            return 200, ""
        identity = body["auth"]["identity"]  # type: ignore[index]
        methods.update(identity["methods"])
        return (503 if broken else 201), "token"

    async with web(answer) as port:
        url = f"http://{HOST}:{port}"
        keystone = KeystoneSettings(url, "drills", PASSWORD, "drills")
        settings = ClientSettings(HOST, tcp_port=port, keystone=keystone,
                                  glance_url=url, periods_s=FAST)
        async with clients(settings, history_file) as client_process_:
            await client_process_.ready()
            for path in (KEYSTONE, GLANCE, TCP):
                await recorded(history_file, answered(path, Outcome.OK, 5))
            broken = True
            await recorded(history_file, answered(KEYSTONE, Outcome.FAIL, 3))
            assert await client_process_.stop()
    found = history.read(history_file)
    assert methods == {"password", "token"}
    assert {item.error for item in found.of(KEYSTONE)} == {"", "status 503"}
    assert {item.outcome for item in found.of(GLANCE)} == {Outcome.OK}


async def test_a_path_that_is_not_served_is_named(history_file: Path) -> None:
    port = free_port()
    settings = ClientSettings(HOST, keystone=KeystoneSettings(f"http://{HOST}:{port}", "drills", PASSWORD))
    async with clients(settings, history_file) as client_process_:
        with pytest.raises(DrillError, match="Keystone token: ConnectError"):
            await client_process_.ready(timeout_s=3.0)


def test_the_process_exits_despite_library_tasks() -> None:
    """A task ignores cancellation, and the output has no reader."""
    told = subprocess.run([sys.executable, "-c", STUBBORN], capture_output=True, timeout=60, check=False)
    assert told.returncode == 1
    assert told.stderr == b""


def test_settings_round_trip_and_hide_passwords() -> None:
    settings = ClientSettings(
        HOST, 1, SqlSettings(HOST, 2, "u", "hidden", "d", "t"),
        AmqpSettings(HOST, 3, "u", "hidden", "v", "q"),
        KeystoneSettings("http://x", "u", "hidden", "p"), "http://y")
    assert from_data(json.loads(settings.to_line())) == settings
    assert "hidden" not in repr(settings)


def process_of_clients() -> int:
    """That of this test; other tests' in other processes, and other children of this one, are left out."""
    lines = command_lines()
    children = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
    (pid,) = [int(each) for each in children if "fournines.drills.clients" in lines.get(int(each), "")]
    return pid


def niceness(pid: int) -> int:
    return os.getpriority(os.PRIO_PROCESS, pid)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may take precedence")
@pytest.mark.parametrize("ahead", [True, False])
async def test_only_measuring_clients_raise_their_priority(ahead: bool, tmp_path: Path) -> None:
    with socket.create_server((HOST, 0)) as server:
        settings = ClientSettings(HOST, server.getsockname()[1], ahead=ahead)
        async with clients(settings, tmp_path / "history.jsonl") as found:
            await found.ready()
            assert (niceness(process_of_clients()) < niceness(os.getpid())) is ahead
