"""Timeouts of OpenStack's libraries (oslo.db, oslo.messaging, oslo.cache), GlusterFS and systemd."""

from __future__ import annotations

from fournines.cluster.timers.backends import BACKENDS_WITHIN
from fournines.cluster.timers.definition import Calculated, Definition, Fixed, Given, Share, to_grain
from fournines.cluster.timers.timer import Unit, shown

_DB = "oslo.db 12.1 configuration options"
_RABBIT = "oslo.messaging 14.0 configuration options"
_CACHE = "oslo.cache 3.2 configuration options"


def _heartbeat(given: Given) -> tuple[float, str]:
    """Three timeouts fit into the target. The floor is 3 s, or 2 s where the target has no room for that."""
    floor_s = 3 if given.target_s >= 5 else 2
    value = min(max(to_grain(0.3 * given.target_s, 1), floor_s), 60)
    return value, f"0.3 x recover_within = 0.3 x {shown(given.target_s)}, in whole seconds, {floor_s} to 60 s"


DEFINITIONS: tuple[Definition, ...] = (
    Share("oslo.db.connect_timeout", 0.4, at_least=2, at_most=10, grain=1,
          source="PyMySQL connect(connect_timeout), default 10, whole seconds in SQLAlchemy's URL",
          because="A SYN that is lost while the VIP moves is retransmitted after 1 s, which must fit in."),
    Fixed("oslo.db.read_timeout", 300,
          source="PyMySQL connect(read_timeout, write_timeout), default none, whole seconds in "
                 "SQLAlchemy's URL",
          because="A last resort, far above InnoDB's lock wait of 50 s. Failover does not depend on it."),
    Fixed("oslo.db.recycle", 300, source=f"{_DB}, connection_recycle_time (default 3600)",
          because="Pools must renew their connections well before HAProxy's idle timeout closes them."),
    Fixed("oslo.db.max_retries", -1, unit=Unit.COUNT, least=-1, source=f"{_DB}, max_retries (-1: for ever)",
          because="A service that starts before its database must keep waiting for it."),
    Share("oslo.db.retry_interval", 1 / 5, at_least=1, at_most=10, grain=1, source=f"{_DB}, retry_interval",
          because="How soon a starting service notices that its database is up."),
    Calculated("oslo.messaging.heartbeat_timeout", _heartbeat, unit=Unit.SECONDS,
               source=f"{_RABBIT}, heartbeat_timeout_threshold; also the connection's TCP_USER_TIMEOUT",
               because="A publisher leaves a silent broker after one timeout. The broker drops the consumers "
                       "of a lost node after two to three, and then redelivers their messages."),
    Fixed("oslo.messaging.heartbeat_rate", 3, unit=Unit.COUNT,
          source=f"{_RABBIT}, heartbeat_rate (default 3)",
          because="Three checks per heartbeat timeout, so that one late check is not a failure."),
    Fixed("oslo.messaging.retry_interval", 1, source=f"{_RABBIT}, rabbit_retry_interval; HA Guide line 1878",
          because="The pause after every broker address has failed. With a list of brokers, a single failure "
                  "never reaches it."),
    Share("oslo.messaging.retry_backoff", 1 / 5, at_least=1, at_most=2, grain=1,
          source=f"{_RABBIT}, rabbit_retry_backoff; HA Guide line 1880",
          because="How much the pause grows with each further round."),
    Fixed("oslo.messaging.interval_max", 1,
          source=f"{_RABBIT}, rabbit_interval_max (default 30); kombu adds rabbit_retry_interval to it",
          because="Set when there is a single broker address, such as the VIP. Clients retry it until it "
                  "serves, and must notice that soon."),
    Fixed("oslo.messaging.rpc_response_timeout", 60, source=f"{_RABBIT}, rpc_response_timeout (default 60)",
          because="Calls may take long. Lost connections are detected by heartbeats, not by this."),
    Share("oslo.messaging.heat_response_timeout", 3, of="oslo.messaging.rpc_response_timeout", at_least=1,
          at_most=600, grain=1, source=f"{_RABBIT}, rpc_response_timeout (default 60), in heat.conf",
          because="An engine validates the whole template and logs in to Keystone several times before it "
                  "replies. If the API gives up first, it answers 500, and the stack is created anyway."),
    Share("oslo.messaging.kombu_reconnect_delay", 1 / 10, of=BACKENDS_WITHIN, at_least=0.1, at_most=1.0,
          source=f"{_RABBIT}, kombu_reconnect_delay (default 1.0)",
          because="A pause before reconnecting, so that a thousand clients do not arrive at once."),
    Share("amqp.confirm_timeout", 0.15, of=BACKENDS_WITHIN, at_least=0.5, at_most=10.0,
          source="RabbitMQ consumer acknowledgements and publisher confirms guide: no limit of its own",
          because="A publisher that reconnects before the brokers drop the lost node may never get a "
                  "confirm, and must try another connection. Drills do that, and your own publishers "
                  "should."),
    Share("oslo.cache.socket_timeout", 0.7, at_least=2, at_most=40, grain=1,
          source=f"{_CACHE}, memcache_socket_timeout (default 1.0); whole seconds in keystonemiddleware",
          because="Longer than HAProxy needs to leave a hung memcached. A client that gives up sooner "
                  "recomputes everything, which adds load to a busy node."),
    Fixed("oslo.cache.dead_retry", 0, least=0, source=f"{_CACHE}, memcache_dead_retry (default 300)",
          because="After a failover every process finds its pooled connection closed. With any pause, each "
                  "would then compute its next requests without the cache, which works again by then."),
    Share("oslo.cache.pool_connection_get_timeout", 1 / 5, at_least=1, at_most=10, grain=1,
          source=f"{_CACHE}, memcache_pool_connection_get_timeout (default 10, whole seconds)",
          because="When all cache connections are in use, continuing without the cache is faster."),
    Share("oslo.auth.http_timeout", 0.8, at_least=20, at_most=60, grain=1,
          source="keystonemiddleware 10.1 configuration options, http_connect_timeout (default none, whole "
                 "seconds)",
          because="A service's login costs a password hash and may wait in HAProxy's queue. A token "
                  "validation that was in flight when the VIP's holder died is retried after this time."),
    Share("images.ping_timeout", 0.4, at_least=1, at_most=42, grain=1,
          source="Gluster administrator guide, network.ping-timeout (default 42, whole seconds)",
          because="Image reads and writes block for one to two of these when a replica goes silent."),
    Share("images.heal_interval", 1, at_least=5, at_most=600, grain=1, refused_below=5,
          source="gluster volume set help, cluster.heal-timeout (default 600, whole seconds, at least 5)",
          because="How soon a replica that missed writes is found. Until it is healed, losing another "
                  "replica may make images unavailable."),
    Share("systemd.restart_delay", 1 / 5, at_least=0.5, at_most=5.0, source="systemd.service(5) RestartSec",
          because="A crashed process restarts by itself, but not so fast that a crash loop overloads the "
                  "node."),
)
