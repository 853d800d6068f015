"""The waits that chains consist of: each component's detection formula, filled in with the timers."""

from __future__ import annotations

from fournines.cluster.timers.chain import Term
from fournines.cluster.timers.formulas import (
    FIRST_DATA_S,
    FIRST_SYN_S,
    Bounds,
    arbitrated_s,
    checked_s,
    keepalive_s,
    keepalives_s,
    left_out_s,
    net_tick_s,
    polled_s,
    repeated_s,
    script_s,
    suspected_s,
    vrrp_skew_s,
    vrrp_takeover_s,
)
from fournines.cluster.timers.kernel import silent_peer_s
from fournines.cluster.timers.pacemaker import DISK_EVERY_S, SERVICE_S, TAKEOVER_S
from fournines.cluster.timers.timer import Timers

POLL_SHARE = 0.2    # the health endpoint's poll interval, as a fraction of the shortest dependent wait
VOTE_S = 0.5        # from an arbitrator's decision to quorum, over TLS
ELECTION_S = 0.5    # a quorum queue's election after its leader is suspected; measured: 0.34 to 0.37 s


def takeover(timers: Timers) -> Term:
    """VRRP: the holder goes silent, and the next node takes over."""
    return Term("a backup takes the VIP from the silent holder",
                ("vrrp.advert_int", "vrrp.priority_step"),
                *vrrp_takeover_s(timers.seconds("vrrp.advert_int"), _skew(timers)))


def _skew(timers: Timers) -> float:
    """The skew of the second priority: after a single failure one of the two highest is left."""
    priority = timers.count("vrrp.first_priority") - timers.count("vrrp.priority_step")
    return vrrp_skew_s(timers.seconds("vrrp.advert_int"), priority)


def handover(timers: Timers) -> Term:
    """The holder releases the VIP with priority 0, so only the skew time passes."""
    return Term("a backup takes the released VIP", ("vrrp.advert_int", "vrrp.priority_step"),
                0.0, _skew(timers))


def balancer_check(timers: Timers, *, hung: bool) -> Term:
    """Keepalived's script detects a dead or hung HAProxy."""
    lasts = timers.seconds("vrrp.check_timeout") if hung else 0.0
    return Term("keepalived detects the failed HAProxy",
                ("vrrp.check_interval", "vrrp.check_fall", "vrrp.check_timeout"),
                *script_s(timers.seconds("vrrp.check_interval"), timers.count("vrrp.check_fall"), lasts))


def syn_again(timers: Timers) -> Term:
    """A lost SYN is retransmitted after 1, 3, 7... s (tcp(7) tcp_syn_retries)."""
    return Term("the client retransmits its SYN", (), 0.0, repeated_s(takeover(timers).upper_s, FIRST_SYN_S))


def data_again(timers: Timers) -> Term:
    """Lost data is retransmitted after 0.2, 0.6, 1.4, 3.0... s, and the new holder resets the connection."""
    return Term("the client retransmits its data and gets a reset", (), 0.0,
                repeated_s(takeover(timers).upper_s, FIRST_DATA_S))


def probed(timers: Timers) -> Term:
    """A client that waits for a lost response: its first keepalive probe after the VIP has moved."""
    return Term("a keepalive probe finds the connection dead",
                ("tcp.keepalive_time", "tcp.keepalive_interval"), 0.0,
                keepalive_s(takeover(timers).upper_s, timers.seconds("tcp.keepalive_time"),
                            timers.seconds("tcp.keepalive_interval")))


def given_up(timers: Timers) -> tuple[Term, Term]:
    """Galera suspects the silent member, and the survivors agree on a new membership."""
    return (
        Term("Galera suspects the silent member", ("galera.suspect_timeout", "galera.inactive_check_period"),
             *suspected_s(timers.seconds("galera.suspect_timeout"), timers.seconds("galera.keepalive_period"),
                          timers.seconds("galera.inactive_check_period"))),
        Term("the surviving members agree", ("galera.join_retrans_period",), 0.0,
             timers.seconds("galera.join_retrans_period")),
    )


def give_up_s(timers: Timers) -> float:
    """The latest time at which every member has evicted a silent one."""
    return sum(term.upper_s for term in given_up(timers))


