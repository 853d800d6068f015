"""Runs HAProxy and three memcached without a cache flusher in a network namespace, for test_stale_cache.py.
Arguments: the configuration, and HAProxy's statistics socket. Prints whether each entry was still there."""

from __future__ import annotations

import json
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress

from stage import MEMBERS, VIP, haproxy

PORT, TIMEOUT_S = 11211, 30.0
NAMES = {address: f"ctl{number}" for number, address in enumerate(MEMBERS, 1)}


def ask(command: str, host: str = VIP) -> str:
    with socket.create_connection((host, PORT), 2) as connection, connection.makefile("rw") as stream:
        stream.write(f"{command}\r\nquit\r\n")
        stream.flush()
        return stream.read()


def tell_haproxy(command: str) -> str:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(sys.argv[2])
        connection.sendall(f"{command}\n".encode())
        with connection.makefile() as stream:
            return stream.read()


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        with suppress(OSError):
            if condition():
                return
        time.sleep(0.02)
    raise TimeoutError


def is_up(member: str) -> bool:
    rows = (line.split(",") for line in tell_haproxy("show stat").splitlines())
    return next(row[17] for row in rows if row[:2] == ["cache", NAMES[member]]).startswith("UP")


def active() -> str:
    settings = ask("stats settings")
    return next((member for member in MEMBERS if f"inter {member}" in settings), "")


def grant() -> None:
    assert ask("set role 0 0 5\r\nadmin") == "STORED\n"


def lose(member: str, meanwhile: Callable[[], object]) -> bool:
    """Have HAProxy find it down. Returns whether it has its entry as soon as it is up again."""
    tell_haproxy(f"set server cache/{NAMES[member]} check-port 9")
    until(lambda: not is_up(member))
    meanwhile()
    tell_haproxy(f"set server cache/{NAMES[member]} check-port {PORT}")
    until(lambda: is_up(member))
    return "admin" in ask("get role", member)


def play(instances: dict[str, subprocess.Popen[bytes]]) -> dict[str, bool]:
    kept = {}
    until(active)
    first = active()
    grant()
    standby = next(member for member in MEMBERS if member != first)
    lose(standby, lambda: None)
    kept["a standby returns"] = "admin" in ask("get role")
    kept["unreachable for a HAProxy without clients"] = lose(first, lambda: None)

    instances[first].send_signal(signal.SIGSTOP)
    until(lambda: active() not in (first, ""))
    ask("delete role")
    instances[first].send_signal(signal.SIGCONT)
    until(lambda: is_up(first))
    for member in set(MEMBERS) - {first}:
        instances[member].kill()
    until(lambda: active() == first)
    kept["hung, and active again at once"] = "admin" in ask("get role")

    until(lambda: not any(map(is_up, set(MEMBERS) - {first})))
    grant()
    kept["down while no other was up"] = lose(first, lambda: None)
    return kept


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with ExitStack() as stack:
        instances = {}
        for member in MEMBERS:
            instances[member] = subprocess.Popen(["memcached", "-u", "nobody", "-l", member, "-p", str(PORT)])
            stack.callback(instances[member].kill)
            until(lambda member=member: ask("version", member))
        with haproxy(0):
            print(json.dumps(play(instances)))


main()
