"""Runs handover.py against a real HAProxy in a network namespace, for test_handover.py, while clients keep
the API busy with requests that need their database connection. Arguments: the configuration, and those of
handover.py. Prints the status and database of every request, and the nftables rules left."""

from __future__ import annotations

import http.client
import json
import os
import socket
import socketserver
import subprocess
import sys
import threading
import time
from contextlib import redirect_stdout, suppress
from pathlib import Path

from stage import Player, listen

from fournines.on_node.haproxy import handover

MEMBERS, VIP, OUTSIDE = ("127.42.0.11", "127.42.0.12", "127.42.0.13"), "127.42.0.101", "127.42.0.200"
CLIENTS, TRANSACTION_S = 4, 0.2


class Database(socketserver.BaseRequestHandler):
    """Answers everything with its address."""

    def handle(self) -> None:
        with suppress(OSError):
            while self.request.recv(100):
                self.request.sendall(self.server.server_address[0].encode())


class Api(Player):
    """Every page is healthy, except that ``/work`` runs a transaction."""

    def do_GET(self) -> None:
        database = b"-"
        try:
            if self.path == "/work":
                with socket.create_connection((VIP, 3306), 10) as link:
                    for pause_s in (TRANSACTION_S, 0):
                        link.sendall(b"?")
                        database = link.recv(100)
                        time.sleep(pause_s)
        except OSError:
            database = b""
        self.say(200 if database else 500, database)


def client(results: list[tuple[int, str]], stop: threading.Event) -> None:
    link = http.client.HTTPConnection(VIP, 5000, timeout=30, source_address=(OUTSIDE, 0))
    while not stop.is_set():
        link.request("GET", "/work")
        answer = link.getresponse()
        results.append((answer.status, answer.read().decode()))


def wait_for_more(results: list[tuple[int, str]], number: int) -> None:
    desired = len(results) + number
    assert handover.wait_until(lambda: len(results) >= desired, 30, 0.01), results


def systemctl() -> Path:
    """There is no systemd here. The returned file gets the open connections at Keepalived's restart."""
    program, noted = (Path(sys.argv[1]).with_name(name) for name in ("systemctl", "at-restart"))
    noted.touch()
    program.write_text(f'#!/bin/sh\n{{ echo "$2"; ss -Htn state established src {VIP}; }} > {noted}\n')
    program.chmod(0o755)
    os.environ["PATH"] = f"{program.parent}:{os.environ['PATH']}"
    return noted


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for member in MEMBERS:
        listen(member, 9200, Api)
        listen(member, 5000, Api)
        database = socketserver.ThreadingTCPServer((member, 3306), Database)
        database.daemon_threads = True
        threading.Thread(target=database.serve_forever, daemon=True).start()
    handover.MASTER = str(Path(sys.argv[1]).with_name("master.sock"))
    haproxy = subprocess.Popen(["haproxy", "-W", "-S", handover.MASTER, "-f", sys.argv[1]],
                               stderr=subprocess.DEVNULL)
    at_restart = systemctl()
    results: list[tuple[int, str]] = []
    stop = threading.Event()
    clients = [threading.Thread(target=client, args=(results, stop), daemon=True) for _ in range(CLIENTS)]
    try:
        assert handover.wait_until(lambda: "Uptime" in handover.ask("@1 show info"), 30, 0.01)
        for each in clients:
            each.start()
            time.sleep(TRANSACTION_S / CLIENTS)
        wait_for_more(results, 2 * CLIENTS)
        handover.IDLE_S = 0
        with socket.create_connection((VIP, 3306), 10) as pooled, redirect_stdout(sys.stderr):
            pooled.sendall(b"?")
            pooled.recv(100)
            handover.main(sys.argv[2:])
            assert pooled.recv(100) == b"", "it is closed in order, not reset"
        wait_for_more(results, 10 * CLIENTS)
        old = [row["status"] for row in handover.statistics(handover.workers()[0][0], 4)
               if (row["pxname"], row["svname"]) == ("database", "ctl3")]
        alive = all(each.is_alive() for each in clients)
        stop.set()
        for each in clients:
            each.join(10)
    finally:
        haproxy.terminate()
        haproxy.wait(10)
    rules = subprocess.run(["nft", "list", "ruleset"], capture_output=True, text=True, check=True).stdout
    print(json.dumps({"results": results, "old": old, "alive": alive, "rules": rules,
                      "at restart": at_restart.read_text()}))


main()
