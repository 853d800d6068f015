"""The detection time of each component, in seconds.

``waits`` uses these formulas with derived timers, and the audit with values from files. Most return a lower
and an upper bound. The components' definitions name the sources.
"""

from __future__ import annotations

from typing import TypeAlias

from fournines.cluster.timers.kernel import RTO_MIN_S

Bounds: TypeAlias = tuple[float, float]

FIRST_SYN_S, FIRST_DATA_S = 1.0, RTO_MIN_S
"""The first retransmission of a SYN and of data. Each further wait doubles (tcp(7))."""


def vrrp_skew_s(advert_s: float, priority: int, version: int = 3) -> float:
    """VRRP's skew time (RFC 5798, 6.1). Before version 3 it is a fraction of a second."""
    return (256 - priority) / 256 * (advert_s if version >= 3 else 1.0)


def vrrp_takeover_s(advert_s: float, skew_s: float) -> Bounds:
    """Takeover from a silent holder, whose last advert was up to one interval old."""
    return 2 * advert_s, 3 * advert_s + skew_s


def script_s(interval_s: float, fall: int, lasts_s: float) -> Bounds:
    """Keepalived's script: ``fall`` consecutive failures, each of which takes ``lasts_s``."""
    lower = (fall - 1) * max(interval_s, lasts_s) + lasts_s
    return lower, interval_s + lower


def repeated_s(gap_s: float, first_s: float) -> float:
    """The time from the end of an outage to TCP's next retransmission."""
    elapsed, wait = 0.0, first_s
    while elapsed < gap_s:
        elapsed, wait = elapsed + wait, wait * 2
    return round(elapsed - gap_s, 6)


def keepalive_s(gap_s: float, first_s: float, interval_s: float) -> float:
    """The latest time of the first keepalive probe after an outage. Probes count from the connection's last
    packet, which may be older than the outage."""
    return round(max(first_s, gap_s + interval_s), 6)


def keepalives_s(first_s: float, interval_s: float, probes: int) -> float:
    """The time until keepalive drops a connection whose peer is silent."""
    return first_s + probes * interval_s


def suspected_s(suspect_s: float, keepalive_s: float, check_s: float) -> Bounds:
    """Galera: the last message was up to one keepalive old, and suspicion is raised at a periodic check."""
    return suspect_s - keepalive_s, suspect_s + check_s


def checked_s(inter_s: float, fast_s: float, fall: int, lasts_s: float) -> Bounds:
    """HAProxy's checks: the next starts an interval after the previous ended (HAProxy 2.6 src/check.c)."""
    lower = (fall - 1) * (fast_s + lasts_s) + lasts_s
    return lower, inter_s + lower


def left_out_s(token_s: float, consensus_s: float) -> Bounds:
    """Corosync: the token timeout, then the consensus timeout."""
    return token_s, round(token_s + consensus_s, 6)


def arbitrated_s(device_timeout_s: float, known_s: float) -> Bounds:
    """The arbitrator drops a silent member after 1.5 heartbeats of 0.8 x the device timeout
    (qnetd-client-dpd-timer.c of corosync-qdevice). ``known_s`` of that has already passed."""
    return 0.0, round(max(0.0, 1.2 * device_timeout_s - known_s), 6)


def net_tick_s(tick_s: float) -> Bounds:
    """Erlang: a silent node is down after 0.75 to 1.25 of net_ticktime."""
    return 0.75 * tick_s, 1.25 * tick_s


def polled_s(poll_s: float) -> Bounds:
    """A quorum queue's leader is suspected after one to two polls of aten."""
    return poll_s, 2 * poll_s
