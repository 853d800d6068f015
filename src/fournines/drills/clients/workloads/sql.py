"""One SQL transaction per probe through the VIP, on a pooled connection or on a new one.

As in an application's pool, a probe takes an idle connection or opens one, and returns it unless it broke.
PyMySQL blocks, so each probe has a thread.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

import pymysql
from pymysql.connections import Connection

from fournines.drills.clients import trust
from fournines.drills.clients.outcomes import SqlPhase, of_sql
from fournines.drills.clients.workloads.transactions import Insert, Transaction
from fournines.drills.clients.workloads.workload import CONNECT_TIMEOUT_S, REPLY_TIMEOUT_S, Emit, Reply
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import SqlSettings

THREADS = 96   # enough for a period of 0.1 s and probes of at most 7 s


def connect(settings: SqlSettings) -> Connection[pymysql.cursors.Cursor]:
    """With TLS only if the services use it.

    Left to itself, PyMySQL loads the host's CA certificates for every connection, which takes 40 ms of CPU
    that the cluster may need to recover.
    """
    return pymysql.connect(
        host=settings.host, port=settings.port, user=settings.user, password=settings.password,
        database=settings.database, connect_timeout=max(1, round(CONNECT_TIMEOUT_S)),
        read_timeout=REPLY_TIMEOUT_S, write_timeout=REPLY_TIMEOUT_S, autocommit=False, charset="utf8mb4",
        ssl=trust.context(settings.ca) if settings.ca else None, ssl_disabled=not settings.ca)


class Pool:
    """Idle connections, newest first."""

    def __init__(self, settings: SqlSettings) -> None:
        self._settings = settings
        self._lock = threading.Lock()
        self._idle: list[Connection[pymysql.cursors.Cursor]] = []

    def take(self) -> Connection[pymysql.cursors.Cursor]:
        with self._lock:
            if self._idle:
                return self._idle.pop()
        return connect(self._settings)

    def give_back(self, connection: Connection[pymysql.cursors.Cursor]) -> None:
        with self._lock:
            self._idle.append(connection)

    def close(self) -> tuple[int, int, int]:
        """Ping and close every idle connection. Returns how many work, are closed, and time out. Blocks."""
        with self._lock:
            idle, self._idle = self._idle, []
        with ThreadPoolExecutor(max(1, len(idle))) as at_once:
            found = list(at_once.map(_works, idle))
        return found.count(True), found.count(False), found.count(None)


def _works(connection: Connection[pymysql.cursors.Cursor]) -> bool | None:
    """None if the ping times out."""
    began_s = time.monotonic()
    try:
        connection.ping(reconnect=False)
    except (pymysql.err.Error, OSError):
        return None if time.monotonic() - began_s >= REPLY_TIMEOUT_S else False
    finally:
        _drop(connection)
    return True


def _drop(connection: Connection[pymysql.cursors.Cursor]) -> None:
    """Close without sending QUIT, which could hang on a broken connection."""
    with contextlib.suppress(pymysql.err.Error, OSError):
        connection._force_close()   # type: ignore[attr-defined]


@dataclass(slots=True)
class SqlWorkload:
    """See ``workload.Workload``."""

    settings: SqlSettings
    emit: Emit
    """Gets the final state of the pool."""
    standing: bool
    """Whether connections are pooled."""
    path: str
    period_s: float
    transaction: Transaction = field(default_factory=Insert)
    _pool: Pool | None = None
    _threads: ThreadPoolExecutor | None = None

    @property
    def op(self) -> str:
        return self.transaction.op

    async def start(self) -> None:
        """Create the run's tables, and open the first connection."""
        self._pool = Pool(self.settings) if self.standing else None
        self._threads = self._threads or ThreadPoolExecutor(THREADS, self.path)
        await asyncio.get_running_loop().run_in_executor(self._threads, self._make_tables)

    def _make_tables(self) -> None:
        connection = connect(self.settings)
        try:
            with connection.cursor() as cursor:
                self.transaction.create(cursor, self.settings.table)
            connection.commit()
        finally:
            _drop(connection)
        if self._pool is not None:
            self._pool.give_back(self._pool.take())

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        return await asyncio.get_running_loop().run_in_executor(self._threads, self._transact, value)

    def _transact(self, value: str) -> Reply:
        phase, sent_s, connection = SqlPhase.CONNECT, time.monotonic(), None
        try:
            connection = self._pool.take() if self._pool is not None else connect(self.settings)
            phase, sent_s = SqlPhase.STATEMENT, time.monotonic()
            with connection.cursor() as cursor:
                result = self.transaction.work(cursor, self.settings.table, value)
            phase = SqlPhase.COMMIT
            connection.commit()
        except (pymysql.err.Error, OSError) as problem:
            if connection is not None:
                _drop(connection)
            return Reply(of_sql(phase), sent_s, f"{phase.value}: {_code(problem)}")
        if self._pool is not None:
            self._pool.give_back(connection)
        else:
            _drop(connection)
        return Reply(Outcome.OK, sent_s, result=result)

    async def finish(self) -> None:
        """See ``workload.Workload``."""
        if self._pool is not None:
            works, broken, silent = await asyncio.to_thread(self._pool.close)
            self.emit({"event": "pooled", "path": self.path, "works": works, "broken": broken,
                       "silent": silent})
        if self._threads is not None:
            self._threads.shutdown(wait=False, cancel_futures=True)


def _code(problem: Exception) -> str:
    """The error number of MariaDB or the client. The texts vary."""
    number = problem.args[0] if problem.args and isinstance(problem.args[0], int) else 0
    return str(number) if number else type(problem).__name__
