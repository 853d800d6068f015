"""Reloads ctl1's HAProxy twice in a network namespace, first while one of its addresses is in use, for
test_loadbalancer_health.py. Argument: the configuration. Prints the stats socket's output each time, and
whether /alive responds."""

from __future__ import annotations

import contextlib
import http.client
import json
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

CONFIGURATION = Path(sys.argv[1])
SOCKET = CONFIGURATION.with_name("admin.sock")
STARTED_S = 30.0
QUESTION = b"show info;show stat -1 4 -1\n"
OWN = f"\nglobal\n    stats socket {SOCKET} level operator\n"


def ask() -> str:
    with socket.socket(socket.AF_UNIX) as asked:
        asked.connect(str(SOCKET))
        asked.sendall(QUESTION)
        return b"".join(iter(lambda: asked.recv(65536), b"")).decode()


def wait_until(words: str, within_s: float = STARTED_S) -> bool:
    """Whether the stats socket reports these words in time."""
    end = time.monotonic() + within_s
    while time.monotonic() < end:
        with contextlib.suppress(OSError):   # between the old and the new worker
            if words in ask():
                return True
        time.sleep(0.1)
    return False


def alive() -> bool:
    asked = http.client.HTTPConnection("127.0.0.1", 8404, timeout=5)
    try:
        asked.request("GET", "/alive")
        asked.getresponse().read()
        return True
    finally:
        asked.close()


def wait_until_listening() -> None:
    """The old worker pauses its listeners while the new one tries to bind."""
    end = time.monotonic() + STARTED_S
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            alive()
            return
        time.sleep(0.1)


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    text = CONFIGURATION.read_text()
    CONFIGURATION.write_text(text + OWN)
    haproxy = subprocess.Popen(["haproxy", "-W", "-f", CONFIGURATION], stderr=subprocess.DEVNULL)
    try:
        wait_until("configuration ")
        told = {"before": ask()}
        CONFIGURATION.write_text(text.replace("'configuration ", "'configuration 1234") + OWN
                                 + "listen taken\n    bind 127.0.0.1:7777\n")
        with socket.create_server(("127.0.0.1", 7777)):
            subprocess.run(["haproxy", "-c", "-q", "-f", CONFIGURATION], check=True)
            haproxy.send_signal(signal.SIGUSR2)
            time.sleep(2.5)
            wait_until_listening()
            told["failed"], served = ask(), alive()
        for _ in range(6):   # on a busy host the failed reload may not be over, and the signal is ignored
            haproxy.send_signal(signal.SIGUSR2)
            if wait_until("configuration 1234", 5.0):
                break
        told["done"] = ask()
    finally:
        haproxy.terminate()
        haproxy.wait(10)
    print(json.dumps({**told, "served": served}))


main()
