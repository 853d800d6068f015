"""Overloads three simulated Keystones behind HAProxy in a network namespace, for test_much_to_do.py.
Argument: the configuration. A file beside it has the number of processes. Prints the number of requests and
the status of each."""

from __future__ import annotations

import http.client
import json
import subprocess
import sys
import threading
import time
from pathlib import Path

from stage import Player, haproxy, listen

MEMBERS = ("127.42.0.11", "127.42.0.12", "127.42.0.13")
REQUESTS, EACH_S = 120, 1.2


class Keystone(Player):
    """Each process serves one request at a time, health checks included. The others queue in order."""

    free: dict[str, threading.Semaphore]

    def do_GET(self) -> None:
        with Keystone.free[str(self.server.server_address[0])]:
            if self.path != "/healthcheck":
                time.sleep(EACH_S)
        self.say(200)


def ask(statuses: list[int]) -> None:
    asked = http.client.HTTPConnection("127.42.0.101", 5000, timeout=60)
    try:
        asked.request("GET", "/v3/users")
        statuses.append(asked.getresponse().status)
    finally:
        asked.close()


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    processes = int(Path(sys.argv[1]).with_name("processes").read_text())
    Keystone.free = {member: threading.Semaphore(processes) for member in MEMBERS}
    for member in MEMBERS:
        listen(member, 5000, Keystone)
    statuses: list[int] = []
    with haproxy(3.5):
        asking = [threading.Thread(target=ask, args=(statuses,)) for _ in range(REQUESTS)]
        for each in asking:
            each.start()
        for each in asking:
            each.join()
    print(json.dumps({"requests": REQUESTS, "statuses": statuses}))


main()
