#!/usr/bin/python3
"""The VRRP quorum daemon: prevents two holders of a VIP by reporting which adverts arrive at each node.

    vip_witness.py SETTINGS.json

Keepalived takes a VIP after three missed adverts, and keeps it even if no peer hears its own. Half an advert
earlier, this daemon puts it into FAULT (``track_file``) on a holder that no majority hears, on a backup that
hears no majority, and on a backup whose peers still hear the holder. It elects no node and adds no address. A
peer daemon that has shut down or is long silent is ignored, which leaves plain VRRP.

Installed as /usr/lib/fournines/vip_witness.py.
"""

from __future__ import annotations

import json
import math
import os
import select
import signal
import socket
import struct
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn

from fournines.on_node.lib.addresses import has

FOLDER = Path("/run/fournines/witness")
VRRP, ADVERT_V3 = 112, 0x31   # RFC 5798: the IP protocol; version and type
# In advert intervals. A cut may come one interval after the last advert, and must be detected when that
# advert's lease ends.
REPORT_EVERY, SILENT_AFTER = 0.5, 1.25
LONGEST_LEASE_S = 3 * 40.95   # the longest interval that an advert can carry
PRIORITY = 19                 # just below Keepalived's
AT_ONCE = 64                  # packets per socket and round, so that a flood cannot delay decisions
NEVER = -math.inf


@dataclass
class Stance:
    """Decides whether this node must yield one VIP. No I/O, and all times are monotonic."""

    name: str
    address: str
    router_id: int
    peers: Mapping[str, str]
    """The names of the other possible holders, by their address in the VIP's network."""
    node: str
    advert_s: float
    leases: dict[str, float] = field(default_factory=dict)    # sender -> expiry of its last advert
    vouched: dict[str, float] = field(default_factory=dict)   # peer -> expiry of our last advert there
    elsewhere_s: float = NEVER                                # expiry of another node's advert at any peer
    confirmed: bool = False
    aside: str = ""   # the reason for yielding, or empty
    aside_since_s: float = NEVER

    def told(self, peer: str, left_s: Mapping[str, float], now_s: float) -> None:
        """Record a peer's report: the remaining lease of each node's last advert there."""
        for holder, lasts_s in left_s.items():
            if holder == self.node:
                self.vouched[peer] = max(self.vouched.get(peer, NEVER), now_s + lasts_s)
            else:
                self.elsewhere_s = max(self.elsewhere_s, now_s + lasts_s)

    def decide(self, heard: Mapping[str, float], now_s: float, *, holds: bool, informed: bool) -> None:
        """``heard`` has the time of each live peer's last report. A daemon is not ``informed`` just after it
        started or stalled, and then does not yield."""
        voters = {peer: heard[peer] for peer in self.peers.values() if peer in heard}
        # If adverts never pass (a firewall), every holder would yield in turn, and none would serve.
        self.confirmed = self.confirmed and holds and bool(voters)
        reason = self._as_holder(voters, now_s) if holds else self._as_backup(voters, now_s)
        if reason and informed and not self.aside:
            self.aside, self.aside_since_s = reason, now_s
        elif not reason and now_s >= self.aside_since_s + self.advert_s:   # Keepalived has read it
            self.aside = ""

    def _as_holder(self, voters: Mapping[str, float], now_s: float) -> str:
        unresponsive = [peer for peer in voters if self.vouched.get(peer, NEVER) <= now_s]
        self.confirmed = self.confirmed or len(unresponsive) < len(voters)
        if self.confirmed and self._no_majority_without(unresponsive):
            return f"{' and '.join(unresponsive)} do not confirm its adverts"
        return ""

    def _as_backup(self, voters: Mapping[str, float], now_s: float) -> str:
        if any(until_s > now_s for until_s in self.leases.values()):
            return ""
        # A dead holder's last advert expires at about the same time everywhere. A later expiry means that it
        # is alive.
        if self.elsewhere_s > now_s + self.advert_s / 2:
            return "peers hear a holder that this node does not"
        silent = [peer for peer, at_s in voters.items() if now_s - at_s > SILENT_AFTER * self.advert_s]
        return f"{' and '.join(silent)} are not heard" if self._no_majority_without(silent) else ""

    def _no_majority_without(self, peers: list[str]) -> bool:
        return 2 * len(peers) >= len(self.peers) + 1


