"""Runs two HAProxies that choose different databases in a network namespace, for test_one_member.py. The
second cannot reach the first one's database and shares its own choice, as after a partition. Arguments: both
configurations. Prints which database each connection got, and whether the old and the new connection were
closed."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
import threading
import time

from stage import Player, haproxy, listen

MEMBERS = ("127.42.0.11", "127.42.0.12", "127.42.0.13")
HERE, THERE = "127.42.0.101", "127.42.0.102"
TOLD_S, ENDED_S, STAYS_S = 10.0, 10.0, 4.0


class Health(Player):
    """Every database is healthy."""

    def do_GET(self) -> None:
        self.say(200)


def serve(address: str) -> None:
    """A database that tells each client its address, and keeps the connection."""
    clients = []
    with socket.create_server((address, 3306)) as listener:
        while True:
            client, _ = listener.accept()
            client.sendall(address.encode())
            clients.append(client)


def connect(address: str) -> tuple[socket.socket, str]:
    client = socket.create_connection((address, 3306), timeout=ENDED_S)
    return client, client.recv(100).decode()


def is_ended(client: socket.socket, within_s: float) -> bool:
    client.settimeout(within_s)
    try:
        return not client.recv(1)
    except TimeoutError:
        return False


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for member in MEMBERS:
        listen(member, 9200, Health)
        threading.Thread(target=serve, args=(member,), daemon=True).start()
    with haproxy(2.0):
        before, first = connect(HERE)
        with haproxy(2.0, sys.argv[2]):
            _, other = connect(THERE)
            end = time.monotonic() + TOLD_S
            after, second = connect(HERE)
            while second == first and time.monotonic() < end:
                after.close()
                time.sleep(0.1)   # the databases keep each connection, and HAProxy has a limit
                # The peers connect after a random delay, and the older one's table overrides a choice made
                # before that. The next client makes the second one choose again.
                connect(THERE)[0].close()
                after, second = connect(HERE)
            print(json.dumps({"first": first, "other": other, "second": second,
                              "before_ended": is_ended(before, ENDED_S),
                              "after_ended": is_ended(after, STAYS_S)}))


main()
