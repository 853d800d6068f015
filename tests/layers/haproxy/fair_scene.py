"""Clients compete for simulated Keystones behind HAProxy in a network namespace, for test_fair_shares.py.
Argument: the configuration, with a metadata listener on port 8775. Prints what each phase saw."""

from __future__ import annotations

import json
import subprocess
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from stage import MEMBERS, VIP, Player, haproxy, listen, request

BUSY, OTHER, TOKENS, METADATA = "127.9.0.1", "127.9.0.2", "/v3/auth/tokens", (VIP, 8775)
arrived: list[str] = []
pool = ThreadPoolExecutor(100)


class Api(Player):
    """The query says whether a request waits for a permit, and whether it fails."""

    permits = threading.Semaphore(0)

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path != "/healthcheck":
            arrived.append(self.path)
        if "wait" in self.path:
            Api.permits.acquire(timeout=30)
        self.say(500 if "fail" in self.path else 200)

    do_POST = do_GET


def start(count, *arguments, **options):
    responses = []
    for _ in range(count):
        responses.append(pool.submit(request, *arguments, **options))
        time.sleep(0.01)
    time.sleep(0.5)
    return responses


def finish(responses):
    """Let all requests end, and reset the servers."""
    Api.permits.release(1000)
    statuses = Counter(response.result().status for response in responses)
    result = {"statuses": statuses, "sent": sum("wait" in path for path in arrived)}
    Api.permits = threading.Semaphore(0)
    arrived.clear()
    return result


def flood(busy, other):
    responses = start(30, "POST", "/?wait&fail", **busy)
    refusal = request("GET", "/", **busy)
    return {"slots": len(arrived), "refusal": [refusal.status, refusal.getheader("Retry-After")],
            "other": request("GET", "/", **other).status, **finish(responses),
            "afterwards": request("GET", "/healthcheck", **busy).status}


def order():
    """With all slots taken, one is freed."""
    responses = start(18, "GET", "/?wait")
    responses += start(8, "GET", "/busy", source=BUSY)
    responses += start(1, "GET", "/other", source=OTHER)
    responses += start(1, "GET", "/service")
    responses += start(1, "GET", TOKENS)
    Api.permits.release()
    for response in responses[18:]:
        response.result()
    paths = arrived[18:]
    finish(responses)
    return paths


def login(user):
    return json.dumps({"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}})


def silent_directory():
    responses = []
    for user in ({"domain": {"name": "Corp"}}, {"domain": {"id": "1" * 32}}, {"id": "a" * 64}):
        responses += start(8, "POST", f"{TOKENS}?wait&fail", login(user))
    local_users = ({"domain": {"name": "Default"}}, {"domain": {"id": "default"}}, {"id": "a" * 32})
    return {"slots": len(arrived),
            "local": [request("POST", TOKENS, login(user)).status for user in local_users],
            **finish(responses)}


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for member in MEMBERS:
        listen(member, 5000, Api)
        listen(member, METADATA[1], Api)
    with haproxy(2.0):
        print(json.dumps({
            "address": flood({"source": BUSY}, {"source": OTHER}),
            "instance": flood(*({"to": METADATA, "headers": {"X-Instance-ID": name}} for name in "ab")),
            "management": finish(start(40, "GET", "/?wait")),
            "order": order(), "directory": silent_directory()}))


main()
