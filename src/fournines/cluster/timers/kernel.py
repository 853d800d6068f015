"""The kernel's TCP: how long a connection waits for a peer that has gone silent.

These settings apply to every connection of a node, SSH, apt and iSCSI included, so none ends a connection
early. Failover does not depend on them: health checks find a dead member, and after a VIP has moved, its new
holder answers the next retransmission or keepalive probe with a reset.
"""

from __future__ import annotations

from collections.abc import Callable
from math import ceil

from fournines.cluster.timers.definition import Calculated, Definition, Fixed, Given, Share
from fournines.cluster.timers.timer import Unit, shown

RTO_MIN_S, RTO_MAX_S = 0.2, 120.0
RTO_S = RTO_MIN_S + 0.01    # on a LAN: the minimum plus one tick at 100 Hz
_LINEAR_FROM = 10           # after this many doublings RTO_S exceeds RTO_MAX_S
_MOST_PROBES = 127          # MAX_TCP_KEEPCNT


def silent_peer_s(retries2: int) -> float:
    """The latest time at which ``tcp_retries2`` drops an established connection: one probe, then
    retransmissions with doubling waits of up to 120 s.

    The formula in ip-sysctl.rst is a lower bound, because the kernel counts from the first retransmission and
    checks only when the next is due (tcp_timer.c)."""
    waits = retries2 + 2
    doubling = min(waits, _LINEAR_FROM)
    return round((1 << doubling) * RTO_S + (waits - doubling) * RTO_MAX_S, 3)


def unanswered_syn_s(retries: int) -> float:
    """The time at which ``tcp_syn_retries`` ends a connection attempt: 1 s, doubling (tcp(7))."""
    return float((2 << retries) - 1)


def _probes_for(silence_s: float) -> Callable[[Given], tuple[float, str]]:
    """The formula for how many keepalive probes span ``silence_s``; at least three."""
    def calculate(given: Given) -> tuple[float, str]:
        interval_s = given.of("tcp.keepalive_interval")
        count = min(max(ceil(silence_s / interval_s), 3), _MOST_PROBES)
        return count, f"{shown(silence_s)} / tcp.keepalive_interval = {shown(silence_s)} / " \
                      f"{shown(interval_s)}, at least 3"

    return calculate


def _syn_retries(given: Given) -> tuple[float, str]:
    count = max((n for n in range(3, 7) if unanswered_syn_s(n) <= given.target_s), default=3)
    return count, f"most n with (2 << n) - 1 s <= {shown(given.target_s)}, at least 3: " \
                  f"n = {count} gives up after {shown(unanswered_syn_s(count))}"


DEFINITIONS: tuple[Definition, ...] = (
    Fixed("tcp.retries2", 8, unit=Unit.COUNT,
          source="tcp(7) tcp_retries2 (default 15); ip-sysctl.rst; RFC 1122 section 4.2.3.5",
          because="The lowest value that meets RFC 1122's 100 s. Less would end SSH and iSCSI sessions at a "
                  "short network outage; the default waits a quarter of an hour for a dead peer."),
    Calculated("tcp.syn_retries", _syn_retries, source="tcp(7) tcp_syn_retries (default 6)",
               because="A connection attempt outlasts a short network outage, and does not back off for a "
                       "minute."),
    Fixed("tcp.user_timeout", 0, least=0, grain=0.01,
          source="tcp(7) TCP_USER_TIMEOUT; HAProxy 2.6 configuration manual, 5.1 tcp-ut; RFC 5482",
          because="0 turns it off. It also runs while a healthy peer's receive buffer is full, so any value "
                  "cuts a download, dump or publisher that pauses for that long."),
    Share("tcp.keepalive_time", 1 / 5, at_least=1, at_most=7200, grain=1,
          source="tcp(7) tcp_keepalive_time",
          because="A client that waits for a reply sends nothing. Only this probe shows that the VIP has "
                  "moved. The kernel answers it, so a slow process is not taken for dead."),
    Share("tcp.keepalive_interval", 1 / 5, at_least=1, at_most=75, grain=1,
          source="tcp(7) tcp_keepalive_intvl",
          because="The next probe, in case the first was sent before the VIP had moved."),
    Calculated("tcp.keepalive_probes", _probes_for(100), source="tcp(7) tcp_keepalive_probes",
               because="An idle connection survives as long an outage as one with data in flight."),
    Calculated("tcp.sql_keepalive_probes", _probes_for(15),
               source="HAProxy 2.6 configuration manual, 4.2 clitcpka-cnt",
               because="A SQL client that died inside a transaction holds its row locks until its connection "
                       "ends, so HAProxy gives an unreachable one up sooner."),
)
