"""HAProxy: how soon a dead, silent or hung server is marked down, and how long requests may take."""

from __future__ import annotations

from fournines.cluster.timers.definition import Definition, Fixed, Given, Share, Steps
from fournines.cluster.timers.timer import Unit, shown

_CHECKS = "HAProxy 2.6 configuration manual, 5.2 inter, fastinter, downinter, fall, rise"
_GUIDE = "HA Guide lines 1918-1930"
_DEGRADED = "Fournines' comparison of the nodes in HAProxy (degraded_node.lua)"
_RELAXED_FROM_S, _RELAXED_S = 10.0, 4.0


class _ApiInterval(Share):
    """Every HAProxy checks every API on every controller, which is most of an idle cloud's requests."""

    def value(self, given: Given) -> tuple[float, str]:
        if given.target_s < _RELAXED_FROM_S:
            return Share.value(self, given)
        return _RELAXED_S, f"{shown(_RELAXED_S)} from {shown(_RELAXED_FROM_S)} of recover_within on"


def _checked(kind: str, inter: tuple[float, float], check: tuple[float, float],
             because_inter: str, because_check: str) -> tuple[Definition, ...]:
    """The health checks of one kind of listener. ``inter`` and ``check`` are pairs of a fraction of the
    target and a floor in seconds."""
    name = f"haproxy.{kind}."
    return (
        (_ApiInterval if kind == "api" else Share)(
            f"{name}inter", inter[0], at_least=inter[1], at_most=2.0, source=f"{_CHECKS}; {_GUIDE}",
            because=because_inter),
        Share(f"{name}fastinter", 1 / 2, of=f"{name}inter", at_least=0.2, at_most=1.0, source=_CHECKS,
              because="After a failed check the next one comes sooner, but not within the same brief stall."),
        Share(f"{name}downinter", 2, of=f"{name}inter", at_least=0.2, at_most=4.0, source=_CHECKS,
              because="A server that is down may be starting, and frequent checks would slow that down."),
        Share(f"{name}check", check[0], at_least=check[1], at_most=5.0,
              source=f"HAProxy 2.6 configuration manual, 4.2 timeout check; {_GUIDE}", because=because_check),
        Steps(f"{name}fall", ((0, 2), (20, 3), (60, 5)), source=f"{_CHECKS}; {_GUIDE}",
              because="One failed check may be a brief stall. The HA Guide's five would take a minute to "
                      "detect a hung API."),
        Fixed(f"{name}rise", 2, unit=Unit.COUNT, source=f"{_CHECKS}; {_GUIDE}",
              because="A server that passes twice has finished starting."),
    )


