"""Runs on a node during a drill, and samples its VIPs, volumes and quorum memberships.

It is sent like the agent and never installed. It needs only the standard library, and
ends with its input. The first input line is JSON: {"addresses": [...], "mounts": {directory: device},
"period_s": 0.1, "majorities": {group: where}}. In the output, "t" is the node's monotonic clock:

    {"t", "held": [...], "quiet": bool}                 every period
    {"t", "of": group, "view": name, "members": [...]}  once or twice a second; no name means no majority
    {"t", "pong": n}                                    for each input line "n"

"quiet" means that no address or volume has changed since the previous sample, however long ago that was.
"""

from __future__ import annotations

import errno
import json
import os
import re
import select
import socket
import subprocess
import sys
import threading
import time

from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused

READY = b"\n\x00fournines-sampler-ready\x00\n"
ROUTES, MOUNTS, DRBD = "/proc/net/fib_trie", "/proc/self/mountinfo", "/proc/drbd"
DATABASE, BROKERS, COROSYNC = "database", "brokers", "corosync"
STATE_PERIOD_S = 0.5
BROKER_ENVIRONMENT = {"HOME": "/var/lib/rabbitmq", "PATH": "/usr/bin:/bin"}
BROKER_PERIOD_S, BROKER_TIMEOUT_S = 1.0, 5   # each query costs about 8 ms of CPU
# A booting broker may be asked only for its boot state; see on_node/rabbitmq/status.erl.
# A blank broker is a cluster of one until it has joined, and that is no second majority.
BROKER_QUESTION = """
Running = case rabbit_boot_state:get() of ready -> rabbit_mnesia:cluster_nodes(running); _ -> [] end,
length(Running) > 1 andalso 2 * length(Running) > length(rabbit_nodes:all())
    andalso io:put_chars(lists:join(" ", lists:map(fun erlang:atom_to_list/1, Running))).
"""
# Prints the whole state at every change. It ends with Corosync, or with this process.
QUORUM_MONITOR = ("setpriv", "--pdeathsig", "KILL", "stdbuf", "-oL", "corosync-quorumtool", "-m", "-i")
QUORUM_BEGINS = "Quorum information"
AGAIN_S = 1.0   # before it is restarted
ADDRESSES = 0x10   # rtnetlink(7): RTMGRP_IPV4_IFADDR


def held(addresses: list[str], routes: str) -> list[str]:
    """The ``addresses`` that are local. A bind would not tell, because ip_nonlocal_bind may be set."""
    return [address for address in addresses
            if re.search(r"\|-- " + re.escape(address) + r"\n\s+/32 host LOCAL", routes)]


def volumes(mounts: dict[str, str], mountinfo: str, drbd: str) -> list[str]:
    """Names for the directories that are mounted (proc(5), field 5), and for the devices that are Primary in
    DRBD 8.4's ``/proc/drbd``.
    """
    mounted = {line.split()[4] for line in mountinfo.splitlines()}
    primary = {f"/dev/drbd{minor}" for minor in re.findall(r"(?m)^ *(\d+): cs:\S+ ro:Primary/", drbd)}
    return [*(f"the mount of {path}" for path in mounts if path in mounted),
            *(f"the Primary role of {device}" for device in mounts.values() if device in primary)]


def text_of(path: str) -> str:
    """Empty if the file does not exist, as when its module is not loaded."""
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def listener() -> socket.socket:
    """A netlink socket that reports this node's address changes."""
    told = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 0)
    told.bind((0, ADDRESSES))
    told.setblocking(False)
    return told


def changed(told: socket.socket) -> bool:
    """Whether the socket had a message or an overflow since the last call."""
    found = False
    while True:
        try:
            told.recv(65536)
        except BlockingIOError:
            return found
        except OSError as problem:
            if problem.errno != errno.ENOBUFS:
                raise
        found = True


def say(what: dict[str, object]) -> None:
    os.write(1, json.dumps(what, separators=(",", ":")).encode() + b"\n")


def view(state: dict[str, object]) -> dict[str, object] | None:
    """Galera's view and members, from the health endpoint.

    Empty outside a Primary Component, None if unknown.
    """
    status = state.get("status")
    if not isinstance(status, dict) or "wsrep_cluster_status" not in status:
        return None
    if status["wsrep_cluster_status"] != "Primary":
        return {"view": "", "members": []}
    members = str(status.get("wsrep_incoming_addresses", "")).split(",")
    return {"view": f"{status.get('wsrep_cluster_state_uuid')}:{status.get('wsrep_cluster_conf_id')}",
            "members": list(filter(None, members))}


