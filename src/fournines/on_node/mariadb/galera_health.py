#!/usr/bin/python3
"""The HTTP health endpoint of this Galera member.

    GET /        200 if this member may serve clients, else 503, with the reason as text
    GET /state   200 and the full state as JSON, even while mariadbd is stopped, waiting or hung

One thread polls every ``poll_s`` on one connection, and requests are answered from its last result. So any
number of checks costs the database the same, every response is immediate, and a hung mariadbd shows as a
stale result. Installed as /usr/lib/fournines/galera_health.py.
"""

from __future__ import annotations

import json
import sys
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import TCPServer, ThreadingMixIn
from typing import Protocol

from fournines.on_node.lib import daemon
from fournines.on_node.lib.daemon import log
from fournines.on_node.lib.drained import DRAINED

SETTINGS = "/etc/fournines/galera.json"
WAITING, JOINING = "/run/fournines/galera/waiting.json", "/run/fournines/galera/joining"
SYNCED, DONOR = "4", "2"
LATE = "Late"    # as the reason phrase of a 503, it lets HAProxy compare this member with its peers
SELF_TESTS = 2   # the first may succeed through the view change that evicts this member


@dataclass(frozen=True)
class Settings:
    """The endpoint's settings, with durations in seconds."""

    node: str
    address: str
    port: int
    socket: str
    account: str
    poll_s: float
    stale_after_s: float
    frozen_s: float
    """After a silence this long, the member may have been evicted without knowing it yet."""
    serve_as_donor: bool

    @classmethod
    def load(cls, path: str) -> Settings:
        """The part of the settings file that is ours."""
        data = json.loads(Path(path).read_text(encoding="utf-8"))
        return cls(data["node"], data["address"], data["port"], data["socket"], data["account"],
                   **data["health"])


@dataclass(frozen=True)
class Observation:
    """The result of one poll."""

    at: float
    """Monotonic seconds."""
    status: Mapping[str, str]
    problem: str = ""
    """Why mariadbd did not respond. ``status`` is then empty."""
    unproven: int = 0
    """How many causal reads must still succeed after a long silence."""


def verdict(seen: Observation, now: float, settings: Settings) -> tuple[bool, str]:
    """Whether clients may be sent here, and the reason. Pure."""
    age_s = now - seen.at
    if age_s > settings.stale_after_s:
        return False, f"mariadbd has not answered for {age_s:.1f} s"
    if seen.problem:
        return False, seen.problem
    status = seen.status
    states = (SYNCED, DONOR) if settings.serve_as_donor else (SYNCED,)
    if status.get("wsrep_cluster_status") != "Primary":
        return False, f"in no primary component ({status.get('wsrep_cluster_status', 'no wsrep')})"
    if status.get("wsrep_ready") != "ON":
        return False, "wsrep_ready is OFF"
    if status.get("wsrep_local_state") not in states:
        return False, f"this member is {status.get('wsrep_local_state_comment', 'in an unknown state')}"
    if status.get("read_only", "OFF") != "OFF":
        return False, f"read_only is {status['read_only']}"
    if seen.unproven:
        return False, "mariadbd was silent, and the group has not yet confirmed its membership"
    return True, f"{status.get('wsrep_local_state_comment')}, cluster of {status.get('wsrep_cluster_size')}"


def is_only_late(seen: Observation, settings: Settings) -> bool:
    """Whether nothing but its silence speaks against the member. Pure."""
    return verdict(replace(seen, unproven=0), seen.at, settings)[0]


class Connection(Protocol):
    """One connection to mariadbd."""

    def status(self) -> dict[str, str]: ...

    def is_heard(self) -> bool: ...


class SocketConnection:
    """A connection over the UNIX socket. The operating system authenticates it, so it has no password."""

    def __init__(self, settings: Settings) -> None:
        import pymysql

        # Not by init_command, which commits, and that is refused for want of a primary component.
        self._connection = pymysql.connect(
            unix_socket=settings.socket, user=settings.account, autocommit=None, connect_timeout=5,
            write_timeout=5, read_timeout=settings.frozen_s + 5)
        with self._connection.cursor() as cursor:
            # With causal reads, a partitioned member would hang instead of reporting its state.
            cursor.execute("SET SESSION wsrep_sync_wait = 0")

    def status(self) -> dict[str, str]:
        """Status and variables by name. SHOW also works where SELECT is refused for want of a component."""
        with self._connection.cursor() as cursor:
            cursor.execute("SHOW GLOBAL STATUS LIKE 'wsrep\\_%'")
            status = dict(cursor.fetchall())
            cursor.execute("SHOW GLOBAL VARIABLES LIKE 'read\\_only'")
            return {**status, **dict(cursor.fetchall())}

    def is_heard(self) -> bool:
        """Whether the group acknowledges this member. A causal read completes only after all members have
        responded."""
        from pymysql import MySQLError

        with self._connection.cursor() as cursor:
            cursor.execute("SET SESSION wsrep_sync_wait = 1")
            try:
                return bool(cursor.execute("SELECT 1"))
            except MySQLError:   # no primary component, or the wait timed out
                return False
            finally:
                cursor.execute("SET SESSION wsrep_sync_wait = 0")


