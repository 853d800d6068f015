"""Runs three simulated Keystones with their synthetic checks behind HAProxy in a network namespace, for
test_failing.py. A client keeps deleting users. Argument: the configuration, with the checks' settings in
folders beside it. Prints the client's results for each phase, as [seconds, status, member]."""

from __future__ import annotations

import http.client
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from stage import Player, haproxy, listen

MEMBERS = ("127.42.0.11", "127.42.0.12", "127.42.0.13")
TOKEN = b'{"token": {"user": {"id": "u1"}, "project": {"id": "p1"}}}'
USERS, BUG, NOTHING, SLOW = "/v3/users", "/v3/bug", "/v3/nothing", "/v3/slow"
CROWD = 60   # more than the servers take at once

Told = list[tuple[float, int, str]]


class Keystone(Player):
    """Always serves its health check and logins. Returns 500 for the rest while it is ``ill``."""

    ill: tuple[str, ...] = ()
    checked: frozenset[str] = frozenset()   # the servers that got a request

    def do_GET(self) -> None:
        me = str(self.server.server_address[0])
        if self.path.startswith(f"{USERS}/u1"):
            Keystone.checked |= {me}
        fails = self.path == BUG or (me in Keystone.ill and self.path != "/healthcheck")
        self.say(500 if fails else 404 if self.path == NOTHING else 200, me.encode())

    def do_DELETE(self) -> None:
        time.sleep(0.3 if self.path == SLOW else 0)
        self.do_GET()

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.say(201, TOKEN, {"X-Subject-Token": "t1"})


def ask(path: str) -> tuple[int, str]:
    """The status, and the server that responded. HAProxy would retry a failed GET on another server."""
    source = (MEMBERS[0], 0) if path == SLOW else None   # only the nodes may have so many requests waiting
    asked = http.client.HTTPConnection("127.42.0.101", 5000, timeout=10, source_address=source)
    try:
        asked.request("DELETE", path)
        answer = asked.getresponse()
        return answer.status, answer.read().decode()
    finally:
        asked.close()


def asking(lasts_s: float) -> Told:
    told, begun = [], time.monotonic()
    while (at := time.monotonic() - begun) < lasts_s:
        told.append((round(at, 2), *ask(USERS)))
        time.sleep(0.02)
    return told


def attack(over: threading.Event) -> None:
    while not over.is_set():
        for path in (BUG, BUG, BUG, NOTHING):
            ask(path)


@contextmanager
def agent_check(folder: Path) -> Iterator[subprocess.Popen[bytes]]:
    """One node's synthetic checks, as systemd starts them."""
    program = subprocess.Popen([sys.executable, "-m", "fournines.on_node.openstack.errands"],
                               stdout=subprocess.DEVNULL,
                               env={**os.environ, "CREDENTIALS_DIRECTORY": str(folder)})
    try:
        yield program
    finally:
        program.kill()
        program.wait(10)


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for address in MEMBERS:
        listen(address, 5000, Keystone)
    told: dict[str, Told] = {}
    with haproxy(2.0), ExitStack() as running:
        programs = [running.enter_context(agent_check(folder))
                    for folder in sorted(Path(sys.argv[1]).parent.glob("ctl*"))]
        while Keystone.checked != {*MEMBERS}:
            time.sleep(0.1)
        Keystone.ill = MEMBERS[:1]
        told["one fails"] = asking(7.0)
        Keystone.ill = ()
        told["it is well again"] = asking(4.0)
        Keystone.ill = MEMBERS
        told["all fail"] = asking(4.0)
        with ThreadPoolExecutor(CROWD) as clients:
            told["requests queue meanwhile"] = [(0.0, *each) for each in clients.map(ask, [SLOW] * CROWD)]
        Keystone.ill = ()
        told["all are well again"] = asking(4.0)
        over = threading.Event()
        attacker = threading.Thread(target=attack, args=(over,))
        attacker.start()
        told["somebody provokes errors"] = asking(4.0)
        over.set()
        attacker.join()
        programs[0].send_signal(signal.SIGSTOP)
        programs[1].kill()
        told["nobody runs errands"] = asking(4.0)
    print(json.dumps(told))


main()