def watch_database(url: str) -> None:
    """Each watcher has its own thread, so that a missing response delays no sample."""
    from fournines.on_node.lib import rest  # slow to import, and the first sample must not wait for it

    while True:
        try:
            state = json.loads(rest.request("GET", url, {}, timeout_s=STATE_PERIOD_S).content)
            seen = view(state)
            if seen is not None:
                say({"t": time.monotonic() - float(state["age_s"]), "of": DATABASE, **seen})
        except (*rest.NO_RESPONSE, ValueError, KeyError, TypeError):
            pass
        time.sleep(STATE_PERIOD_S)


def watch_brokers(address: str) -> None:
    """Always connects under the same name, because each name stays in the broker's atom table."""
    argv = ["erl_call", "-address", address, "-h", "fournines_sampler", "-timeout", str(BROKER_TIMEOUT_S),
            "-fetch_stdout", "-no_result_term", "-e"]
    while True:
        try:
            members = sorted(run(*argv, stdin=BROKER_QUESTION, timeout_s=BROKER_TIMEOUT_S + 1,
                                 user="rabbitmq", env=BROKER_ENVIRONMENT).split())
            say({"t": time.monotonic(), "of": BROKERS, "view": ",".join(members), "members": members})
        except (Refused, OSError):
            pass
        time.sleep(BROKER_PERIOD_S)


def partition(printed: str) -> dict[str, object] | None:
    """The ring and the member IDs in the last state that corosync-quorumtool(8) printed.

    Empty without quorum, None if unknown. The arbitrator has ID 0.
    """
    state = printed.rpartition(QUORUM_BEGINS)[2]
    ring, quorate = (re.search(rf"(?m)^{name}: +(\S+)\n", state) for name in ("Ring ID", "Quorate"))
    members = re.findall(r"(?m)^ +([1-9]\d*) +\d+ ", state)
    if ring is None or quorate is None or not members:
        return None
    return {"view": ring[1], "members": members} if quorate[1] == "Yes" else {"view": "", "members": []}


def watch_corosync(_where: str) -> None:
    """Corosync's last notification holds until the next one, as it does for Pacemaker."""
    while True:
        with subprocess.Popen(QUORUM_MONITOR, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL) as monitor:
            assert monitor.stdout is not None
            printed = ""
            while monitor.poll() is None:
                while select.select([monitor.stdout], [], [], 0)[0] and (
                        piece := os.read(monitor.stdout.fileno(), 65536)):
                    printed += piece.decode(errors="replace")
                printed = printed[max(0, printed.rfind(QUORUM_BEGINS)):]
                if (seen := partition(printed)) is not None:
                    say({"t": time.monotonic(), "of": COROSYNC, **seen})
                time.sleep(STATE_PERIOD_S)
        time.sleep(AGAIN_S)


WATCHERS = {DATABASE: watch_database, BROKERS: watch_brokers, COROSYNC: watch_corosync}


def main() -> None:
    os.write(1, READY)
    desired = json.loads(sys.stdin.buffer.readline())
    for group, where in desired.get("majorities", {}).items():
        threading.Thread(target=WATCHERS[group], args=(where,), daemon=True).start()
    told, mounts = listener(), desired.get("mounts")
    before: list[str] | None = None
    quiet = False
    due = time.monotonic()
    pending = b""
    while True:
        now = time.monotonic()
        if now >= due:
            if changed(told):
                quiet = False
            mine = held(desired["addresses"], text_of(ROUTES))
            if mounts:
                mine += volumes(mounts, text_of(MOUNTS), text_of(DRBD))
            if mine != before:
                # This process may have waited for a CPU since "now", so the change may be later than that.
                # Read again: a sample's time must lie between two equal readings.
                before, quiet = mine, False
                continue
            say({"t": now, "held": mine, "quiet": quiet})
            quiet = True
            due = max(due + desired["period_s"], now)   # skip missed samples
            continue
        if select.select([0], [], [], due - now)[0]:
            piece = os.read(0, 4096)
            if not piece:
                return
            *lines, pending = (pending + piece).split(b"\n")
            for line in lines:
                say({"pong": int(line), "t": time.monotonic()})


if __name__ == "__main__":
    main()
