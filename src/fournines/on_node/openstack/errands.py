#!/usr/bin/python3
"""Synthetic checks of this node's APIs, served to HAProxy as an agent-check.

A health page only shows that a process responds. Real requests also need the database, Keystone and the
service's keys. So this daemon regularly sends an authenticated request to each API, as an unprivileged user.
HAProxy connects to ``port`` and sends a service's name, and gets a weight back: ``100%``, or ``0%`` after
failures (agent-check, section 5.2 of HAProxy's configuration manual).

* Any status below 500 is a success: a refusal comes from a working API.
* A timeout is not a failure. If all servers are busy, the last one would otherwise get the load of all.
* Without a token, nothing is checked. A login that keeps failing is reported, unless no Keystone serves.
* A service with a shared store must also reach the store in time. Its health page does not test that.
* A web page must have its stylesheet.
* A draining service (``leave.py``) gets weight 0 until it has restarted and responded several times. It
  accepts connections while it is still loading, and each worker's first request opens its connections.
* After a boot, a service gets weight 0 until it responds promptly: its health page passes while the node is
  still busy with starting the others. A low weight would not do, because leastconn picks any idle server.
* On a drained node every service gets weight 0.

Installed as /usr/lib/fournines/errands.py.
"""

from __future__ import annotations

import http.client
import json
import os
import stat
import threading
import time
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from urllib.parse import urljoin

from fournines.on_node.lib import daemon, keystone, rest
from fournines.on_node.lib.booted import booted_within
from fournines.on_node.lib.daemon import UnitStatus, log
from fournines.on_node.lib.drained import DRAINED
from fournines.on_node.lib.keystone import Token

TOKEN_LIVES_S = 1500.0     # Keystone's tokens last an hour
LOGIN_PAUSE_S = 10.0       # each login costs Keystone a password hash
ANSWER_S = 10.0
PROMPT_S, PROMPT_CHECKS = 1.0, 5   # so many in a row end the warm-up
WARM_NEXT_S = 0.1          # between the requests that warm a restarted service's workers
WARM_UP_S = 600.0          # after the boot, at most
UNAUTHORIZED, FAILED, UNAVAILABLE = 401, 500, 503
SUBJECT = "the APIs"


@dataclass(frozen=True)
class Settings:
    """The content of errands.json."""

    address: str
    port: int
    interval_s: float
    """The pause between checks."""
    fastinterval_s: float
    """The pause after a failed check, and while the service drains or warms up."""
    fall: int
    """The number of consecutive failures that takes a service out."""
    store_answer_s: float
    """The timeout for checking a store."""
    identity: str
    """Keystone's URL at the VIP."""
    user: str
    password: str = field(repr=False)
    project: str
    checks: Mapping[str, str]
    """Each service's URL to GET. ``{user}`` and ``{project}`` stand for the caller's IDs."""
    stores: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    """A service's store directory, and the unit that writes there."""
    marks: Mapping[str, str] = field(default_factory=dict)
    """Each service's file that exists while it drains."""
    headers: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """A service's extra HTTP headers."""
    workers: Mapping[str, int] = field(default_factory=dict)
    """How many processes a service has. They accept connections in turn."""

    @classmethod
    def load(cls) -> Settings:
        """Read the settings from systemd's LoadCredential."""
        handed = Path(os.environ["CREDENTIALS_DIRECTORY"], "settings")
        given = json.loads(handed.read_text(encoding="utf-8"))
        return cls(checks=given.pop("errands"), **given)


def missing_stylesheet(url: str, page: bytes) -> str:
    """Why the first stylesheet of the page at ``url`` does not load, or an empty string."""
    link = rest.STYLESHEET.search(page)
    if link is None:
        return ""
    stylesheet = urljoin(url, link[1].decode("ascii", "replace"))
    status = rest.request("HEAD", stylesheet, {}, timeout_s=ANSWER_S).status
    return "" if status == http.client.OK else f"{stylesheet}: {status}"


