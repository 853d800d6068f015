"""Galera: how long the group waits for a silent member. All writes block meanwhile."""

from __future__ import annotations

from fournines.cluster.timers.backends import BACKENDS_WITHIN
from fournines.cluster.timers.definition import Definition, Share

_MANUAL = "Galera Cluster documentation, Galera parameters"

DEFINITIONS: tuple[Definition, ...] = (
    Share("galera.suspect_timeout", 0.3, of=BACKENDS_WITHIN, at_least=0.8, at_most=5.0,
          source=f"{_MANUAL}, evs.suspect_timeout",
          because="Every commit on every node blocks until a silent member is suspected. Below 0.8 s, a "
                  "member that is merely short of CPU would be evicted."),
    Share("galera.inactive_timeout", 2, of="galera.suspect_timeout", at_least=1.6, at_most=15.0,
          source=f"{_MANUAL}, evs.inactive_timeout",
          because="The hard limit, which applies when the members disagree about which one is suspect."),
    Share("galera.keepalive_period", 0.2, of="galera.suspect_timeout", at_least=0.1, at_most=1.0,
          source=f"{_MANUAL}, evs.keepalive_period; gcomm requires at most a third of suspect_timeout",
          because="A member is suspected only after several missed keepalives."),
    Share("galera.inactive_check_period", 0.2, of="galera.suspect_timeout", at_least=0.1, at_most=0.5,
          source=f"{_MANUAL}, evs.inactive_check_period; gcomm requires at most half of suspect_timeout",
          because="Suspicion is raised at the next check, so this interval adds to every failover."),
    Share("galera.join_retrans_period", 0.1, of="galera.suspect_timeout", at_least=0.15, at_most=1.0,
          refused_below=0.1, source=f"{_MANUAL}, evs.join_retrans_period; gcomm requires at least 0.1 s",
          because="A member sends at most one join message in 100 ms, and leaves any other to this timer. "
                  "The survivors need several to agree on the new membership."),
    Share("galera.install_timeout", 1, of="galera.inactive_timeout", at_least=1.0, at_most=7.5,
          source=f"{_MANUAL}, evs.install_timeout; gcomm requires a value between join_retrans_period and "
                 "inactive_timeout",
          because="How long the survivors wait for each other's agreement to the new membership."),
    Share("galera.silence", 4 / 5, of="galera.suspect_timeout", at_least=0.5, at_most=5.0,
          source="Fournines' Galera health endpoint: how long mariadbd may leave its query unanswered",
          because="HAProxy leaves a silent writer just before the group evicts it. Sooner would not help, "
                  "because commits block on all members until then. A healthy mariadbd on two saturated "
                  "cores was silent for up to 0.9 s."),
    Share("galera.peer_timeout", 0.2, of=BACKENDS_WITHIN, at_least=0.75, at_most=3.0,
          source=f"{_MANUAL}, gmcast.peer_timeout",
          because="Messages are relayed around a single cut link before the member behind it is suspected. "
                  "Below 0.75 s, a member that is merely short of CPU would lose all its links."),
)
