#!/usr/bin/python3
"""Whether the APIs of this node serve: a client's errand at each of them, again and again.

A health page says that a process answers, and needs nothing for it. Requests need the database, Keystone and
the service's own keys. So a user that can do little else asks each service for something real, with a token;
whoever connects to ``port`` and writes the name of a service is told the weight that it deserves, which is
how HAProxy asks (agent-check, section 5.2 of its configuration manual): ``100%``, or ``0%`` after failures.

Every answer below 500 is service: who may not have something is refused by an API that works. None in time is
no failure: where all are busy, the one that still answers would get what is too much for three. Without a
token nothing is known. A service that keeps files in a store that all members share has to reach that, too,
and in time: its health page does not wait for it.
One that is about to be stopped gets nothing new either (``leave.py``), nor once it is started again before it
has answered: it accepts requests while it still loads.
Shipped as /usr/lib/fournines/errands.py.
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
from email.message import Message
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from urllib.parse import urlsplit

TOKEN_LIVES_S = 1500.0     # Keystone's live for an hour
LOGIN_PAUSE_S = 10.0       # each login costs Keystone a password hash
ANSWER_S = 10.0
UNAUTHORIZED, FAILED = 401, 500


@dataclass(frozen=True)
class Settings:
    """What the program is told. ``fastinterval_s`` is for who failed the last errand. ``errands`` maps a
    service to what it is asked for, where ``{user}`` and ``{project}`` stand for the ids of the one who asks.
    ``identity`` is Keystone's address for everybody. ``stores``: service to the directory of its files and
    the unit that writes there; it has ``store_answer_s`` to answer. ``marks``: service to the file that is
    there while it leaves."""

    address: str
    port: int
    interval_s: float
    fastinterval_s: float
    fall: int
    store_answer_s: float
    identity: str
    user: str
    password: str = field(repr=False)
    project: str
    errands: Mapping[str, str]
    stores: Mapping[str, tuple[str, str]] = field(default_factory=dict)
    marks: Mapping[str, str] = field(default_factory=dict)
    headers: Mapping[str, Mapping[str, str]] = field(default_factory=dict)

    @classmethod
    def load(cls) -> Settings:
        """From what systemd hands over (LoadCredential)."""
        handed = Path(os.environ["CREDENTIALS_DIRECTORY"], "settings")
        return cls(**json.loads(handed.read_text(encoding="utf-8")))


@dataclass(frozen=True)
class Token:
    """``text`` goes into the header; ``user`` and ``project`` are ids."""

    text: str = field(repr=False)
    user: str
    project: str


def request(method: str, url: str, headers: Mapping[str, str], body: str | None,
            timeout_s: float) -> tuple[int, Message, bytes]:
    """Status, headers and body of the answer. OSError or HTTPException where there is none."""
    parts = urlsplit(url)
    connection = http.client.HTTPConnection(parts.hostname or "", parts.port, timeout=timeout_s)
    try:
        connection.request(method, parts._replace(scheme="", netloc="").geturl(), body, dict(headers))
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read()
    finally:
        connection.close()


def trouble(store: str, unit: str) -> str:
    """Why ``unit`` can keep no file there; empty where it can. A volume that has lost most of its copies
    still tells its size, and nothing else. Where none is mounted, the directory below is closed to writers
    (``images_volume.py``)."""
    try:
        if not os.stat(store).st_mode & stat.S_IWUSR:
            return f"{store} is closed to writers, as it is while its volume is not mounted"
        if not os.statvfs(store).f_bavail:
            return f"{store} is full"
    except OSError as error:
        return str(error)
    return f"{store} is read-only" if is_read_only(store, mounts_of(unit)) else ""


def mounts_of(unit: str) -> str:
    """The mounts as the processes of ``unit`` have them: what one may write to, another may not. Empty while
    there are none."""
    for cgroup in Path("/proc").glob("[0-9]*/cgroup"):
        with suppress(OSError):   # a process that has ended meanwhile
            if f"/{unit}\n" in cgroup.read_text():
                return cgroup.with_name("mountinfo").read_text()
    return ""


def is_read_only(path: str, mounts: str) -> bool:
    """By the lines of /proc/PID/mountinfo: the mount itself, or its file system, which the kernel makes so on
    an error. Of two on one directory, the later hides the other."""
    later_first = [line.split() for line in reversed(mounts.splitlines())]
    above = [mount for mount in later_first if os.path.commonpath((mount[4], path)) == mount[4]]
    nearest = max(above, key=lambda mount: len(mount[4]), default=None)
    return nearest is not None and "ro" in (*nearest[5].split(","), *nearest[-1].split(","))


class Store:
    """A directory that may never answer. Nothing ends a look at it, so there is one at a time."""

    def __init__(self, path: str, unit: str, answer_s: float) -> None:
        self._path, self._unit, self._answer_s = path, unit, answer_s
        self._thread = ThreadPoolExecutor(1)
        self._look: Future[str] | None = None

    def trouble(self) -> str:
        """As the function, or that it does not answer in time."""
        if self._look is None or self._look.done():
            self._look = self._thread.submit(trouble, self._path, self._unit)
        answered = wait([self._look], self._answer_s).done
        return self._look.result() if answered else f"{self._path} does not answer"


class Account:
    """Whose errands they are. ``token`` is None while there is none; it is replaced as a whole."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._renew = threading.Event()
        self.token: Token | None = None

    def refused(self, token: Token) -> None:
        """A service did not take it: the user's password was changed, or Keystone's keys."""
        if token is self.token:
            self._renew.set()

    def log_in(self) -> bool:
        """Whether there is a new token; the one of before stays where Keystone gives none."""
        asked, domain = self._settings, {"id": "default"}
        body = {"auth": {
            "identity": {"methods": ["password"], "password": {
                "user": {"name": asked.user, "domain": domain, "password": asked.password}}},
            "scope": {"project": {"name": asked.project, "domain": domain}}}}
        try:
            status, headers, answer = request(
                "POST", f"{asked.identity}/auth/tokens", {"Content-Type": "application/json"},
                json.dumps(body), ANSWER_S)
            if status != http.client.CREATED:
                return False
            told = json.loads(answer)["token"]
            self.token = Token(headers["X-Subject-Token"], told["user"]["id"], told["project"]["id"])
        except (OSError, http.client.HTTPException, ValueError, KeyError):
            return False
        return True

    def run(self) -> None:
        """For ever."""
        while True:
            self._renew.clear()
            renewed = self.log_in()
            time.sleep(LOGIN_PAUSE_S)
            if renewed:
                self._renew.wait(TOKEN_LIVES_S)