def trouble(store: str, unit: str) -> str:
    """Why ``unit`` cannot write to ``store``, or an empty string.

    A volume without quorum still reports its size, but fails other calls. The mount point of an unmounted
    volume is not writable (see ``images_volume.py``).
    """
    try:
        if not os.stat(store).st_mode & stat.S_IWUSR:
            return f"{store} is closed to writers, as it is while its volume is not mounted"
        if not os.statvfs(store).f_bavail:
            return f"{store} is full"
    except OSError as error:
        return str(error)
    return f"{store} is read-only" if is_read_only(store, mounts_of(unit)) else ""


def mounts_of(unit: str) -> str:
    """The mountinfo of a process of ``unit``, which may have its own mount namespace. Empty if none runs."""
    for cgroup in Path("/proc").glob("[0-9]*/cgroup"):
        with suppress(OSError):   # the process has exited
            if f"/{unit}\n" in cgroup.read_text():
                return cgroup.with_name("mountinfo").read_text()
    return ""


def is_read_only(path: str, mounts: str) -> bool:
    """Whether the mount of ``path`` is read-only, or its file system is, as after an I/O error. ``mounts`` is
    /proc/PID/mountinfo. Of two mounts on one directory, the later one counts."""
    later_first = [line.split() for line in reversed(mounts.splitlines())]
    above = [mount for mount in later_first if os.path.commonpath((mount[4], path)) == mount[4]]
    nearest = max(above, key=lambda mount: len(mount[4]), default=None)
    return nearest is not None and "ro" in (*nearest[5].split(","), *nearest[-1].split(","))


class Store:
    """A directory that may hang. A hung check cannot be cancelled, so only one runs at a time."""

    def __init__(self, path: str, unit: str, answer_s: float) -> None:
        self._path, self._unit, self._answer_s = path, unit, answer_s
        self._thread = ThreadPoolExecutor(1)
        self._check: Future[str] | None = None

    def trouble(self) -> str:
        """The result of ``trouble``, or a message if it times out."""
        if self._check is None or self._check.done():
            self._check = self._thread.submit(trouble, self._path, self._unit)
        answered = wait([self._check], self._answer_s).done
        return self._check.result() if answered else f"{self._path} does not answer"


class Account:
    """The user that runs the checks. ``token`` is None before the first login, and is replaced atomically."""

    def __init__(self, settings: Settings, status: UnitStatus) -> None:
        self._settings = settings
        self._status = status
        self._renew = threading.Event()
        self.token: Token | None = None

    def refused(self, token: Token) -> None:
        """Renew a token that a service rejected, as after a change of the password or of Keystone's keys."""
        if token is self.token:
            self._renew.set()

    def log_in(self) -> bool:
        """Get a new token and return whether that worked. The old token is kept on failure."""
        settings = self._settings
        try:
            self.token = keystone.log_in({"url": settings.identity, "user": settings.user,
                                          "password": settings.password, "project": settings.project})
        except rest.ApiError as error:
            if error.status == UNAVAILABLE:
                self._status.stopped(SUBJECT)
            else:
                self._status.failed(SUBJECT, f"{settings.user} cannot log in: {error}")
            return False
        self._status.answered(SUBJECT)
        return True

    def run(self) -> None:
        """Renew the token until the process ends."""
        while True:
            self._renew.clear()
            renewed = self.log_in()
            time.sleep(LOGIN_PAUSE_S)
            if renewed:
                self._renew.wait(TOKEN_LIVES_S)