def advert_of(packet: bytes) -> tuple[int, float] | None:
    """The router id and the interval in seconds from an IP packet, or None if it is no VRRPv3 advert."""
    body = packet[(packet[0] & 0xF) * 4:]
    if len(body) < 8 or body[0] != ADVERT_V3:
        return None
    return body[1], (int.from_bytes(body[4:6], "big") & 0xFFF) / 100


def report_of(datagram: bytes) -> dict[str, dict[str, float]] | None:
    """Remaining leases by VIP and node. Empty for a shutdown notice, and None if it is invalid."""
    try:
        return {vip: {node: float(left_s) for node, left_s in leases.items() if 0 < left_s < LONGEST_LEASE_S}
                for vip, leases in json.loads(datagram).items()}
    except (ValueError, TypeError, AttributeError, RecursionError):
        return None


def remove(address: str) -> None:
    """Remove the address from all interfaces. This uses rtnetlink(7), because a busy node cannot start a
    process within half an advert."""
    rtm_deladdr, request, ifa_local = 21, 1, 2
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as kernel:
        for index, _ in socket.if_nameindex():
            body = struct.pack("=BB2xIHH4s", socket.AF_INET, 32, index, 8, ifa_local,
                               socket.inet_aton(address))
            kernel.send(struct.pack("=IHH8x", 16 + len(body), rtm_deladdr, request) + body)


def bound(kind: int, protocol: int, address: str, port: int) -> socket.socket:
    """A bound, non-blocking socket."""
    made = socket.socket(socket.AF_INET, kind | socket.SOCK_NONBLOCK, protocol)
    made.bind((address, port))
    return made


def waiting(link: socket.socket) -> Iterator[tuple[bytes, str]]:
    """The pending packets with their senders."""
    for _ in range(AT_ONCE):
        try:
            content, (sender, _port) = link.recvfrom(65535)
        except BlockingIOError:
            return
        yield content, sender


