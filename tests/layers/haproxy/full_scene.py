"""Opens more idle connections to two APIs than HAProxy accepts, in a network namespace, for test_alive.py.
Argument: the configuration. Prints the status of /alive before and after."""

from __future__ import annotations

import http.client
import json
import socket
import subprocess
import time
from contextlib import ExitStack

from stage import Player, haproxy, listen

VIP, KEYSTONE, GLANCE, CLIENTS = "127.42.0.101", 5000, 9292, 150


class Healthy(Player):
    """A healthy server."""

    def do_GET(self) -> None:
        self.say(200)


def alive() -> int | None:
    """The status, or None without a response."""
    asked = http.client.HTTPConnection("127.0.0.1", 8404, timeout=1)
    try:
        asked.request("GET", "/alive")
        return asked.getresponse().status
    except TimeoutError:
        return None
    finally:
        asked.close()


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    listen("127.42.0.12", KEYSTONE, Healthy)
    with haproxy(3.0), ExitStack() as clients:
        before = alive()
        for port in (KEYSTONE, GLANCE) * CLIENTS:
            client = clients.enter_context(socket.socket())
            client.setblocking(False)
            client.connect_ex((VIP, port))
        time.sleep(0.5)
        print(json.dumps({"before": before, "full": alive()}))


main()
