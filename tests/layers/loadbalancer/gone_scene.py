"""Three Keystones that stall behind HAProxy in a network namespace of its own, and clients that do not wait
for the end of it: run by test_much_to_do.py. Argument: the configuration; beside it a file says how many
requests each member is given at once. Prints which paths the members worked on, and how often."""

from __future__ import annotations

import http.client
import json
import subprocess
import sys
import threading
import time
from collections import Counter
from pathlib import Path
from typing import ClassVar

from stage import Player, haproxy, listen

MEMBERS = ("127.42.0.11", "127.42.0.12", "127.42.0.13")
LEAVING = 20


class Keystone(Player):
    """Well by its health page; all else waits for the end of the stall."""

    asked: ClassVar[list[str]] = []
    arrived, going_on = threading.Semaphore(0), threading.Event()

    def do_GET(self) -> None:
        if self.path != "/healthcheck":
            Keystone.asked.append(self.path)
            Keystone.arrived.release()
            Keystone.going_on.wait(60)
        self.say(200)


def ask(path: str) -> http.client.HTTPConnection:
    asked = http.client.HTTPConnection("127.42.0.101", 5000, timeout=60)
    asked.request("GET", path)
    return asked


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    places = len(MEMBERS) * int(Path(sys.argv[1]).with_name("at_once").read_text())
    for member in MEMBERS:
        listen(member, 5000, Keystone)
    with haproxy(3.5):
        staying = []
        for _ in range(places):
            staying.append(ask("/first"))
            assert Keystone.arrived.acquire(timeout=30), Keystone.asked
        leaving = [ask("/leaves") for _ in range(LEAVING)]
        time.sleep(1)   # they have taken their places in the queue
        for each in leaving:
            each.close()
        staying.append(ask("/last"))
        time.sleep(1)   # HAProxy has heard them go
        Keystone.going_on.set()
        statuses = [each.getresponse().status for each in staying]
    print(json.dumps({"statuses": statuses, "asked": Counter(Keystone.asked)}))


main()
