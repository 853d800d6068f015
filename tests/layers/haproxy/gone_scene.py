"""Runs three stalled Keystones behind HAProxy in a network namespace, with clients that disconnect early, for
test_much_to_do.py. Argument: the configuration. A file beside it has each server's maxconn. Prints how often
the servers handled each path."""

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

from stage import MEMBERS, VIP, Player, haproxy, listen

LEAVING = 20


class Keystone(Player):
    """Passes its health check. All other requests wait until the stall ends."""

    asked: ClassVar[list[str]] = []
    arrived, going_on = threading.Semaphore(0), threading.Event()

    def do_GET(self) -> None:
        if self.path != "/healthcheck":
            Keystone.asked.append(self.path)
            Keystone.arrived.release()
            Keystone.going_on.wait(60)
        self.say(200)


def ask(path: str) -> http.client.HTTPConnection:
    """From the management network, because a tenant cannot take all slots."""
    asked = http.client.HTTPConnection(VIP, 5000, timeout=60, source_address=(VIP, 0))
    asked.request("GET", path)
    return asked


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    paths = len(MEMBERS) * int(Path(sys.argv[1]).with_name("at_once").read_text())
    for member in MEMBERS:
        listen(member, 5000, Keystone)
    with haproxy(3.5):
        staying = []
        for _ in range(paths):
            staying.append(ask("/first"))
            assert Keystone.arrived.acquire(timeout=30), Keystone.asked
        leaving = [ask("/leaves") for _ in range(LEAVING)]
        time.sleep(1)   # they have taken their places in the queue
        for each in leaving:
            each.close()
        staying.append(ask("/last"))
        time.sleep(1)   # HAProxy has seen them disconnect
        Keystone.going_on.set()
        statuses = [each.getresponse().status for each in staying]
    print(json.dumps({"statuses": statuses, "asked": Counter(Keystone.asked)}))


main()
