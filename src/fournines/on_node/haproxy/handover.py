#!/usr/bin/python3
"""On a VIP's holder: move a role away at a moment when no API request is in flight.

    handover.py SETTINGS.json server NODE   take NODE out of the listeners that use one server at a time
    handover.py SETTINGS.json vip           give up the VIPs

Either cuts connections that requests depend on. So clients outside the cluster are held back by dropping
their packets, which TCP sends again, while the requests in flight finish. A hold ends before a client's
connect timeout of 2 s could, and is repeated if it was too short. Only the last attempts hold for longer, and
after them the role moves anyway. Without nft, it only waits for a quiet moment.

A step writes this file to /run/fournines and runs it once. Standard library only.
"""

from __future__ import annotations

import csv
import json
import os
import re
import shutil
import socket
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from fournines.on_node.lib import commands
from fournines.on_node.lib.polling import wait_until

MASTER = "/run/haproxy-master.sock"
TABLE = "inet fournines_handover"
CLOSING = "proc.closing_until"   # see haproxy_config.py
# TCP repeats a SYN after 1 s, when the next holder must have the VIP, and a ClientHello within 1.6 s.
HOLD_S = {"syn": 0.3, "psh": 1.0}
LONG_HOLD_S = 2.5
ATTEMPTS, LONG_ATTEMPTS = 12, 2
REST_S = 1.2   # so that what one hold has dropped gets through before the next
EXPIRES_S, CLOSING_S = 10, 120   # the kernel and HAProxy end both if this script is killed
IDLE_S = 11.0   # longer than HAProxy keeps an idle connection
ARRIVE_S, CLOSE_S, POLL_S, LULL_S, CHOOSE_S = 0.05, 0.1, 0.02, 1.5, 5.0


@dataclass(frozen=True)
class Settings:
    """What the layer's ``maintenance.py`` renders."""

    vips: list[str]
    inside: list[str]
    """The cluster's own addresses. They are never held back, because requests in flight need other APIs."""
    apis: dict[str, int]
    """The port of each API's backend."""
    single: dict[str, tuple[str, int]]
    """The address and port of each listener that uses one server at a time."""
    streams: dict[str, int]
    """The port of each listener in TCP mode."""


def ask(command: str) -> str:
    """The master process's answer. Empty while it reloads."""
    with suppress(OSError), socket.socket(socket.AF_UNIX) as link:
        link.settimeout(1.0)
        link.connect(MASTER)
        link.sendall(f"{command}\n".encode())
        link.shutdown(socket.SHUT_WR)
        with link.makefile(encoding="utf-8", errors="replace") as answer:
            return answer.read()
    return ""


def workers() -> tuple[list[int], list[int]]:
    """The PIDs of the current worker, and of those that finish their connections after a reload."""
    current, _, old = ask("show proc").partition("# old workers")
    return ([int(pid) for pid in re.findall(r"^(\d+)\s+worker", current, re.MULTILINE)],
            [int(pid) for pid in re.findall(r"^(\d+)\s+worker", old, re.MULTILINE)])


def statistics(pid: int, kind: int) -> list[dict[str, str]]:
    """A worker's backends (2) or servers (4). Empty if it has exited."""
    _, found, rest = ask(f"@!{pid} show stat -1 {kind} -1").partition("# pxname,")
    return list(csv.DictReader(f"pxname,{rest}".strip().splitlines())) if found else []


def is_quiet(settings: Settings) -> bool:
    """Whether no worker has an API request in flight."""
    current, old = workers()
    return bool(current) and not any(int(row["scur"]) for pid in (*current, *old)
                                     for row in statistics(pid, 2) if row["pxname"] in settings.apis)


def outside_connections(settings: Settings, sockets: str) -> int:
    """The established connections from clients outside the cluster to the APIs, in /proc/net/tcp."""
    def end(text: str) -> tuple[str, int]:
        address, port = text.split(":")
        return socket.inet_ntoa(int(address, 16).to_bytes(4, sys.byteorder)), int(port, 16)

    rows = (line.split() for line in sockets.splitlines()[1:])
    pairs = ((end(row[1]), end(row[2])) for row in rows if row[3] == "01")
    return sum(address in settings.vips and port in settings.apis.values() and peer not in settings.inside
               for (address, port), (peer, _) in pairs)


def hold(settings: Settings, flag: str, ports: Iterable[int], *, everyone: bool = False) -> bool:
    """Drop the packets with this TCP flag, in place of any earlier hold. Returns whether this node can."""
    elements = ", ".join(f"{port} timeout {EXPIRES_S}s" for port in sorted(set(ports)))
    exempt = "" if everyone else f"ip saddr {{ {', '.join(settings.inside)} }} accept"
    return bool(elements) and nft(f"""table {TABLE} {{
  set held {{ type inet_service; flags timeout; elements = {{ {elements} }}; }}
  chain input {{
    type filter hook input priority -10;
    {exempt}
    ip daddr {{ {", ".join(settings.vips)} }} tcp dport @held tcp flags & {flag} != 0 drop
  }}
}}
""")


