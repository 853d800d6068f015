"""Runs on a node during a drill and tells, many times a second, which addresses and volumes the node holds,
and once or twice a second of which majority its database, its broker and its Corosync take themselves to be.

Sent like the agent and never installed; standard library only, Python 3.9 or newer. One line of JSON comes in
first: {"addresses": [...], "mounts": {directory: device}, "period_s": 0.1, "majorities": {group: where}}. Out
go {"t": seconds, "of": group, "view": name, "members": [...]}, {"t": seconds, "held": [...], "quiet": bool},
and {"pong": n, "t": seconds} for every line "n" that comes in; "t" is the node's monotonic clock. A view
without a name is no majority. "quiet" says that the kernel has told of no change of an address since the line
before, however long ago that was, and the volumes are the same: this was held all along. Ends when its input
does.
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

READY = b"\n\x00fournines-sampler-ready\x00\n"
ROUTES, MOUNTS, DRBD = "/proc/net/fib_trie", "/proc/self/mountinfo", "/proc/drbd"
DATABASE, BROKERS, COROSYNC = "database", "brokers", "corosync"
STATE_PERIOD_S = 0.5
BROKER_PERIOD_S, BROKER_TIMEOUT_S = 1.0, 5   # a question costs node and broker about 8 ms
# Of a broker that boots nothing but the boot state may be asked, see layers/messaging/node/status.erl.
BROKER_QUESTION = """
Running = case rabbit_boot_state:get() of ready -> rabbit_mnesia:cluster_nodes(running); _ -> [] end,
Running =/= [] andalso 2 * length(Running) > length(rabbit_nodes:all())
    andalso io:put_chars(lists:join(" ", lists:map(fun erlang:atom_to_list/1, Running))).
"""
# It prints the whole state at every change, and ends with Corosync; with us, too.
QUORUM_MONITOR = ("setpriv", "--pdeathsig", "KILL", "stdbuf", "-oL", "corosync-quorumtool", "-m", "-i")
QUORUM_BEGINS = "Quorum information"
AGAIN_S = 1.0   # until it is started anew
ADDRESSES = 0x10   # rtnetlink(7): RTMGRP_IPV4_IFADDR


def held(addresses: list[str], routes: str) -> list[str]:
    """Those of ``addresses`` that are local. Binding would not tell: ip_nonlocal_bind may be on."""
    return [address for address in addresses
            if re.search(r"\|-- " + re.escape(address) + r"\n\s+/32 host LOCAL", routes)]


def volumes(mounts: dict[str, str], mountinfo: str, drbd: str) -> list[str]:
    """In words, the directories where something is mounted (proc(5), field 5), and those of their devices
    that are Primary here by the text of ``/proc/drbd``, as DRBD 8.4 writes it."""
    mounted = {line.split()[4] for line in mountinfo.splitlines()}
    primary = {f"/dev/drbd{minor}" for minor in re.findall(r"(?m)^ *(\d+): cs:\S+ ro:Primary/", drbd)}
    return [*(f"the mount of {path}" for path in mounts if path in mounted),
            *(f"the Primary role of {device}" for device in mounts.values() if device in primary)]


def text_of(path: str) -> str:
    """Empty where there is no such file, as of a module that is not loaded."""
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def listener() -> socket.socket:
    """What the kernel tells of this node's addresses, from now on."""
    told = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 0)
    told.bind((0, ADDRESSES))
    told.setblocking(False)
    return told


def changed(told: socket.socket) -> bool:
    """Whether it has told of anything since it was last asked, or of more than there was room for."""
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
    """What is told of the view and its members, from the health endpoint's answer; empty where the database
    is in no primary component, None where it does not say."""
    status = state.get("status")
    if not isinstance(status, dict) or "wsrep_cluster_status" not in status:
        return None
    if status["wsrep_cluster_status"] != "Primary":
        return {"view": "", "members": []}
    members = str(status.get("wsrep_incoming_addresses", "")).split(",")
    return {"view": f"{status.get('wsrep_cluster_state_uuid')}:{status.get('wsrep_cluster_conf_id')}",
            "members": list(filter(None, members))}


def watch_database(url: str) -> None:
    """For ever, in a thread of its own like the others: an answer that does not come holds up nothing."""
    import urllib.request  # only here: it takes longer to load than all the rest, and no sample waits for it

    proxies = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    while True:
        try:
            with proxies.open(url, timeout=STATE_PERIOD_S) as answer:
                state = json.load(answer)
            seen = view(state)
            if seen is not None:
                say({"t": time.monotonic() - float(state["age_s"]), "of": DATABASE, **seen})
        except (OSError, ValueError, KeyError, TypeError):
            pass
        time.sleep(STATE_PERIOD_S)


def watch_brokers(address: str) -> None:
    """Always by the same name, for each new one would stay in the broker's table of atoms."""
    argv = ["erl_call", "-address", address, "-h", "fournines_sampler", "-timeout", str(BROKER_TIMEOUT_S),
            "-fetch_stdout", "-no_result_term", "-e"]
    while True:
        try:
            members = sorted(subprocess.run(
                argv, input=BROKER_QUESTION, capture_output=True, text=True, check=True,
                timeout=BROKER_TIMEOUT_S + 1, user="rabbitmq", group="rabbitmq",
                env={"HOME": "/var/lib/rabbitmq", "PATH": "/usr/bin:/bin"}).stdout.split())
            say({"t": time.monotonic(), "of": BROKERS, "view": ",".join(members), "members": members})
        except (subprocess.SubprocessError, OSError):
            pass
        time.sleep(BROKER_PERIOD_S)


def partition(printed: str) -> dict[str, object] | None:
    """The ring and its members' numbers, from the last state that corosync-quorumtool(8) has printed; empty
    without quorum, None where it has not told that yet. The arbitrator's line has the number 0."""
    state = printed.rpartition(QUORUM_BEGINS)[2]
    ring, quorate = (re.search(rf"(?m)^{name}: +(\S+)\n", state) for name in ("Ring ID", "Quorate"))
    members = re.findall(r"(?m)^ +([1-9]\d*) +\d+ ", state)
    if ring is None or quorate is None or not members:
        return None
    return {"view": ring[1], "members": members} if quorate[1] == "Yes" else {"view": "", "members": []}


def watch_corosync(_where: str) -> None:
    """What Corosync has last told its clients holds until it tells something else: so Pacemaker takes it."""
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
    wanted = json.loads(sys.stdin.buffer.readline())
    for group, where in wanted.get("majorities", {}).items():
        threading.Thread(target=WATCHERS[group], args=(where,), daemon=True).start()
    told, mounts = listener(), wanted.get("mounts")
    before: list[str] | None = None
    due = time.monotonic()
    pending = b""
    while True:
        now = time.monotonic()
        if now >= due:
            mine = volumes(mounts, text_of(MOUNTS), text_of(DRBD)) if mounts else []
            quiet = not changed(told) and mine == before
            say({"t": now, "held": held(wanted["addresses"], text_of(ROUTES)) + mine, "quiet": quiet})
            before = mine
            due = max(due + wanted["period_s"], now)   # late ones are left out, not made up for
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
