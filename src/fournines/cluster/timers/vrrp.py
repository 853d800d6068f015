"""Keepalived: how soon a backup takes the VIP, and how soon a node with a failed HAProxy releases it."""

from __future__ import annotations

from fournines.cluster.timers.backends import BACKENDS_WITHIN
from fournines.cluster.timers.definition import Calculated, Definition, Fixed, Given, Share, Steps
from fournines.cluster.timers.timer import Unit

HIGHEST_PRIORITY = 250
LEASE_ADVERTS = 2.5   # for the VRRP quorum daemon: one advert may be lost, and VRRP acts after three


def _priority_step(given: Given) -> tuple[float, str]:
    others = max(1, given.controllers - 1)
    step = min(10, (HIGHEST_PRIORITY - 1) // others)
    return step, f"min(10, ({HIGHEST_PRIORITY} - 1) / {others} other controllers) = {step}"


DEFINITIONS: tuple[Definition, ...] = (
    Share("vrrp.advert_int", 1 / 20, of=BACKENDS_WITHIN, at_least=0.25, at_most=1.0,
          source="keepalived.conf(5) advert_int; RFC 5798 section 5.2.7 (centiseconds, at most 40.95 s)",
          because="Three missed adverts move the VIP. At 0.25 s, a client's first SYN retransmission after 1 "
                  "s reaches the new holder, and the holder may still stall for half a second."),
    Fixed("vrrp.first_priority", HIGHEST_PRIORITY, unit=Unit.COUNT,
          source="RFC 5798 section 5.2.4; keepalived.conf(5) priority",
          because="A takeover waits an extra (256 - priority)/256 of an advert, which is negligible at high "
                  "priorities. 255 is reserved for the address owner."),
    Calculated("vrrp.priority_step", _priority_step,
               source="RFC 5798 section 6.1 Skew_Time",
               because="Two nodes with the same priority would take over together. A step of ten separates "
                       "their skew times."),
    Share("vrrp.check_interval", 1 / 5, at_least=1, at_most=2, grain=1,
          source="keepalived.conf(5) vrrp_script interval (keepalived 2.2: whole seconds)",
          because="A VIP on a node without a working HAProxy is useless. Each check costs one short "
                  "process, which a busy node can delay by a second."),
    Share("vrrp.check_timeout", 1, of="vrrp.check_interval", at_least=1, at_most=2, grain=1,
          source="keepalived.conf(5) vrrp_script timeout (keepalived 2.2: whole seconds)",
          because="A hung HAProxy fails the check within the same interval."),
    Share("vrrp.watchdog", 3, of="vrrp.check_interval", at_least=3, at_most=60, grain=1,
          source="systemd.service(5) WatchdogSec",
          because="A hung Keepalived neither takes nor releases a VIP. systemd kills it when it has started "
                  "no check for this long, and likewise a hung VRRP quorum daemon. Three intervals allow for "
                  "a node that stalls."),
    Share("vrrp.watchdog_witnessed", 3, of="vrrp.watchdog", at_least=9, at_most=180, grain=1,
          source="systemd.service(5) WatchdogSec",
          because="Where the VRRP quorum daemon removes a hung Keepalived's VIP, no client waits for the "
                  "kill. A stall of all nodes must not kill every Keepalived at once."),
    Share("vrrp.witness_forget", 2, at_least=10, at_most=120, grain=1,
          source="systemd.service(5) WatchdogSec",
          because="A node that hears no majority takes no VIP for this long. By then its database knows "
                  "whether it is cut off or the last member, and the HAProxy check reports that."),
    Steps("vrrp.check_fall", ((0, 1), (4, 2), (15, 3)),
          source="keepalived.conf(5) vrrp_script fall",
          because="Two consecutive failures outlast a restart of HAProxy and a brief stall. A target below 4 "
                  "s has time for only one."),
)