def marked_down(timers: Timers, kind: str, how: str) -> Term:
    """HAProxy's checks of a ``refused``, ``silent`` or ``hung`` server. A connect may take min(inter,
    connect)."""
    inter, fast = timers.seconds(f"haproxy.{kind}.inter"), timers.seconds(f"haproxy.{kind}.fastinter")
    check = timers.seconds(f"haproxy.{kind}.check")
    lasts = {"refused": 0.0, "silent": min(inter, timers.seconds("haproxy.connect")), "hung": check}[how]
    named = ("inter", "fastinter", "fall", *(("check",) if how == "hung" else ()))
    return Term(f"HAProxy marks the {how} {kind} member down",
                tuple(f"haproxy.{kind}.{item}" for item in named),
                *checked_s(inter, fast, timers.count(f"haproxy.{kind}.fall"), lasts))


def unserved(timers: Timers) -> tuple[Term, Term]:
    """An API that fails every request: the synthetic checks, then HAProxy's agent-check."""
    return (Term("synthetic checks fail", ("errand.interval", "errand.fastinterval", "errand.fall"),
                 *checked_s(timers.seconds("errand.interval"), timers.seconds("errand.fastinterval"),
                            timers.count("errand.fall"), 0.0)),
            Term("HAProxy's agent-check reads the result", ("haproxy.api.inter",), 0.0,
                 timers.seconds("haproxy.api.inter")))


def database_hung(timers: Timers) -> Term:
    """A hung mariadbd. Once its health endpoint detects that, checks fail as fast as refused ones."""
    told = marked_down(timers, "database", "refused")
    least_s, most_s = noticed_s(timers)
    return Term("HAProxy marks the hung database member down", ("galera.silence", *told.timers),
                round(least_s + told.lower_s, 6), round(most_s + told.upper_s, 6))


def noticed_s(timers: Timers) -> Bounds:
    """How soon the health endpoint reports a silent mariadbd. The last reply may be one poll old."""
    silence_s = timers.seconds("galera.silence")
    return round(silence_s - health_poll_s(timers), 6), silence_s


def health_poll_s(timers: Timers) -> float:
    """The health endpoint's poll interval. It must stay well below ``galera.silence`` even if HAProxy's check
    timeout is overridden, or a healthy mariadbd would count as silent."""
    return POLL_SHARE * min(timers.seconds(name) for name in ("haproxy.database.check", "galera.silence",
                                                              "galera.suspect_timeout"))


def connect_in_vain(timers: Timers) -> Term:
    """A request that still goes to the silent server, before it is redispatched."""
    return Term("a connect to the silent member times out", ("haproxy.connect",), 0.0,
                timers.seconds("haproxy.connect"))


def handshake_in_vain(timers: Timers) -> Term:
    """The same for an API, which may be reached over TLS."""
    names = ("haproxy.connect", "haproxy.api.handshake")
    return Term("a connect to the silent member times out", names, 0.0, max(map(timers.seconds, names)))


def token_asked_again(timers: Timers) -> Term:
    """A token validation that gets no response. It is in no chain, because it delays only that request."""
    return Term("a service gives up its request to Keystone", ("oslo.auth.http_timeout",), 0.0,
                timers.seconds("oslo.auth.http_timeout"))


def elected(timers: Timers) -> tuple[Term, Term]:
    """A quorum queue whose leader is silent: aten suspects it after one to two polls, then Raft elects."""
    return (Term("the quorum queue's leader is suspected", ("rabbitmq.aten_poll_interval",),
                 *polled_s(timers.seconds("rabbitmq.aten_poll_interval"))),
            Term("another leader is elected", ("rabbitmq.aten_poll_interval",), 0.0, ELECTION_S))


def broker_lost(timers: Timers) -> Term:
    """TCP_USER_TIMEOUT on the other brokers, which send data at least once per aten poll."""
    limit = timers.seconds("rabbitmq.peer_user_timeout")
    return Term("the other brokers drop the lost one",
                ("rabbitmq.peer_user_timeout", "rabbitmq.aten_poll_interval"),
                0.0, limit + timers.seconds("rabbitmq.aten_poll_interval"))


def broker_hung(timers: Timers) -> Term:
    """Erlang's net tick: 0.75 to 1.25 of it."""
    return Term("the other brokers drop the hung one", ("rabbitmq.net_ticktime",),
                *net_tick_s(timers.seconds("rabbitmq.net_ticktime")))


def unconfirmed(timers: Timers) -> tuple[Term, Term]:
    """A publisher that reconnected before the brokers dropped the lost one. RabbitMQ 3.10 reads a queue's
    leader from Mnesia, which the new leader can update only after that."""
    return (Term("a publisher's confirm times out", ("amqp.confirm_timeout",), 0.0,
                 timers.seconds("amqp.confirm_timeout")), next_broker(timers))


