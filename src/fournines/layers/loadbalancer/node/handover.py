#!/usr/bin/python3
"""On a VIP's holder: move a role away at a moment when no API request is in flight.

    handover.py SETTINGS.json server NODE   take NODE out of the listeners that use one server at a time
    handover.py SETTINGS.json vip           give up the VIPs

Either cuts connections that requests depend on. So clients outside the cluster are held back for about
HOLD_S at most by dropping their packets, which TCP sends again, while the requests in flight finish. Without
nft, it only waits for a quiet moment. If there is none in ATTEMPTS, it moves anyway.

A drain writes this file to /run/fournines and runs it once. Standard library only.
"""

from __future__ import annotations

import csv
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

MASTER = "/run/haproxy-master.sock"
TABLE = "inet fournines_handover"
HOLD_S = 2.5   # TCP repeats a SYN after 1 s and 3 s, and then not before 7 s on older kernels
EXPIRES_S = 10   # the kernel ends the hold if this script is killed
CLOSE_WITHIN_S = 1.0   # a client that has kept its connection this long without a request is idle
RELOAD_S, FINISH_S = 5.0, 1.0   # a slow reload prolongs the hold, so that requests still get time to finish
ARRIVE_S, POLL_S, REST_S, CHOOSE_S = 0.1, 0.02, 3.0, 5.0
ATTEMPTS = 3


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


def hold_rules(settings: Settings, flags: str) -> str:
    """The nftables table that drops the packets with one of these TCP flags."""
    ports = ", ".join(f"{port} timeout {EXPIRES_S}s" for port in sorted(set(settings.apis.values())))
    return f"""table {TABLE}
delete table {TABLE}
table {TABLE} {{
  set held {{ type inet_service; flags timeout; elements = {{ {ports} }}; }}
  chain input {{
    type filter hook input priority -10;
    ip saddr {{ {", ".join(settings.inside)} }} accept
    ip daddr {{ {", ".join(settings.vips)} }} tcp dport @held tcp flags & ({flags}) != 0 drop
  }}
}}
"""


@contextmanager
def holding(settings: Settings, flags: str) -> Iterator[None]:
    """Hold clients back during the block, if this node can."""
    nft = shutil.which("nft", path="/usr/sbin:/sbin")
    if not (nft and settings.apis) or subprocess.run([nft, "-f", "-"], input=hold_rules(settings, flags),
                                                     text=True, check=False).returncode:
        yield
        return
    try:
        yield
    finally:
        subprocess.run([nft, "delete", "table", *TABLE.split()], check=False)


def wait(condition: Callable[[], bool], until_s: float) -> bool:
    """Whether the condition became true before that monotonic time."""
    while not condition():
        if time.monotonic() > until_s:
            return False
        time.sleep(POLL_S)
    return True


def when_quiet(settings: Settings, flags: str, prepare: Callable[[], None], move: Callable[[], None]) -> None:
    """Hold clients back, call ``prepare``, and ``move`` once it is quiet."""
    for left in reversed(range(ATTEMPTS)):
        with holding(settings, flags):
            began_s = time.monotonic()
            prepare()
            quiet = wait(lambda: is_quiet(settings), max(began_s + HOLD_S, time.monotonic() + FINISH_S))
            if quiet or not left:
                move()
                print(f"moved after {time.monotonic() - began_s:.2f} s"
                      + ("" if quiet else ", with requests still in flight"), flush=True)
                return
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
        when_quiet(settings, "syn | psh", lambda: time.sleep(ARRIVE_S), move)
        for name in listeners:
            if not wait(partial(has_moved, name), time.monotonic() + CHOOSE_S):
                sys.exit(f"no other server of {name} took a connection")
    finally:
        for name in listeners:
            ask(f"@1 set server {name}/{node} state ready")


def leave_vips(settings: Settings) -> None:
    """The next holder would reset every connection that is still open, so they are closed first. A reload
    makes HAProxy close each after its next response, and ending the old worker closes the idle ones."""
    def reload() -> None:
        before = workers()[0]
        ask("reload")
        wait(lambda: workers()[0] not in ([], before), time.monotonic() + RELOAD_S)
        wait(lambda: not outside_connections(settings, Path("/proc/net/tcp").read_text(encoding="ascii")),
             time.monotonic() + CLOSE_WITHIN_S)

    def move() -> None:
        for pid in workers()[1]:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        wait(lambda: not workers()[1], time.monotonic() + FINISH_S)
        # It announces that it leaves, so a backup takes over at once. It comes back as a backup itself.
        subprocess.run(["systemctl", "restart", "keepalived.service"], check=True)

    when_quiet(settings, "syn", reload, move)


def main(arguments: list[str]) -> int:
    """Run one command."""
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
