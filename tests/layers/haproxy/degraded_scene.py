"""Runs three HAProxies with simulated back ends in a network namespace, for test_slow_servers.py. Arguments:
their configurations. Prints the writer, and which nodes may hold the VIP, after each phase."""

from __future__ import annotations

import json
import socketserver
import subprocess
import sys
import threading
import time

from stage import MEMBERS, VIP, connect_database, haproxy, request, serve_database

RESPONSES = {9200: b"HTTP/1.0 200 OK\r\n\r\n", 11211: b"VERSION 1\r\n", 5672: b"\x01\x00"}
LOSS = f"""table inet loss {{ chain input {{ type filter hook input priority 0;
ip saddr {MEMBERS[2]} tcp sport != 3306 numgen random mod 100 < 20 drop
ip daddr {MEMBERS[2]} tcp dport != 3306 numgen random mod 100 < 20 drop
}}; }}"""
slow: set[str] = set()


class Backend(socketserver.BaseRequestHandler):
    """A slow one still passes its checks."""

    def handle(self) -> None:
        address, port = self.server.server_address
        self.request.recv(1000)
        if address in slow:
            time.sleep(0.25 + time.monotonic() * 7 % 0.1)   # no two checks take the same time
        self.request.sendall(RESPONSES[port])


def holders() -> list[int]:
    return [number for number in (1, 2, 3)
            if request("GET", "/alive", to=(f"127.0.0.{number}", 8404)).status == 200]


def after_change(within_s: float) -> list[object]:
    before, end_s = holders(), time.monotonic() + within_s
    while (now := holders()) == before and time.monotonic() < end_s:
        time.sleep(0.3)
    return [MEMBERS.index(connect_database(VIP)[1]) + 1, now]


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for member in MEMBERS:
        serve_database(member)
        for port in RESPONSES:
            server = socketserver.ThreadingTCPServer((member, port), Backend)
            server.daemon_threads = True
            threading.Thread(target=server.serve_forever, daemon=True).start()
    seen = {}
    with haproxy(0), haproxy(0, sys.argv[2]), haproxy(3.0, sys.argv[3]):
        slow.update(MEMBERS)
        seen["all are slow"] = after_change(5)
        slow.clear()
        subprocess.run(["nft", "-f", "-"], input=LOSS, text=True, check=True)
        seen["the writer loses packets"] = after_change(40)
        subprocess.run(["nft", "delete", "table", "inet", "loss"], check=True)
        seen["it has recovered"] = after_change(20)
        slow.add(MEMBERS[1])
        seen["the next writer is slow"] = after_change(7)
        slow.symmetric_difference_update(MEMBERS[1:])
        seen["the first is slow"] = after_change(20)
    print(json.dumps(seen))


main()