def nft(table: str = "") -> bool:
    """Replace our table, or remove it."""
    program = shutil.which("nft", path="/usr/sbin:/sbin")
    rules = f"table {TABLE}\ndelete table {TABLE}\n{table}"
    return program is not None and not commands.attempt(program, "-f", "-", stdin=rules).returncode


def when_quiet(settings: Settings, flag: str, quiet: Callable[[], bool], move: Callable[[], None]) -> None:
    """Hold clients back, preferably in a lull, and ``move`` once it is ``quiet``."""
    holds_s = [HOLD_S[flag]] * ATTEMPTS + [LONG_HOLD_S] * LONG_ATTEMPTS
    for attempt, hold_s in enumerate(holds_s, 1):
        wait_until(quiet, LULL_S, POLL_S)
        began_s = time.monotonic()
        try:
            if hold(settings, flag, settings.apis.values()):
                time.sleep(ARRIVE_S)
            is_over = wait_until(quiet, began_s + hold_s - time.monotonic(), POLL_S)
            if is_over or attempt == len(holds_s):
                print(f"attempt {attempt}: moving after {time.monotonic() - began_s:.2f} s"
                      + ("" if is_over else ", with requests still in flight"), flush=True)
                move()
                return
        finally:
            nft()
        time.sleep(REST_S)


def chosen(listener: str) -> str:
    """The server in the listener's stick table, or an empty string."""
    found = re.search(r"\bserver_key=(\S+)", ask(f"@1 show table {listener}"))
    return found[1] if found else ""


def leave_server(settings: Settings, node: str) -> None:
    """The runtime API cannot set a stick table's server name. So the server is put into maintenance until a
    connection has chosen another, which then stays."""
    up = {(row["pxname"], row["svname"]) for pid in workers()[0] for row in statistics(pid, 4)
          if row["status"].startswith("UP")}
    listeners = [name for name in settings.single if chosen(name) == node or (name, chosen(name)) not in up]

    def move() -> None:
        current, old = workers()
        for name in listeners:
            for pid in (*current, *old):
                ask(f"@!{pid} set server {name}/{node} state maint")
                ask(f"@!{pid} shutdown sessions server {name}/{node}")

    def has_moved(name: str) -> bool:
        address, port = settings.single[name]
        # The choice is stored when the server first responds, which memcached does only to a command.
        with suppress(OSError), socket.create_connection((address, port), 1.0) as link:
            link.sendall(b"version\r\n")
            link.recv(1)
        return chosen(name) not in ("", node)

    try:
        when_quiet(settings, "psh", partial(is_quiet, settings), move)
        for name in listeners:
            if not wait_until(partial(has_moved, name), CHOOSE_S, POLL_S):
                sys.exit(f"no other server of {name} took a connection")
    finally:
        for name in listeners:
            ask(f"@1 set server {name}/{node} state ready")


def close_connections(until_s: int) -> None:
    """Until that time, HAProxy closes each HTTP connection after its response."""
    ask(f"experimental-mode on; @1 set var {CLOSING} int({until_s})")   # HAProxy 2.6 needs that mode


def leave_vips(settings: Settings) -> None:
    """The next holder would reset every connection that is still open, and fail the request that finds out.
    So HAProxy first closes each HTTP connection after its response, and in the end all pooled connections to
    the database, the brokers and the cache. Their clients cannot open new ones until the VIP has gone."""
    def is_unused() -> bool:
        sockets = Path("/proc/net/tcp").read_text(encoding="ascii")
        return not outside_connections(settings, sockets) and is_quiet(settings)

    def streams() -> list[tuple[int, str]]:
        current, old = workers()
        return [(pid, f"{row['pxname']}/{row['svname']}") for pid in (*current, *old)
                for row in statistics(pid, 4) if row["pxname"] in settings.streams and int(row["scur"])]

    def move() -> None:
        hold(settings, "syn", (*settings.apis.values(), *settings.streams.values()), everyone=True)
        for pid, server in streams():
            ask(f"@!{pid} shutdown sessions server {server}")
        wait_until(lambda: not streams(), CLOSE_S, POLL_S)
        # It announces that it leaves, so a backup takes over at once. It comes back as a backup itself.
        commands.run("systemctl", "restart", "keepalived.service", timeout_s=None)

    close_connections(int(time.time()) + CLOSING_S)
    try:
        time.sleep(IDLE_S if settings.apis else 0)
        when_quiet(settings, "syn", is_unused, move)
    finally:
        close_connections(0)


def main(arguments: list[str]) -> int:
    """Run one command."""
    with suppress(PermissionError):
        os.nice(-10)   # clients wait for it
    match arguments:
        case [path, "server", node]:
            leave_server(Settings(**json.loads(Path(path).read_bytes())), node)
        case [path, "vip"]:
            leave_vips(Settings(**json.loads(Path(path).read_bytes())))
        case _:
            print(__doc__, file=sys.stderr)
            return 2
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
