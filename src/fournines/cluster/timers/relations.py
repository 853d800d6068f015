"""Constraints between timers. Derived values always meet them.

An override is an error if a component would refuse it at start-up. A combination that only works badly is a
warning, because other deployment tools ship such values.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from fournines.cluster.timers.chains import OTHER
from fournines.cluster.timers.corosync import CONSENSUS_FACTOR
from fournines.cluster.timers.pacemaker import SPARE_SHARE
from fournines.cluster.timers.timer import Timers, shown
from fournines.cluster.timers.waits import found_idle, given_up_by_kernel, token_asked_again
from fournines.findings import Finding, Severity

_NOISE = 1e-9


@dataclass(frozen=True, slots=True)
class _AtMost:
    """The constraint ``smaller <= share x larger``."""

    smaller: str
    larger: str
    consequence: str
    share: float = 1.0
    times: str = ""
    """The name of a count that also multiplies ``larger``."""
    strict: bool = False
    """Equality violates the constraint."""
    severity: Severity = Severity.WARNING
    members: int = 1
    """The number of controllers from which it applies."""


def _galera(smaller: str, larger: str, share: float = 1.0) -> _AtMost:
    return _AtMost(smaller, larger, "Galera refuses to start otherwise", share, severity=Severity.ERROR)


_RULES = (
    _galera("galera.keepalive_period", "galera.suspect_timeout", share=1 / 3),
    _galera("galera.inactive_check_period", "galera.suspect_timeout", share=1 / 2),
    _galera("galera.suspect_timeout", "galera.inactive_timeout"),
    _AtMost("galera.silence", "galera.suspect_timeout",
            "clients would stay on a silent writer after the group has evicted it", strict=True),
    _galera("galera.keepalive_period", "galera.install_timeout"),
    _galera("galera.join_retrans_period", "galera.suspect_timeout", share=1 / 3),
    _galera("galera.join_retrans_period", "galera.install_timeout"),
    _galera("galera.install_timeout", "galera.inactive_timeout"),
    _AtMost("ceph.osd_heartbeat_interval", "ceph.osd_heartbeat_grace",
            "one late heartbeat would mark an OSD down", share=1 / 2),
    _AtMost("ceph.mon_client_ping_interval", "ceph.mon_client_ping_timeout",
            "clients would leave healthy monitors", share=1 / 2),
    *(rule for kind in ("api", "database", "cache", "messaging") for rule in (
        _AtMost(f"haproxy.{kind}.fastinter", f"haproxy.{kind}.inter",
                "a server that failed once would be checked less often, not more"),
        _AtMost(f"haproxy.{kind}.inter", f"haproxy.{kind}.downinter",
                "a server that is down would be checked more often than one that is up"),
        _AtMost(f"haproxy.{kind}.check", f"haproxy.{kind}.inter",
                "a hung server would be detected much later than a crashed one",
                times=f"haproxy.{kind}.fall", strict=True))),
    _AtMost("vrrp.check_timeout", "vrrp.check_interval", "keepalived would skip checks while one still runs"),
    *(_AtMost("vrrp.check_interval", watchdog, "systemd would kill a healthy Keepalived", share=1 / 2,
              severity=Severity.ERROR) for watchdog in ("vrrp.watchdog", "vrrp.watchdog_witnessed")),
    *(_AtMost("oslo.db.recycle", f"haproxy.tunnel.{side}",
              "HAProxy would close connections that pools still hold", strict=True)
      for side in ("server", "client")),
    _AtMost("oslo.messaging.heartbeat_timeout", "haproxy.tunnel.server",
            "HAProxy would close connections before their heartbeat", share=1 / 2),
    _AtMost("corosync.token", "corosync.consensus",
            "under load the membership would keep re-forming",
            share=1 / CONSENSUS_FACTOR, members=3),
    _AtMost("corosync.device_timeout", "corosync.device_sync_timeout",
            "the members would stop waiting for the arbitrator before it has dropped the silent node",
            share=1 / 1.2),
    _AtMost("corosync.device_sync_timeout", "sbd.watchdog_timeout",
            "a member would be reset while the arbitrator decides", strict=True),
    _AtMost("sbd.watchdog_timeout", "pacemaker.stonith_watchdog_timeout",
            "a lost member's resources would start elsewhere before it is reset", share=1 / 2,
            severity=Severity.ERROR),
    _AtMost("pacemaker.stonith_watchdog_timeout", "pacemaker.before_watchdog_timeout",
            "after a silent device, Pacemaker would give up before the watchdog level completes",
            share=SPARE_SHARE, strict=True),
    _AtMost("pacemaker.fence_timeout", "pacemaker.stonith_timeout",
            "Pacemaker would abort fencing before its device times out"),
    _AtMost("pacemaker.write_within", "pacemaker.operation_timeout",
            "Pacemaker would abort the monitor before it detects a hung disk", strict=True),
    _AtMost("drbd.timeout", "drbd.ping_interval", "DRBD requires a lower value", strict=True),
    _AtMost("drbd.timeout", "drbd.connect_interval", "DRBD requires a lower value", strict=True),
)
_LONGEST_ADVERT_S = 40.95   # VRRPv3 carries it as 12 bits of centiseconds
_OWNER_PRIORITY = 255
_BRIEF_OUTAGE_S = 15.0      # a bond or a spanning tree that reconverges


def broken_relations(timers: Timers, controllers: int) -> tuple[Finding, ...]:
    """A finding for each violated constraint."""
    return (*_broken_limits(timers, controllers), *_broken_vrrp(timers, controllers),
            *_harms_slow_work(timers))


def _harms_slow_work(timers: Timers) -> Iterator[Finding]:
    outage = f"a brief network outage ends SSH and {OTHER} of the node"
    for wait, harm in ((given_up_by_kernel(timers), outage), (found_idle(timers), outage),
                       (token_asked_again(timers), "requests fail while Keystone is merely busy")):
        if wait.upper_s < _BRIEF_OUTAGE_S:
            yield _finding(timers, wait.timers, f"{wait.what} after {shown(wait.upper_s)} of silence", harm,
                           Severity.WARNING)


def _broken_limits(timers: Timers, controllers: int) -> Iterator[Finding]:
    for rule in (each for each in _RULES if controllers >= each.members):
        times = timers.count(rule.times) if rule.times else 1
        limit = timers.seconds(rule.larger) * rule.share * times
        value = timers.seconds(rule.smaller)
        if value > limit + _NOISE or (rule.strict and value > limit - _NOISE):
            share = f"{rule.share:.2g} x " if rule.share != 1 else ""
            product = f" x {rule.times}" if rule.times else ""
            relation = "below" if rule.strict else "at most"
            modal = "has to be" if rule.severity is Severity.ERROR else "should be"
            yield _finding(timers, (rule.smaller, rule.larger, rule.times),
                           f"{rule.smaller} is {shown(value)}, but {modal} {relation} "
                           f"{share}{rule.larger}{product} = {shown(round(limit, 6))}", rule.consequence,
                           rule.severity)


def _broken_vrrp(timers: Timers, controllers: int) -> Iterator[Finding]:
    if timers.seconds("vrrp.advert_int") > _LONGEST_ADVERT_S:
        yield _finding(timers, ("vrrp.advert_int",),
                       f"vrrp.advert_int is {timers['vrrp.advert_int'].shown}, but has to be at most "
                       f"{shown(_LONGEST_ADVERT_S)}", "VRRPv3 cannot carry more")
    first, step = timers.count("vrrp.first_priority"), timers.count("vrrp.priority_step")
    last = first - step * (controllers - 1)
    if first >= _OWNER_PRIORITY or last < 1:
        yield _finding(timers, ("vrrp.first_priority", "vrrp.priority_step"),
                       f"the priorities run from {first} to {last}, but have to stay between 1 and 254",
                       "VRRP reserves 0 and 255")


def _finding(timers: Timers, names: tuple[str, ...], summary: str, consequence: str,
             severity: Severity = Severity.ERROR) -> Finding:
    culprits = [name for name in names if name and timers[name].overridden]
    culprit = culprits[0] if culprits else names[0]
    return Finding(severity, summary, f"change overrides.{culprit}, or remove it to use the derived value",
                   detail=consequence, where=f"overrides.{culprit}")