class QuorumDaemon:
    """The daemon's sockets and files. The layer's vrrp_quorum.py renders ``settings``."""

    def __init__(self, settings: Mapping[str, Any]) -> None:
        self._port, self._advert_s = settings["port"], settings["advert_s"]
        self._lease_adverts, self._forget_s = settings["lease_adverts"], settings["forget_s"]
        self._stances = [Stance(**vip, node=settings["node"], advert_s=self._advert_s)
                         for vip in settings["vips"]]
        self._followers = settings.get("followers", {})   # VIP name -> addresses that move with it
        self._taps = [bound(socket.SOCK_RAW, VRRP, own, 0) for own in settings["adverts_to"]]
        self._links = {bound(socket.SOCK_DGRAM, 0, own, self._port): peers
                       for own, peers in settings["links"].items()}
        self._peers = {peer for stance in self._stances for peer in stance.peers.values()}
        self._heard: dict[str, float] = {}
        self._noted: dict[str, str] = {}
        self._logged_unheard = ""

    def watch(self) -> NoReturn:
        """The main loop. It listens for one lease before its first report, because an empty report counts."""
        lease_s, period_s = self._lease_adverts * self._advert_s, REPORT_EVERY * self._advert_s
        due_s = report_s = alive_s = time.monotonic()
        speaks_s = informed_s = due_s + lease_s
        while True:
            ready, _, _ = select.select([*self._taps, *self._links], [], [], max(0, due_s - time.monotonic()))
            now_s = time.monotonic()
            if now_s > due_s + period_s:
                informed_s = now_s + lease_s
            adverts = sum(self._hear_adverts(tap, now_s) for tap in self._taps if tap in ready)
            for link in self._links.keys() & ready:
                self._hear_reports(link, now_s)
            if adverts or now_s >= report_s:
                report_s = now_s + period_s
                if now_s >= speaks_s:
                    self.report({stance.name: {node: round(until_s - now_s, 3)
                                               for node, until_s in stance.leases.items() if until_s > now_s}
                                 for stance in self._stances})
            self._act(now_s, informed=now_s >= informed_s)
            if now_s >= alive_s:
                alive_s = now_s + 0.5
                tell_systemd()
            ends = (end_s for stance in self._stances
                    for end_s in (*stance.leases.values(), *stance.vouched.values()) if end_s > now_s)
            due_s = min(report_s, alive_s, *ends)

    def report(self, leases: Mapping[str, Mapping[str, float]]) -> None:
        """To every peer, on every link."""
        datagram = json.dumps(leases).encode()
        for link, peers in self._links.items():
            for address in peers:
                with suppress(OSError):   # the link is down, which the peer detects from the silence
                    link.sendto(datagram, (address, self._port))

    def _hear_adverts(self, tap: socket.socket, now_s: float) -> int:
        """Returns the number of adverts. Each uses its own interval, which differs between nodes during a
        rolling change."""
        count = 0
        for packet, sender in waiting(tap):
            router_id, interval_s = advert_of(packet) or (None, 0.0)
            for stance in self._stances:
                if router_id == stance.router_id and sender in stance.peers:
                    stance.leases[stance.peers[sender]] = now_s + self._lease_adverts * interval_s
                    count += 1
        return count

    def _hear_reports(self, link: socket.socket, now_s: float) -> None:
        for datagram, sender in waiting(link):
            peer = self._links[link].get(sender)
            if peer is None or (report := report_of(datagram)) is None:
                continue
            self._heard[peer] = now_s if report else NEVER
            for stance in self._stances:
                stance.told(peer, report.get(stance.name, {}), now_s)

    def _act(self, now_s: float, *, informed: bool) -> None:
        heard = {peer: at_s for peer, at_s in self._heard.items() if now_s - at_s < self._forget_s}
        news = []
        for stance in self._stances:
            before, holds = stance.aside, has(stance.address)
            stance.decide(heard, now_s, holds=holds, informed=informed)
            self._note(f"{stance.name}.aside", "1" if stance.aside else "0")
            if stance.aside and holds:   # a hung Keepalived would not read the file
                for address in (stance.address, *self._followers.get(stance.name, ())):
                    remove(address)
            if stance.aside != before:
                what = f"yields the VIP: {stance.aside}" if stance.aside else "may hold the VIP again"
                news.append(f"{stance.name}: {stance.node} {what}")
        unheard = " ".join(sorted(self._peers - heard.keys()))
        self._note("unheard", unheard)
        if informed and unheard != self._logged_unheard:
            self._logged_unheard = unheard
            news.append(f"hears no quorum daemon on {unheard}" if unheard else "hears all quorum daemons")
        if news:   # last, because the journal may block
            print(*news, sep="\n", flush=True)

    def _note(self, name: str, line: str) -> None:
        if self._noted.get(name) != line:
            fresh = FOLDER / f"{name}.new"
            fresh.write_text(f"{line}\n", encoding="utf-8")
            fresh.replace(FOLDER / name)
            self._noted[name] = line


def tell_systemd() -> None:
    """Report readiness and feed the watchdog (sd_notify(3)), without blocking."""
    with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as link:
        link.sendto(b"READY=1\nWATCHDOG=1", os.environ.get("NOTIFY_SOCKET", ""))


def main(arguments: list[str]) -> int:
    """Run until SIGTERM."""
    if len(arguments) != 1:
        print(__doc__, file=sys.stderr)
        return 2
    daemon = QuorumDaemon(json.loads(Path(arguments[0]).read_bytes()))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    try:   # only now: Python's start-up needs no real-time priority
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(PRIORITY))
    except PermissionError:
        print("real-time scheduling was refused: decisions may be late on a busy node", flush=True)
    try:
        daemon.watch()
    finally:
        daemon.report({})
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))   # nor does its exit


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