class ServiceCheck:
    """The check of one service, which is up until it has failed ``fall`` times in a row."""

    def __init__(self, name: str, url: str, settings: Settings, account: Account) -> None:
        self._name = name
        store = settings.stores.get(name)
        self._store = Store(*store, settings.store_answer_s) if store else None
        self._mark = settings.marks.get(name, "")
        self._url = url
        self._settings = settings
        self._account = account
        self._failures = 0
        self._told = ""
        self._cold_workers = 0
        self._prompt_checks = 0

    @property
    def warms_up(self) -> bool:
        """Whether the service has not yet responded promptly since a recent boot."""
        return self._prompt_checks < PROMPT_CHECKS and booted_within(WARM_UP_S)

    @property
    def served(self) -> bool:
        """Whether the service should get requests."""
        return self._failures < self._settings.fall

    def weight(self) -> str:
        """The agent-check response."""
        self._notice_drain()
        is_held_back = self._cold_workers or self.warms_up or os.path.exists(DRAINED)
        return "100%" if self.served and not is_held_back else "0%"

    def _notice_drain(self) -> bool:
        is_draining = os.path.exists(self._mark)
        if is_draining:
            self._cold_workers = self._settings.workers.get(self._name, 1)
        return is_draining

    @property
    def pause_s(self) -> float:
        """The time until the next check."""
        if self._cold_workers and not self._failures and not self._notice_drain():
            return WARM_NEXT_S
        is_changing = self._failures or self._cold_workers or self.warms_up
        return self._settings.fastinterval_s if is_changing else self._settings.interval_s

    def run_once(self) -> None:
        """Check once, and log a change of the state or of the reason for a failure."""
        token = self._account.token
        if token is None:
            return
        url = self._url.format(user=token.user, project=token.project)
        headers = {**self._settings.headers.get(self._name, {}), "X-Auth-Token": token.text}
        began_s = time.monotonic()
        try:
            status, _, _, content = rest.request("GET", url, headers, timeout_s=ANSWER_S)
            problem = f"{url}: {status}" if status >= FAILED else missing_stylesheet(url, content)
        except TimeoutError:
            pass
        except rest.NO_RESPONSE as error:
            self._note(f"{url}: {error!r}")
        else:
            if self._cold_workers and not self._notice_drain():
                self._cold_workers -= 1
            if status == UNAUTHORIZED:
                self._account.refused(token)
            self._note(problem or (self._store.trouble() if self._store else ""))
        if self.warms_up:
            is_prompt = not self._failures and time.monotonic() - began_s <= PROMPT_S
            self._prompt_checks = self._prompt_checks + 1 if is_prompt else 0
            if not self.warms_up:
                log.info(f"{self._name} has warmed up")

    def _note(self, problem: str) -> None:
        before = self.served
        self._failures = self._failures + 1 if problem else 0
        if self.served is not before or (not self.served and problem != self._told):
            self._told = problem
            if self.served:
                log.info(f"{self._name} serves again")
            else:
                log.warning(f"{self._name} does not serve: {problem}")

    def run(self) -> None:
        """Check until the process ends."""
        while True:
            self.run_once()
            time.sleep(self.pause_s)


class Server(ThreadingTCPServer):
    """One thread per connection."""

    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 128
    timeout = 1.0   # of handle_request


def handler(checks: Mapping[str, ServiceCheck]) -> type[StreamRequestHandler]:
    """A handler that responds with the named service's weight. An unknown name gets no response."""

    class Handler(StreamRequestHandler):
        timeout = 5   # a silent client must not hold its thread

        def handle(self) -> None:
            with suppress(ConnectionError, TimeoutError):   # HAProxy may be reloaded during a check
                check = checks.get(self.rfile.readline(100).decode("ascii", "replace").strip())
                if check is not None:
                    self.wfile.write(f"{check.weight()}\n".encode())

    return Handler


def main() -> None:
    """Run the checks and the server until stopped."""
    settings = Settings.load()
    account = Account(settings, UnitStatus())
    checks = {name: ServiceCheck(name, url, settings, account) for name, url in settings.checks.items()}
    for run in (account.run, *(check.run for check in checks.values())):
        daemon.in_background(run)
    daemon.run(Server((settings.address, settings.port), handler(checks)).handle_request, 0)


if __name__ == "__main__":
    main()
