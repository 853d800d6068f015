"""How long a healthy process may get no CPU before a detector declares it dead.

Each value is the shortest stall that can raise a false alarm, at the worst moment of the detector's cycle.
The timers' floors keep all at 0.5 s or more. The exception is a Keepalived that stalls while its node runs,
because the VRRP quorum daemon must act before the peers do.
"""

from __future__ import annotations

from dataclasses import dataclass

from fournines.cluster.timers.timer import Timers
from fournines.cluster.timers.vrrp import LEASE_ADVERTS
from fournines.cluster.timers.waits import noticed_s


@dataclass(frozen=True, slots=True)
class Stall:
    """``process`` survives ``seconds`` without CPU. After that, ``detector`` may declare it dead."""

    process: str
    detector: str
    seconds: float


def tolerated_stalls(timers: Timers) -> tuple[Stall, ...]:
    """One for each detector that moves a role or cuts a connection."""
    second = timers.seconds
    return (
        Stall("keepalived", "VRRP peers", round(2 * second("vrrp.advert_int"), 6)),
        Stall("keepalived alone", "the VRRP quorum "
                                  "daemon", round((LEASE_ADVERTS - 1) * second("vrrp.advert_int"), 6)),
        Stall("HAProxy", "keepalived's check", round(
            second("vrrp.check_timeout")
            + second("vrrp.check_interval") * (timers.count("vrrp.check_fall") - 1), 6)),
        *(Stall(process, "HAProxy's check", _checks(timers, kind)) for kind, process in (
            ("api", "API"), ("database", "database health endpoint"), ("cache", "memcached"),
            ("messaging", "RabbitMQ"))),
        Stall("a node, kernel included", "HAProxy's check", min(
            _silent_checks(timers, kind) for kind in ("api", "database", "cache", "messaging"))),
        Stall("mariadbd", "its health endpoint", noticed_s(timers)[0]),
        # Peers close their links first, and gcomm needs 1 s to reopen them, so suspicion may come sooner.
        Stall("mariadbd", "Galera peers", round(
            min(second("galera.suspect_timeout"), second("galera.peer_timeout"))
            - second("galera.keepalive_period"), 6)),
        Stall("the kernel of a broker's node", "TCP of its peers",
              second("rabbitmq.peer_user_timeout")),
        Stall("RabbitMQ", "quorum queues on its peers", second("rabbitmq.aten_poll_interval")),
        Stall("RabbitMQ", "net ticks of its peers", 0.75 * second("rabbitmq.net_ticktime")),
        Stall("a node, kernel included", "Corosync of its peers", second("corosync.token")),
        Stall("the disk of a Pacemaker resource", "the service's monitor",
              second("pacemaker.write_within")),
        Stall("AMQP client", "heartbeats of its broker",
              min(second("rabbitmq.heartbeat"), second("oslo.messaging.heartbeat_timeout"))),
        Stall("Gluster brick", "mounts of its peers", second("images.ping_timeout")),
    )


def _checks(timers: Timers, kind: str) -> float:
    """All consecutive checks must fall within the stall. The kernel still accepts their connections."""
    return _in_a_row(timers, kind, timers.seconds(f"haproxy.{kind}.check"))


def _silent_checks(timers: Timers, kind: str) -> float:
    """The same if connections are not accepted. A connect may take min(inter, connect)."""
    return _in_a_row(timers, kind, min(timers.seconds(f"haproxy.{kind}.inter"),
                                       timers.seconds("haproxy.connect")))


def _in_a_row(timers: Timers, kind: str, lasts_s: float) -> float:
    fast = timers.seconds(f"haproxy.{kind}.fastinter")
    return round((timers.count(f"haproxy.{kind}.fall") - 1) * (fast + lasts_s) + lasts_s, 6)
