"""Corosync: how long the members wait for a silent node before they form a new membership."""

from __future__ import annotations

from math import ceil

from fournines.cluster.fencing_speed import LAB_BMC_S
from fournines.cluster.timers.definition import Calculated, Definition, Fixed, Given, Share, limited, to_grain
from fournines.cluster.timers.timer import Unit, shown

CONSENSUS_FACTOR = 1.2
JOIN_S = 0.05          # the default of join, which is not changed
_MANUAL = "corosync.conf(5)"
_DEVICE = "corosync-qdevice(8)"
_OF_TWO, _SHORTEST_OF_TWO_S, _LONGEST_OF_TWO_S = 0.2, 0.2, 2.0     # cman's values for two nodes
_OF_DETECTION = 0.8
_SHORTEST_S, _LONGEST_S = 1.25, 10.0   # a heartbeat is 0.8 of it and at least 1 s; the default
_NO_ARBITRATOR = (0.0, "none: no arbitrator")
_TOKEN = Share(
    "corosync.token", 1 / 10, at_least=1.0, at_most=3.0,
    source=f"{_MANUAL}, token (default 3 s, plus 650 ms for each node beyond two, which is switched off: "
           "token_coefficient 0)",
    because="A silent member is lost after this. A node that is merely paused for longer is fenced, so the "
            "floor is 1 s, and Corosync's default with a fencing device that needs more than 1 s. With the "
            "HA Guide's 10 s, a failover starts after 22 s.")


def _token(given: Given) -> tuple[float, str]:
    """A longer token lengthens sbd's timeout, which a file with a fixed wait for the watchdog forbids."""
    value, formula = _TOKEN.value(given)
    if given.power_action_s <= LAB_BMC_S or "pacemaker.stonith_watchdog_timeout" in given.overridden:
        return value, formula
    return _TOKEN.at_most, f"Corosync's default, as a fencing device needs more than {shown(LAB_BMC_S)}"


def _consensus(given: Given) -> tuple[float, str]:
    """Two members need almost no time to agree. More need 1.2 times the token timeout."""
    token, pair = given.of("corosync.token"), given.controllers == 2
    factor = _OF_TWO if pair else CONSENSUS_FACTOR
    exact = ceil(factor * token * 1000 - 1e-6) / 1000
    value = min(max(exact, _SHORTEST_OF_TWO_S), _LONGEST_OF_TWO_S) if pair else exact
    formula = f"{factor} x corosync.token = {factor} x {shown(token)} = {shown(exact)}"
    return value, formula + limited(value, exact) + (", as there are two members" if pair else "")


def _device_timeout(given: Given) -> tuple[float, str]:
    if not given.arbitrated:
        return _NO_ARBITRATOR
    detection = given.of("corosync.token") + given.of("corosync.consensus")
    exact = to_grain(_OF_DETECTION * detection, 0.01)
    value = min(max(exact, _SHORTEST_S), _LONGEST_S)
    return value, f"{_OF_DETECTION} x (corosync.token + corosync.consensus) = {_OF_DETECTION} x " \
                  f"{shown(round(detection, 6))} = {shown(exact)}{limited(value, exact)}"


def _device_sync_timeout(given: Given) -> tuple[float, str]:
    if not given.arbitrated:
        return _NO_ARBITRATOR
    timeout = given.of("corosync.device_timeout")
    value = round(2 * timeout, 6)
    return value, f"2 x corosync.device_timeout = 2 x {shown(timeout)} = {shown(value)}"


DEFINITIONS: tuple[Definition, ...] = (
    Calculated(_TOKEN.name, _token, _TOKEN.source, _TOKEN.because, _TOKEN.unit, _TOKEN.grain, _TOKEN.least),
    Calculated("corosync.consensus", _consensus, unit=Unit.SECONDS, grain=0.001, least=JOIN_S,
               source=f"{_MANUAL}, consensus: at least 1.2 x token; for two members, more than join",
               because="The time for the survivors to agree on a new membership. It runs in full after the "
                       "token timeout, so detection takes the sum of both. Two members need almost none."),
    Fixed("corosync.token_retransmits", 4, unit=Unit.COUNT,
          source=f"{_MANUAL}, token_retransmits_before_loss_const (default 4)",
          because="The token is retransmitted this often within the token timeout. A higher count does not "
                  "lengthen the timeout."),
    Calculated("corosync.device_timeout", _device_timeout, unit=Unit.SECONDS, grain=0.01, least=0,
               source=f"{_DEVICE}, timeout (default 10 s); corosync-qnetd(8), dpd_interval_coefficient",
               because="The arbitrator drops a silent member after 1.2 times this (1.5 heartbeats of 0.8), "
                       "and votes only then. That is just below token plus consensus, so it adds no delay. "
                       "With the default a failover would wait 12 s."),
    Calculated("corosync.device_sync_timeout", _device_sync_timeout, unit=Unit.SECONDS, grain=0.01, least=0,
               source=f"{_DEVICE}, sync_timeout (default 30 s)",
               because="How long a new membership waits for the arbitrator's vote. It runs in full only if "
                       "the arbitrator and a member are lost together, which loses quorum anyway."),
)
