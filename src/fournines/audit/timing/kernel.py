"""The kernel's TCP timeouts, from the nodes' sysctl files. They end connections that have no timeout of their
own."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.systems.hosts import kernel_settings
from fournines.audit.timing.chain import NODE, Chain, Found, Stage
from fournines.cluster.timers.formulas import FIRST_DATA_S, FIRST_SYN_S, keepalives_s, repeated_s
from fournines.cluster.timers.kernel import RTO_S, silent_peer_s, unanswered_syn_s
from fournines.cluster.timers.timer import Unit
from fournines.findings import Place

_DEFAULTS = {"tcp_retries2": 15, "tcp_syn_retries": 6, "tcp_keepalive_time": 7200, "tcp_keepalive_intvl": 75,
             "tcp_keepalive_probes": 9}
_RFC_1122_RETRIES = 8
_COUNTS = ("tcp_retries2", "tcp_syn_retries", "tcp_keepalive_probes")


def _found(cloud: Cloud, name: str) -> Found:
    """The largest value on any node. A node that does not set it has the kernel's default."""
    unit = Unit.COUNT if name in _COUNTS else Unit.SECONDS
    worst = Found(f"net.ipv4.{name}", _DEFAULTS[name], Place(""), "tcp(7)", unit)
    values = [settings.get(worst.name) for settings in kernel_settings(cloud).values()]
    written = [Found(worst.name, float(value[0]), value[1], "", unit) for value in values
               if value is not None and re.fullmatch(r"[0-9]{1,6}", value[0])]
    whole = written and len(written) == len(values)
    return max(written, key=lambda each: each.value) if whole else worst


def kernel_chains(cloud: Cloud) -> tuple[Chain, ...]:
    """The chain for a connection without a timeout at either end.

    There is no chain without a file of kernel settings, or if they are as short as RFC 1122 allows: a lower
    value would end SSH and iSCSI sessions at a brief outage."""
    if not kernel_settings(cloud):
        return ()
    retries = _found(cloud, "tcp_retries2")
    first, interval, probes = (_found(cloud, f"tcp_keepalive_{name}") for name in ("time", "intvl", "probes"))
    given_up_s = silent_peer_s(min(int(retries.value), 255))
    idle_s = keepalives_s(first.value, interval.value, int(probes.value))
    if retries.value == _RFC_1122_RETRIES and idle_s <= given_up_s:
        return ()
    return (Chain(NODE, "any connection without its own timeout", (
        (Stage("the kernel stops retransmitting unacknowledged data",
              f"{RTO_S:g} s, then {RTO_S:g} s doubling up to 120 s, {int(retries.value) + 2} times",
              (retries,), 0.0, given_up_s),),
        (Stage("TCP keepalive detects the dead peer of an idle connection",
              f"{first.value:g} s + {probes.value:g} x {interval.value:g} s", (first, interval, probes), 0.0,
              idle_s),))),)


def unanswered(cloud: Cloud) -> tuple[float, Found]:
    """How long a connect without a timeout takes to fail, and the setting that determines it."""
    retries = _found(cloud, "tcp_syn_retries")
    return unanswered_syn_s(min(int(retries.value), 127)), retries


def syn_again(gap_s: float) -> Stage:
    """The wait of a client whose SYN was lost during a gap of at most ``gap_s``."""
    return Stage("the client retransmits its SYN", f"at 1, 3, 7, ... s; the first after {gap_s:g} s", (), 0.0,
                repeated_s(gap_s, FIRST_SYN_S))


def data_again(gap_s: float) -> Stage:
    """The wait of a client whose data was lost during the gap. The new VIP holder resets the connection, and
    the client reconnects."""
    return Stage("the client retransmits its data and gets a reset",
                f"at 0.2, 0.6, 1.4, ... s; the first after "
                f"{gap_s:g} s", (), 0.0, repeated_s(gap_s, FIRST_DATA_S))