DEFINITIONS: tuple[Definition, ...] = (
    *_checked("api", (1 / 5, 0.6), (1 / 5, 0.6),
              "Checks occupy the API's own workers. More frequent ones pile up while it starts, and "
              "a request to a dead server is sent to another one anyway.",
              "A hung API accepts connections and never responds. Detecting that takes fall x check, which "
              "is also how long a busy API may take while another is fast."),
    *_checked("database", (3 / 50, 0.3), (1 / 10, 0.3),
              "The health endpoint keeps its SQL connection open, so a check is cheap.",
              "The health endpoint responds in milliseconds. A busy node gets a hundred times that."),
    *_checked("cache", (1 / 10, 0.3), (3 / 20, 0.45),
              "memcached responds from memory, so a check is cheap.",
              "memcached responds in a millisecond, but on two saturated cores 300 ms were too short."),
    *_checked("messaging", (1 / 10, 0.3), (3 / 20, 0.45),
              "A broker's listener responds without touching a queue.",
              "A broker that accepts connections and never responds is unusable."),
    Share("haproxy.apart.inter", 1 / 5, at_least=0.3, at_most=60.0, source=_CHECKS,
          because="How often a controller asks the others whether they still reach a higher-priority "
                  "controller that it has lost."),
    Fixed("haproxy.apart.fall", 5, unit=Unit.COUNT, source=_CHECKS,
          because="All controllers detect a dead one within the recovery target. A disagreement that lasts "
                  "longer is a partition between two."),
    Share("haproxy.degraded.slow", 1 / 50, at_least=0.2, at_most=1.0, source=_DEGRADED,
          because="A check of a database, cache or broker that takes this long is slow. TCP needs 200 ms to "
                  "repeat a lost packet, and a longer target tolerates a busier node."),
    Fixed("haproxy.degraded.checks", 8, unit=Unit.COUNT, source=_DEGRADED,
          because="A node is degraded after this many slow checks within the window, about one in four."),
    Share("haproxy.degraded.window", 1, at_least=5.0, at_most=20.0, refused_below=1.0, source=_DEGRADED,
          because="It holds about 30 checks of each node."),
    Fixed("haproxy.degraded.hold", 120, source=_DEGRADED,
          because="For this long no other node counts as degraded, in case the load moves with the roles."),
    Share("haproxy.connect", 3 / 100, at_least=0.15, at_most=10.0,
          source=f"HAProxy 2.6 configuration manual, 4.2 timeout connect; {_GUIDE}",
          because="A request to a silent server waits this long before another server is tried, up to "
                  "haproxy.retries times."),
    Fixed("haproxy.api.handshake", 0.5, grain=0.01, least=0.01,
          source="HAProxy 2.6 configuration manual, 4.2 timeout connect",
          because="Replaces a shorter haproxy.connect where an API is reached over TLS. A busy node's kernel "
                  "accepts at once, but a handshake needs CPU time on both nodes."),
    Share("haproxy.api.slowstart", 1, at_least=5.0, at_most=20.0,
          source="HAProxy 2.6 configuration manual, 5.2 slowstart",
          because="A returning API has cold caches and no pooled connections, and leastconn would send it "
                  "every waiting request."),
    Fixed("haproxy.queue", 600,
          source=f"HAProxy 2.6 configuration manual, 4.2 timeout queue; {_GUIDE}",
          because="A burst of requests is not a failure. They wait for a free server as long as a response "
                  "may take."),
    Fixed("haproxy.ldap_queue", 30, source="HAProxy 2.6 configuration manual, 4.2 timeout queue",
          because="While a directory is silent, its users' logins arrive faster than they fail."),
    Share("haproxy.http_request", 2, at_least=5.0, at_most=10.0,
          source=f"HAProxy 2.6 configuration manual, 4.2 timeout http-request; {_GUIDE}",
          because="Clients send their headers at once. One that does not only occupies a connection slot."),
    Fixed("haproxy.api.client", 600, source=f"HAProxy 2.6 configuration manual, 4.2 timeout client; {_GUIDE}",
          because="An upload or download may pause. No failure is detected by this, so it can be long."),
    Fixed("haproxy.api.server", 600, source=f"HAProxy 2.6 configuration manual, 4.2 timeout server; {_GUIDE}",
          because="Storing a large image takes minutes. Health checks find a hung member and end its "
                  "sessions."),
    Fixed("haproxy.tunnel.client", 28800, source="HAProxy 2.6 configuration manual, 4.2 timeout client",
          because="Pooled SQL and AMQP connections are idle for long; this is MariaDB's own wait_timeout."),
    Fixed("haproxy.tunnel.server", 28800, source="HAProxy 2.6 configuration manual, 4.2 timeout server, "
                                                 "timeout tunnel",
          because="It must outlast what clients keep in their pools, and a schema change on a large table."),
    Fixed("haproxy.etcd.client", 40, source="HAProxy 2.6 configuration manual, 4.2 timeout client",
          because="tooz has no TCP keepalive, so a connection that is idle during a failover fails a later "
                  "lock. It waits 30 s for a response."),
    Fixed("haproxy.retries", 3, unit=Unit.COUNT,
          source="HAProxy 2.6 configuration manual, 4.2 retries, option redispatch; HA Guide line 1917",
          because="Each retry goes to another server, so three reach all servers of a usual cluster."),
    Fixed("haproxy.client_fin", 60, grain=0.01, least=0.01,
          source="HAProxy 2.6 configuration manual, 4.2 timeout client-fin",
          because="A client may still be reading the end of a response that the server has finished."),
)
