#!/usr/bin/python3
"""The VRRP quorum daemon: prevents two holders of a VIP by reporting which adverts arrive at each node.

    vip_witness.py SETTINGS.json

Keepalived takes a VIP after three missed adverts, and keeps it even if no peer hears its own. Half an advert
earlier, this daemon puts it into FAULT (``track_file``) on a holder that no majority hears, on a backup that
hears no majority, and on a backup whose peers still hear the holder. It elects no node and adds no address. A
peer daemon that has shut down or is long silent is ignored, which leaves plain VRRP.

When a VIP has moved, the daemon ends its node's connections to the former holder.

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
from logging import INFO, WARNING
from pathlib import Path
from typing import Any, NoReturn

from fournines.on_node.haproxy import dead_connections
from fournines.on_node.lib import daemon, files
from fournines.on_node.lib.addresses import has
from fournines.on_node.lib.daemon import log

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
class VirtualRouter:
    """Decides whether this node's VRRP instance must be in FAULT. No I/O, and all times are monotonic.

    A lease is the time for which an advert shows that its sender is the master."""

    name: str
    address: str
    router_id: int
    peers: Mapping[str, str]
    """The names of the other possible masters, by their address in the VIP's network."""
    node: str
    advert_s: float
    leases: dict[str, float] = field(default_factory=dict)
    """By sender: when the lease of its last advert ends here."""
    own_leases: dict[str, float] = field(default_factory=dict)
    """By peer: when the lease of this node's last advert ends there."""
    other_master_until_s: float = NEVER
    """When the last lease of another node's adverts ends at any peer."""
    adverts_pass: bool = False
    """A peer has received an advert of this node since it became the master."""
    fault: str = ""
    """Why the instance must be in FAULT, or empty."""
    fault_since_s: float = NEVER
    holder: str = ""
    """The last known master. It stays that while its lease lasts, even if another sends adverts too."""
    backup_at_s: dict[str, float] = field(default_factory=dict)
    """By node: when it was last seen not to be a master."""

    def record_report(self, peer: str, left_s: Mapping[str, float], now_s: float) -> None:
        """``left_s`` has the remaining lease of each node's last advert at that peer."""
        for master, lasts_s in left_s.items():
            if master == self.node:
                self.own_leases[peer] = max(self.own_leases.get(peer, NEVER), now_s + lasts_s)
            else:
                self.other_master_until_s = max(self.other_master_until_s, now_s + lasts_s)

    def decide(self, heard: Mapping[str, float], now_s: float, *, is_master: bool, may_fault: bool) -> None:
        """``heard`` has the time of each live peer's last report. ``may_fault`` is false just after the
        daemon started or stalled, when it has missed reports itself."""
        voters = {peer: heard[peer] for peer in self.peers.values() if peer in heard}
        if not is_master or not voters:
            self.adverts_pass = False
        reason = self._as_master(voters, now_s) if is_master else self._as_backup(voters, now_s)
        if reason and may_fault and not self.fault:
            self.fault, self.fault_since_s = reason, now_s
        elif not reason and now_s >= self.fault_since_s + self.advert_s:   # Keepalived has read it
            self.fault = ""

    def _as_master(self, voters: Mapping[str, float], now_s: float) -> str:
        unreached = [peer for peer in voters if self.own_leases.get(peer, NEVER) <= now_s]
        if len(unreached) < len(voters):
            self.adverts_pass = True
        # If adverts never pass (a firewall), every master would yield in turn, and none would serve.
        if self.adverts_pass and self._no_majority_without(unreached):
            return f"{' and '.join(unreached)} do not confirm its adverts"
        return ""

    def _as_backup(self, voters: Mapping[str, float], now_s: float) -> str:
        if any(until_s > now_s for until_s in self.leases.values()):
            return ""
        # A dead master's last lease ends at about the same time everywhere. A later end shows that it lives.
        if self.other_master_until_s > now_s + self.advert_s / 2:
            return "peers hear a holder that this node does not"
        silent = [peer for peer, at_s in voters.items() if now_s - at_s > SILENT_AFTER * self.advert_s]
        return f"{' and '.join(silent)} are not heard" if self._no_majority_without(silent) else ""

    def follow_holder(self, now_s: float, *, is_master: bool) -> float | None:
        """If the VIP has moved since the last call: a time just before its new holder had it."""
        masters = {node for node, until_s in self.leases.items() if until_s > now_s}
        if is_master:
            masters.add(self.node)
        for node in {self.node, *self.peers.values()} - masters:
            self.backup_at_s[node] = now_s
        if self.holder in masters or len(masters) != 1:
            return None
        former, self.holder = self.holder, masters.pop()
        return self.backup_at_s.get(self.holder) if former else None

    def remaining_leases(self, now_s: float) -> dict[str, float]:
        """By sender, as a report has them."""
        return {node: round(until_s - now_s, 3) for node, until_s in self.leases.items() if until_s > now_s}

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
        self._routers = [VirtualRouter(**vip, node=settings["node"], advert_s=self._advert_s)
                         for vip in settings["vips"]]
        self._followers = settings.get("followers", {})   # VIP name -> addresses that move with it
        self._advert_sockets = [bound(socket.SOCK_RAW, VRRP, own, 0) for own in settings["adverts_to"]]
        self._links = {bound(socket.SOCK_DGRAM, 0, own, self._port): peers
                       for own, peers in settings["links"].items()}
        self._peers = {peer for router in self._routers for peer in router.peers.values()}
        self._heard: dict[str, float] = {}
        self._noted: dict[str, str] = {}
        self._logged_unheard = ""

    def watch(self) -> NoReturn:
        """The main loop, which wakes for each packet and for the end of each lease. It listens for one lease
        before its first report, because an empty report counts."""
        lease_s, period_s = self._lease_adverts * self._advert_s, REPORT_EVERY * self._advert_s
        wake_s = next_report_s = next_notify_s = time.monotonic()
        first_report_s = may_fault_s = wake_s + lease_s
        sockets = [*self._advert_sockets, *self._links]
        while True:
            ready, _, _ = select.select(sockets, [], [], max(0, wake_s - time.monotonic()))
            now_s = time.monotonic()
            has_stalled = now_s > wake_s + period_s
            if has_stalled:
                may_fault_s = now_s + lease_s
            adverts = sum(self._hear_adverts(link, now_s) for link in self._advert_sockets if link in ready)
            for link in self._links.keys() & ready:
                self._hear_reports(link, now_s)
            if adverts or now_s >= next_report_s:
                next_report_s = now_s + period_s
                if now_s >= first_report_s:
                    self.report({router.name: router.remaining_leases(now_s) for router in self._routers})
            self._act(now_s, may_fault=now_s >= may_fault_s)
            if now_s >= next_notify_s:
                next_notify_s = now_s + 0.5
                daemon.notify("READY=1\nWATCHDOG=1")
            wake_s = min(next_report_s, next_notify_s)
            for router in self._routers:
                for end_s in (*router.leases.values(), *router.own_leases.values()):
                    if now_s < end_s < wake_s:
                        wake_s = end_s

    def report(self, leases: Mapping[str, Mapping[str, float]]) -> None:
        """To every peer, on every link."""
        datagram = json.dumps(leases).encode()
        for link, peers in self._links.items():
            for address in peers:
                with suppress(OSError):   # the link is down, which the peer detects from the silence
                    link.sendto(datagram, (address, self._port))

    def _hear_adverts(self, link: socket.socket, now_s: float) -> int:
        """Returns the number of adverts. Each uses its own interval, which differs between nodes during a
        rolling change."""
        count = 0
        for packet, sender in waiting(link):
            router_id, interval_s = advert_of(packet) or (None, 0.0)
            for router in self._routers:
                if router_id == router.router_id and sender in router.peers:
                    router.leases[router.peers[sender]] = now_s + self._lease_adverts * interval_s
                    count += 1
        return count

    def _hear_reports(self, link: socket.socket, now_s: float) -> None:
        for datagram, sender in waiting(link):
            peer = self._links[link].get(sender)
            if peer is None or (report := report_of(datagram)) is None:
                continue
            self._heard[peer] = now_s if report else NEVER
            for router in self._routers:
                router.record_report(peer, report.get(router.name, {}), now_s)

    def _act(self, now_s: float, *, may_fault: bool) -> None:
        heard = {peer: at_s for peer, at_s in self._heard.items() if now_s - at_s < self._forget_s}
        news = []
        for router in self._routers:
            before, is_master = router.fault, has(router.address)
            router.decide(heard, now_s, is_master=is_master, may_fault=may_fault)
            self._note(f"{router.name}.aside", "1" if router.fault else "0")
            if router.fault and is_master:   # a hung Keepalived would not read the file
                for address in (router.address, *self._followers.get(router.name, ())):
                    remove(address)
            if (moved_s := router.follow_holder(now_s, is_master=is_master)) is not None:
                news.append(self._end_connections(router, moved_s))
            if router.fault != before:
                what = f"yields the VIP: {router.fault}" if router.fault else "may hold the VIP again"
                news.append((WARNING if router.fault else INFO, f"{router.name}: {router.node} {what}"))
        unheard = " ".join(sorted(self._peers - heard.keys()))
        self._note("unheard", unheard)
        if may_fault and unheard != self._logged_unheard:
            self._logged_unheard = unheard
            news.append((WARNING, f"hears no quorum daemon on {unheard}") if unheard
                        else (INFO, "hears all quorum daemons"))
        for level, line in news:   # last, because the journal may block
            log.log(level, line)

    def _end_connections(self, router: VirtualRouter, moved_s: float) -> tuple[int, str]:
        """Returns the level and the line for the log."""
        moved = f"{router.name}: the VIP has moved to {router.holder}"
        addresses = (router.address, *self._followers.get(router.name, ()))
        try:
            count = sum(dead_connections.end(address, moved_s) for address in addresses)
        except OSError as error:
            return WARNING, f"{moved}, but the connections to its former holder stay: {error}"
        return INFO, f"{moved}; connections to its former holder ended: {count}"

    def _note(self, name: str, line: str) -> None:
        if self._noted.get(name) != line:
            files.write(FOLDER / name, f"{line}\n", sync=False)
            self._noted[name] = line


def main(arguments: list[str]) -> int:
    """Run until SIGTERM."""
    if len(arguments) != 1:
        print(__doc__, file=sys.stderr)
        return 2
    quorum = QuorumDaemon(json.loads(Path(arguments[0]).read_bytes()))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    try:   # only now: Python's start-up needs no real-time priority
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(PRIORITY))
    except PermissionError:
        log.warning("real-time scheduling was refused: decisions may be late on a busy node")
    try:
        quorum.watch()
    finally:
        quorum.report({})
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))   # nor does its exit


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
