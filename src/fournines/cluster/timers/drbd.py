"""DRBD: how soon a silent peer is detected, and how soon it is reconnected."""

from __future__ import annotations

from fournines.cluster.timers.definition import Definition, Fixed, Share
from fournines.cluster.timers.timer import Unit

_MANUAL = "drbd.conf-8.4(5)"


DEFINITIONS: tuple[Definition, ...] = (
    Share("drbd.ping_interval", 0.35, of="corosync.token", at_least=1, at_most=10, grain=1,
          source=f"{_MANUAL}, ping-int (default 10 s), whole seconds",
          because="A silent peer is pinged after one to two of these. With the ping timeout that takes no "
                  "longer than Corosync's detection. DRBD refuses a promotion while it is connected to a "
                  "primary, and a retry costs seconds."),
    Share("drbd.ping_timeout", 0.5, of="corosync.token", at_least=1.0, at_most=3.0, grain=0.1,
          source=f"{_MANUAL}, ping-timeout (default 0.5 s), in tenths",
          because="A peer that does not answer a ping within this is dead. A false alarm blocks writes until "
                  "the fence-peer handler returns, so the floor is 1 s."),
    Share("drbd.timeout", 0.8, of="drbd.ping_interval", at_least=0.8, at_most=6.0, grain=0.1,
          source=f"{_MANUAL}, timeout (default 6 s), in tenths: below ping-int and connect-int",
          because="All writes wait for one that the peer has not acknowledged. After this time DRBD drops "
                  "the connection."),
    Share("drbd.connect_interval", 1, of="drbd.ping_interval", at_least=1, at_most=10, grain=1,
          source=f"{_MANUAL}, connect-int (default 10 s), whole seconds",
          because="A returning peer is reconnected at the next attempt, and then starts to resync."),
    Fixed("drbd.ko_count", 7, unit=Unit.COUNT, source=f"{_MANUAL}, ko-count (its default)",
          because="A peer that answers pings but acknowledges no write is dropped after this many timeouts, "
                  "so that its hung disk does not stop the primary."),
)