class Observer:
    """Polls mariadbd. ``latest`` is replaced atomically, so readers need no lock."""

    def __init__(self, settings: Settings, connect: Callable[[Settings], Connection] = SocketConnection,
                 clock: Callable[[], float] = time.monotonic) -> None:
        self._settings = settings
        self._connect = connect
        self._clock = clock
        self._connection: Connection | None = None
        self._asked = threading.Event()
        self.latest = Observation(clock(), {}, "mariadbd has not been polled yet")

    def observe(self) -> None:
        """Poll once, and connect first if needed."""
        before, unproven = self.latest.at, self.latest.unproven
        try:
            self._connection = self._connection or self._connect(self._settings)
            heard = unproven > 0 and self._connection.is_heard()
            status, problem = self._connection.status(), ""
            unproven -= int(heard)
        except Exception as error:  # any driver error means that there is no response
            self._connection = None
            said = error.args[-1] if error.args else type(error).__name__
            status, problem = {}, f"mariadbd does not answer: {said}"
        now = self._clock()
        if now - before > self._settings.frozen_s:
            unproven = SELF_TESTS
        self.latest = Observation(now, status, problem, unproven)
        self._asked.set()

    def begin(self, stop: threading.Event) -> None:
        """Poll until ``stop`` is set. Returns after the first result, or a rolling restart of the endpoints
        would report every healthy member as down in turn. It does not wait for a hung mariadbd."""
        threading.Thread(target=self._run, args=(stop,), daemon=True).start()
        self._asked.wait(self._settings.stale_after_s)

    def _run(self, stop: threading.Event) -> None:
        self.observe()
        while not stop.wait(self._settings.poll_s):
            self.observe()


def waiting(path: str = WAITING) -> dict[str, object] | None:
    """What ``galera_start.py`` published while it waits, else None. Its PID and start time are checked, so a
    file that a killed process left is ignored."""
    try:
        published = json.loads(Path(path).read_text(encoding="utf-8"))
        alive = process_started(published["pid"]) == published["pid_started"]
    except (OSError, ValueError, KeyError, IndexError, TypeError):
        return None
    return published if alive else None


def process_started(pid: int) -> str:
    """When the process began, in ticks since boot (proc(5), stat, field 22)."""
    return Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[19]


def state(seen: Observation, now: float, settings: Settings) -> dict[str, object]:
    """The response to ``/state``."""
    serving, reason = verdict(seen, now, settings)
    fresh = not seen.problem and now - seen.at <= settings.stale_after_s
    return {"node": settings.node, "serving": serving, "reason": reason, "age_s": round(now - seen.at, 3),
            "status": dict(seen.status) if fresh else {}, "waiting": waiting(),
            "joining": Path(JOINING).exists()}


def handler(observer: Observer, settings: Settings) -> type[BaseHTTPRequestHandler]:
    """The request handler that answers from ``observer``."""

    class Handler(BaseHTTPRequestHandler):
        timeout = 5  # a client that sends nothing does not keep its thread

        def do_GET(self) -> None:
            seen, now = observer.latest, time.monotonic()
            if self.path == "/state":
                self._answer(200, "application/json", json.dumps(state(seen, now, settings)))
            elif self.path == "/" and DRAINED.exists():
                self._answer(503, "text/plain; charset=utf-8", "this node is drained\n")
            elif self.path == "/":
                serving, reason = verdict(seen, now, settings)
                phrase = LATE if not serving and is_only_late(seen, settings) else None
                self._answer(200 if serving else 503, "text/plain; charset=utf-8", reason + "\n", phrase)
            else:
                self._answer(404, "text/plain; charset=utf-8", "use / or /state\n")

        do_HEAD = do_GET
        do_OPTIONS = do_GET  # HAProxy's default check method

        def _answer(self, code: int, kind: str, body: str, phrase: str | None = None) -> None:
            content = body.encode()
            self.send_response(code, phrase)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(content)

        def log_message(self, format: str, *args: object) -> None:
            """Several checks a second are not worth a journal line each."""

    return Handler


class Server(ThreadingMixIn, TCPServer):
    """A thread per request. Not ``HTTPServer``, which asks the name service for its own name first."""

    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 128
    timeout = 1.0   # of handle_request

    def handle_error(self, request: object, client_address: object) -> None:
        """Do not log clients that disconnect during the response."""
        error = sys.exception()
        if not isinstance(error, ConnectionError | TimeoutError):
            log.error(f"{client_address}: {error!r}")


def report_changes(observer: Observer, settings: Settings) -> None:
    """Log every change of the verdict, forever."""
    last = ""
    while True:
        serving, reason = verdict(observer.latest, time.monotonic(), settings)
        line = f"{'serving' if serving else 'not serving'}: {reason}"
        kind = line if serving else line.rpartition(" for ")[0] or line
        if kind != last:
            (log.info if serving else log.warning)(line)
            last = kind
        time.sleep(settings.stale_after_s)


def main() -> None:
    """Serve until stopped."""
    settings = Settings.load(SETTINGS)
    observer = Observer(settings)
    observer.begin(threading.Event())
    daemon.in_background(lambda: report_changes(observer, settings))
    daemon.run(Server((settings.address, settings.port), handler(observer, settings)).handle_request, 0)


if __name__ == "__main__":
    main()