def publisher_leaves(timers: Timers) -> tuple[Term, Term]:
    """A publisher's connection to a silent broker times out, and it pauses before reconnecting."""
    return (Term("the publisher drops its silent broker", ("oslo.messaging.heartbeat_timeout",), 0.0,
                 timers.seconds("oslo.messaging.heartbeat_timeout")), next_broker(timers))


def next_broker(timers: Timers) -> Term:
    """The pause before another broker is tried."""
    delay = timers.seconds("oslo.messaging.kombu_reconnect_delay")
    return Term("the publisher reconnects", ("oslo.messaging.kombu_reconnect_delay",),
                0.0, delay)


def replica_dropped(timers: Timers) -> Term:
    """Gluster: the ping in flight, or the next one, stays unanswered."""
    ping = timers.seconds("images.ping_timeout")
    return Term("the silent replica is dropped", ("images.ping_timeout",), 0.0, 2 * ping)


def left_out(timers: Timers) -> Term:
    """Corosync: the token timeout, then the consensus timeout."""
    return Term("Corosync forms a membership without the silent "
                "member", ("corosync.token", "corosync.consensus"),
                *left_out_s(timers.seconds("corosync.token"), timers.seconds("corosync.consensus")))


def arbitrated(timers: Timers) -> tuple[Term, ...]:
    """The arbitrator must also drop the silent member before it votes. Empty without an arbitrator."""
    timeout = timers.seconds("corosync.device_timeout")
    if not timeout:
        return ()
    waited = arbitrated_s(timeout, left_out(timers).upper_s)[1]
    return (Term("the arbitrator votes for the others", ("corosync.device_timeout",), 0.0, waited + VOTE_S),)


def fenced(timers: Timers) -> Term:
    """Pacemaker: a first-level device that acts within ``pacemaker.fence_within``."""
    within, delay = timers.seconds("pacemaker.fence_within"), timers.seconds("pacemaker.fence_delay")
    return Term("the silent member is fenced", ("pacemaker.fence_within", "pacemaker.fence_delay"), 0.0,
                within + delay)


def resource_found_dead(timers: Timers) -> Term:
    """Pacemaker: the next monitor of a dead resource."""
    return Term("a monitor finds the resource dead", ("pacemaker.monitor_interval",), 0.0,
                timers.seconds("pacemaker.monitor_interval"))


def disk_found_hung(timers: Timers) -> Term:
    """Pacemaker: the next test write, and the first monitor that finds it overdue."""
    within_s = timers.seconds("pacemaker.write_within")
    return Term("a monitor finds that the disk hangs",
                ("pacemaker.write_within", "pacemaker.monitor_interval"), within_s,
                DISK_EVERY_S + max(within_s, timers.seconds("pacemaker.monitor_interval")))


def isolation_found(timers: Timers) -> Term:
    """Pacemaker: the next reachability monitor with its four probes, then the dampening delay."""
    timeout_s = timers.seconds("pacemaker.reach_timeout")
    return Term("a member finds all peers unreachable",
                ("pacemaker.monitor_interval", "pacemaker.reach_timeout", "pacemaker.reach_dampen"), 0.0,
                timers.seconds("pacemaker.monitor_interval") + timeout_s
                + timers.seconds("pacemaker.reach_dampen"))


def address_started(timers: Timers) -> Term:
    """Pacemaker starts the address. The services behind it take their own time."""
    return Term("the address is started", ("pacemaker.operation_timeout",), 0.0, TAKEOVER_S)


def service_started(timers: Timers) -> Term:
    """Pacemaker promotes and mounts the volume, and starts the database or broker."""
    return Term("the service behind the address is started", ("pacemaker.operation_timeout",), 0.0, SERVICE_S)


def given_up_by_kernel(timers: Timers) -> Term:
    """The kernel drops a connection with unacknowledged data."""
    return Term("the kernel gives the connection up", ("tcp.retries2",), 0.0,
                silent_peer_s(timers.count("tcp.retries2")))


def found_idle(timers: Timers) -> Term:
    """The kernel drops an idle connection to a silent peer."""
    return Term("the kernel's keepalive gives the connection up",
                ("tcp.keepalive_time", "tcp.keepalive_interval", "tcp.keepalive_probes"), 0.0,
                keepalives_s(timers.seconds("tcp.keepalive_time"), timers.seconds("tcp.keepalive_interval"),
                             timers.count("tcp.keepalive_probes")))
