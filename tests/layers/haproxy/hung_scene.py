"""Runs two Keystones behind HAProxy in a network namespace, one of which hangs, for test_sent_again.py.
Argument: the configuration. Prints each request's result, what the hung server received, and the results
of requests that meet a 500 first."""

from __future__ import annotations

import http.client
import json
import subprocess
import threading
import time

from stage import Player, haproxy, listen

KINDS = ("GET /v3/auth/tokens", "POST /v3/auth/tokens", "POST /v3/users", "DELETE /v3/auth/tokens")
BODY = b'{"auth": {}}'


class Keystone(Player):
    """Passes health checks at once, and delays other requests so that the next one goes elsewhere."""

    hung = threading.Event()
    given: tuple[str, ...] = ()
    fails_once = threading.Event()

    def answer(self) -> None:
        if Keystone.hung.is_set() and self.server.server_address[0] == "127.42.0.11":
            Keystone.given += (f"{self.command} {self.path}",)
            time.sleep(60)
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path != "/healthcheck":
            if Keystone.fails_once.is_set():
                Keystone.fails_once.clear()
                return self.say(500)
            time.sleep(1.0)
        return self.say(200)

    do_GET = do_POST = do_DELETE = answer


def ask(kind: str, statuses: list[int]) -> None:
    """The body in a packet of its own, as clients do."""
    method, path = kind.split()
    body = BODY if method == "POST" else b""
    asked = http.client.HTTPConnection("127.42.0.101", 5000, timeout=30)
    try:
        asked.putrequest(method, path)
        asked.putheader("Content-Length", str(len(body)))
        asked.endheaders()
        time.sleep(0.02)   # HAProxy would have passed the head on
        asked.send(body)
        statuses.append(asked.getresponse().status)
    finally:
        asked.close()


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for address in ("127.42.0.11", "127.42.0.12"):
        listen(address, 5000, Keystone)
    told: dict[str, list[int]] = {kind: [] for kind in KINDS}
    after_500: list[int] = []
    with haproxy(3.5):
        for kind in KINDS:
            Keystone.fails_once.set()
            ask(kind, after_500)
        Keystone.hung.set()
        asking = [threading.Thread(target=ask, args=(kind, told[kind])) for kind in KINDS for _ in range(2)]
        for each in asking:   # leastconn sends the next one to the other server
            each.start()
            time.sleep(0.05)
        for each in asking:
            each.join()
    print(json.dumps({"told": told, "given": [kind for kind in KINDS if kind in Keystone.given],
                      "after 500": dict(zip(KINDS, after_500, strict=True))}))


main()