class Errand:
    """One service, which serves until it has failed ``fall`` times in a row."""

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
        self._left = False

    @property
    def served(self) -> bool:
        """Whether requests are worth sending here."""
        return self._failures < self._settings.fall

    def weight(self) -> str:
        """What load balancers are told."""
        self._left = self._left or os.path.exists(self._mark)
        return "100%" if self.served and not self._left else "0%"

    @property
    def pause_s(self) -> float:
        """Until the next errand."""
        return self._settings.fastinterval_s if self._failures or self._left else self._settings.interval_s

    def run_once(self) -> None:
        """Ask once, and tell the journal where that changes what the load balancers are told, or why."""
        token = self._account.token
        if token is None:
            return
        url = self._url.format(user=token.user, project=token.project)
        headers = {**self._settings.headers.get(self._name, {}), "X-Auth-Token": token.text}
        try:
            status, _, _ = request("GET", url, headers, None, ANSWER_S)
        except TimeoutError:
            return
        except (OSError, http.client.HTTPException) as error:
            self._note(f"{url}: {error!r}")
        else:
            self._left = os.path.exists(self._mark)
            if status == UNAUTHORIZED:
                self._account.refused(token)
            if status >= FAILED:
                self._note(f"{url}: {status}")
            else:
                self._note(self._store.trouble() if self._store else "")

    def _note(self, problem: str) -> None:
        before = self.served
        self._failures = self._failures + 1 if problem else 0
        if self.served is not before or (not self.served and problem != self._told):
            self._told = problem
            print(f"{self._name} serves again" if self.served else f"{self._name} does not serve: {problem}",
                  flush=True)

    def run(self) -> None:
        """For ever."""
        while True:
            self.run_once()
            time.sleep(self.pause_s)


class Server(ThreadingTCPServer):
    """A thread for each that asks."""

    daemon_threads = True
    allow_reuse_address = True
    request_queue_size = 128


def handler(errands: Mapping[str, Errand]) -> type[StreamRequestHandler]:
    """Answers with the weight of the service that is named; a stranger's name gets no answer."""

    class Handler(StreamRequestHandler):
        timeout = 5   # one that writes nothing does not keep its thread

        def handle(self) -> None:
            with suppress(ConnectionError, TimeoutError):   # a load balancer may be reloaded while it asks
                errand = errands.get(self.rfile.readline(100).decode("ascii", "replace").strip())
                if errand is not None:
                    self.wfile.write(f"{errand.weight()}\n".encode())

    return Handler


def main() -> None:
    """Ask and answer until stopped."""
    settings = Settings.load()
    account = Account(settings)
    errands = {name: Errand(name, url, settings, account) for name, url in settings.errands.items()}
    for run in (account.run, *(errand.run for errand in errands.values())):
        threading.Thread(target=run, daemon=True).start()
    Server((settings.address, settings.port), handler(errands)).serve_forever()


if __name__ == "__main__":
    main()
