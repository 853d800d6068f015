"""Runs HAProxy and three memcached without a cache flusher in a network namespace, for test_stale_cache.py.
Arguments: the configuration, and the folder with HAProxy's socket and any certificates. Prints whether each
entry was still there."""

from __future__ import annotations

import json
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from stage import MEMBERS, VIP, haproxy

PORT, TIMEOUT_S = 11211, 30.0
FOLDER = Path(sys.argv[2])
HAS_TLS = (FOLDER / "node.pem").exists()
ENTRANCE, CHECKS, CHECKED_PORT = ("127.0.0.2", "cache_checks", 11212) if HAS_TLS else (VIP, "cache", PORT)
NAMES = {address: f"ctl{number}" for number, address in enumerate(MEMBERS, 1)}


def ask(command: str, host: str = ENTRANCE) -> str:
    with socket.create_connection((host, PORT), 2) as connection, connection.makefile("rw") as stream:
        stream.write(f"{command}\r\nquit\r\n")
        stream.flush()
        return stream.read()


def tell_haproxy(command: str) -> str:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(FOLDER / "admin"))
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
    return next(row[17] for row in rows if row[:2] == [CHECKS, NAMES[member]]).startswith("UP")


def active() -> str:
    settings = ask("stats settings")
    return next((member for member in MEMBERS if member in settings), "")


def grant() -> None:
    assert ask("set role 0 0 5\r\nadmin") == "STORED\n"


def lose(member: str, meanwhile: Callable[[], object]) -> bool:
    """Have HAProxy find it down. Returns whether it has its entry as soon as it is up again."""
    tell_haproxy(f"set server {CHECKS}/{NAMES[member]} check-port 9")
    until(lambda: not is_up(member))
    meanwhile()
    tell_haproxy(f"set server {CHECKS}/{NAMES[member]} check-port {CHECKED_PORT}")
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


def listening(member: str) -> tuple[str, ...]:
    if not HAS_TLS:
        return ("-l", f"{member}:{PORT}")
    return ("-l", f"notls:{member}:{PORT},{member}:{CHECKED_PORT}", "--enable-ssl", "-o",
            f"ssl_chain_cert={FOLDER}/node.pem,ssl_key={FOLDER}/node.pem,ssl_session_cache")


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with ExitStack() as stack:
        instances = {}
        for member in MEMBERS:
            instances[member] = subprocess.Popen(["memcached", "-u", "root", *listening(member)])
            stack.callback(instances[member].kill)
            until(lambda member=member: ask("version", member))
        with haproxy(0):
            print(json.dumps(play(instances)))


main()
