"""haproxy.cfg of a controller, with a section for each listener that the layers requested.

Every HAProxy checks every server all the time, so a new VIP holder already knows which are up. Section
numbers refer to the HAProxy 2.6 configuration manual.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache

from fournines.blueprint.contribution import Listener, Spread
from fournines.blueprint.scripts import script
from fournines.cluster import sizes
from fournines.cluster.sizes import connections
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Node
from fournines.formats import haproxy
from fournines.formats.document import Scalar
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import alive, cache_check, fair_shares, member_tls, metrics, tls_config
from fournines.layers.haproxy.source_address import checked_by, connects_from_vip
from fournines.layers.haproxy.spec import LoadbalancerSpec
from fournines.on_node.haproxy import handover

PEERS_PORT = 10000
SOCKET = "/run/haproxy/admin.sock"
LUA_SCRIPTS = tuple(f"/usr/lib/fournines/{name}.lua"   # in the order of loading
                    for name in ("periodic", "one_member", "slow_servers", "degraded_node"))
_PEERS = "controllers"
_AMQP_HEADER, _AMQP_ANSWER = "414d515000000901", "^0100"   # "AMQP" 0 0 9 1; a method frame: Connection.Start
_OLD_WORKERS_END_S = 300
_MAXQUEUE = 1_000_000   # more than a listener admits
# That of ``option httplog`` without the query string, which has the tokens of consoles and signed URLs.
_HTTP_LOG = ("%ci:%cp [%tr] %ft %b/%s %TR/%Tw/%Tc/%Tr/%Ta %ST %B %CC %CS %tsc %ac/%fc/%bc/%sc/%rc %sq/%bq "
             '%hr %hs "%HM %HPO %HV"')

Line = tuple[Scalar, ...]


def document(site: Site, node: Node) -> haproxy.Document:
    """The whole configuration for the HAProxy on ``node``."""
    return _document(site, node, (("description", f"configuration {digest(site, node)}"),))


def digest(site: Site, node: Node) -> str:
    """A hash of the rest of the configuration and of the Lua scripts.

    HAProxy reports it as its description (``show info``). After a failed reload it still reports the old one.
    """
    return _digests(site)[node.name]


@lru_cache(maxsize=1)
def _digests(site: Site) -> Mapping[str, str]:
    loaded = b"".join(script("haproxy", path).content for path in LUA_SCRIPTS)
    texts = {node.name: haproxy.emit(_document(site, node, ())) for node in site.cluster.controllers}
    return {name: hashlib.sha256(text.encode() + loaded).hexdigest()[:16] for name, text in texts.items()}


def _document(site: Site, node: Node, description: Iterable[Line]) -> haproxy.Document:
    return haproxy.document(
        haproxy.section("global", "", (*_global(site, node), *description)),
        haproxy.section("defaults", "", _defaults(site)),
        haproxy.section("peers", _PEERS, (("peer", each.name, f"{each.replication}:{PEERS_PORT}")
                                          for each in site.cluster.controllers)),
        *alive.sections(site, node),
        *metrics.sections(site.cluster, node),
        *(section for listener in site.exchange.listeners
          for section in _sections(site, listener, node)),
    )


def _global(site: Site, node: Node) -> Iterator[Line]:
    yield ("log", "/dev/log", "local0")
    yield ("log", "/dev/log", "local1", "notice")
    yield ("chroot", "/var/lib/haproxy")
    yield ("user", "haproxy")
    yield ("group", "haproxy")
    yield ("stats", "socket", SOCKET, "user", "haproxy", "group", "haproxy", "mode", "660",
           "level", "operator")
    yield from tls_config.global_lines(site)
    yield from _lua(site)
    yield ("localpeer", node.name)
    # Two descriptors per connection, with every frontend full. A full process would not accept Keepalived's
    # check either, so the VIP would move to the next node and fill that too. A global maxconn would keep
    # HAProxy from starting where the host's limit is lower.
    frontends = sum(1 + bool(listener.tunnel) + bool(fair_shares.side_queues(site, listener))
                    for listener in site.exchange.listeners)
    frontends += alive.FRONTENDS + tls_config.extra_frontends(site)
    yield ("fd-hard-limit", 2 * _connections(site) * frontends)
    # An old worker runs no health checks after a reload, so its connections must not last for days.
    yield ("hard-stop-after", f"{_OLD_WORKERS_END_S}s")
    # Keep the checks of HAProxies that started together from arriving together.
    yield ("spread-checks", 5)
    # With zero-copy forwarding, HAProxy 3.0 stops reading an upload that the server has refused, and the
    # client hangs until ``timeout client``.
    yield (".if", "version_atleast(2.9)")
    yield ("tune.disable-zero-copy-forwarding",)
    yield (".endif",)


def _lua(site: Site) -> Iterator[Line]:
    """The scripts' settings are in the environment, because HAProxy 2.6 passes them no arguments."""
    checks = []
    for listener in site.exchange.listeners:
        fastinter_ms = site.timers.ms(f"haproxy.{listener.kind}.fastinter")
        checks.append(f"{checked_by(site, listener)}:{listener.kind}:{fastinter_ms}")
    yield ("setenv", "FOURNINES_CHECKS", ",".join(checks) or "none")
    degraded = (site.timers.ms("haproxy.degraded.slow"), site.timers.count("haproxy.degraded.checks"),
                site.timers.ms("haproxy.degraded.window"), site.timers.ms("haproxy.degraded.hold"))
    yield ("setenv", "FOURNINES_DEGRADED", ":".join(map(str, degraded)))
    yield from (("lua-load", path) for path in LUA_SCRIPTS)


def _connections(site: Site) -> int:
    return sizes.PROXY_CONNECTIONS.of(site.cluster)


def _defaults(site: Site) -> Iterator[Line]:
    timers = site.timers
    yield ("log", "global")
    yield ("mode", "http")
    yield ("maxconn", _connections(site))
    yield ("option", "dontlognull")
    yield ("option", "redispatch", 1)
    yield ("retries", timers.count("haproxy.retries"))
    yield ("timeout", "connect", _ms(timers, "haproxy.connect"))
    yield ("timeout", "queue", _ms(timers, "haproxy.queue"))
    yield ("timeout", "http-request", _ms(timers, "haproxy.http_request"))
    yield ("timeout", "client", _ms(timers, "haproxy.api.client"))
    yield ("timeout", "server", _ms(timers, "haproxy.api.server"))
    yield ("timeout", "client-fin", _ms(timers, "haproxy.client_fin"))
    for side in ("clitcpka", "srvtcpka"):   # 4.2: detect a dead peer of an idle connection
        yield ("option", side)
        yield (f"{side}-idle", _ms(timers, "tcp.keepalive_time"))
        yield (f"{side}-intvl", _ms(timers, "tcp.keepalive_interval"))
        yield (f"{side}-cnt", timers.count("tcp.keepalive_probes"))


def _sections(site: Site, listener: Listener, node: Node) -> Iterator[haproxy.Section]:
    yield haproxy.section("listen", listener.name, _listener(site, listener, node))
    if checked_by(site, listener) != listener.name:
        yield haproxy.section("backend", checked_by(site, listener), _checking_backend(site, listener, node))
    if listener.agent_port:
        yield haproxy.section("backend", running(listener), _members_running(site, listener, node))
    if fair_shares.side_queues(site, listener):
        yield from fair_shares.sections(site, listener)
        yield haproxy.section("frontend", fair_shares.relay(listener), _relay(site, listener))
    yield from member_tls.tunnels(site, listener, _user_timeout(site.timers))
    yield from tls_config.sections(site, listener, node, _user_timeout(site.timers))


def running(listener: Listener) -> str:
    """The backend of the servers that pass their health check, whatever their synthetic check says."""
    return f"{listener.name}_running"


def _listener(site: Site, listener: Listener, node: Node) -> Iterator[Line]:
    timers, vip = site.timers, site.cluster.vips[listener.vip]
    yield from tls_config.binds(site, listener, _user_timeout(timers))
    yield ("mode", listener.mode)
    yield from fair_shares.first_rule(site, listener)
    yield from _http(timers, listener) if listener.mode == "http" else _tcp(timers, listener)
    if listener.mode == "tcp" and site.distribution.haproxy >= (3, 0):
        # Without a filter, shutdown-sessions closes only the server side of a session that is still
        # connecting. Its client would wait for the database's greeting until its own timeout.
        yield ("filter", "trace", "quiet")
    if listener.kind == "database":
        yield ("maxconn", connections.sql_clients(site.cluster))
    yield from tls_config.http_lines(site, listener)
    yield from tls_config.connect_timeout(site, listener)
    yield from _spread(site, listener)
    yield from fair_shares.last_rules(site, listener)
    yield from _fallback(listener)
    if connects_from_vip(site, listener):
        yield ("source", str(vip.address))
    tracks = checked_by(site, listener) != listener.name
    yield from () if tracks else _check(site, listener)
    checks = () if tracks else _check_options(timers, listener)
    yield ("default-server", *checks, *_maxconn(listener), *_slowstart(timers, listener),
           *_on_failure(timers))
    for number, name in enumerate(listener.members):
        spare = ("backup",) if listener.spread is Spread.ONE_ACTIVE and number else ()
        track = ("track", f"{checked_by(site, listener)}/{name}") if tracks else ()
        yield (*_server(site, listener, node, name), *spare, *track)


def _fallback(listener: Listener) -> Iterator[Line]:
    """If no server passes its synthetic check, the fault is in something that all depend on, and refusing
    every request would only prolong it."""
    if listener.agent_port:
        yield ("use_backend", running(listener), "if", "{", f"nbsrv({listener.name})", "eq", 0, "}")


def _relay(site: Site, listener: Listener) -> Iterator[Line]:
    """A frontend of its own, because the listener's may be full of the requests that wait for it."""
    yield from fair_shares.relay_lines(site, listener)
    yield ("log-format", _HTTP_LOG)
    yield from _safe_retries(listener)
    yield from _fallback(listener)
    yield ("default_backend", listener.name)


def _server(site: Site, listener: Listener, node: Node, name: str) -> Line:
    return ("server", name, *tls_config.server(site, listener, node, site.cluster.node(name)))


def _checking_backend(site: Site, listener: Listener, node: Node) -> Iterator[Line]:
    yield ("mode", listener.mode)
    yield from _check(site, listener)
    yield from member_tls.check_timeouts(site.timers, listener)
    yield ("default-server", *_check_options(site.timers, listener))
    yield from (_server(site, listener, node, name) for name in listener.members)


def _members_running(site: Site, listener: Listener, node: Node) -> Iterator[Line]:
    """The same servers, which track the listener's health checks but ignore its agent-check weights.

    With ``maxqueue``, requests wait in a server's own queue. A server takes none from the backend's while the
    one that it tracks has weight 0 (process_srv_queue in HAProxy's queue.c)."""
    own_queues = ("maxqueue", _MAXQUEUE) if listener.at_once else ()
    yield _retry_on(listener)
    yield from tls_config.connect_timeout(site, listener)
    yield from _abort_on_close(listener)
    yield from _spread(site, listener)
    yield ("default-server", *_maxconn(listener), *own_queues, *_on_failure(site.timers))
    for name in listener.members:
        yield (*_server(site, listener, node, name), "track", f"{listener.name}/{name}")


def _http(timers: Timers, listener: Listener) -> Iterator[Line]:
    yield ("timeout", "tunnel", _ms(timers, "haproxy.tunnel.server"))   # a websocket, such as a console
    yield ("log-format", _HTTP_LOG)
    yield ("option", "forwardfor")
    yield from _abort_on_close(listener)
    yield _retry_on(listener)
    yield from _safe_retries(listener)
    # Before the VIP is handed over, no client may keep a connection. The variable is a time, so it expires.
    yield ("http-after-response", "set-header", "Connection", "close",
           "if", "{", f"date,sub({handover.CLOSING})", "lt", 0, "}")


def _retry_on(listener: Listener) -> Line:
    """A service answers 500 when it meets a SQL connection that a failover has broken."""
    return ("retry-on", "conn-failure", "empty-response", *(() if listener.calls_outside else ("500",)))


def _safe_retries(listener: Listener) -> Iterator[Line]:
    """Resend a request only if it changes nothing: METH_GET is GET or HEAD (7.4). A failed connect is retried
    for any method, because nothing was sent."""
    again: Line = ("METH_GET",)
    if listener.repeatable_post:
        # A request can only be retried if its whole body was buffered.
        yield ("option", "http-buffer-request")
        again = (*again, "or", "METH_POST", "{", "path", listener.repeatable_post, "}")
    yield ("http-request", "disable-l7-retry", "unless", *again)


def _abort_on_close(listener: Listener) -> Iterator[Line]:
    """4.2 abortonclose: drop a queued request whose client has left. Otherwise the servers work on abandoned
    requests while the clients behind them time out too. HAProxy 2.6 misses those from a side queue."""
    if listener.at_once:
        yield ("option", "abortonclose")


def _tcp(timers: Timers, listener: Listener) -> Iterator[Line]:
    yield ("option", "tcplog")
    yield ("timeout", "client", _ms(timers, listener.idle_timer))
    yield ("timeout", "server", _ms(timers, "haproxy.tunnel.server"))
    if listener.kind == "database":
        yield ("clitcpka-cnt", timers.count("tcp.sql_keepalive_probes"))


def _check(site: Site, listener: Listener) -> Iterator[Line]:
    yield ("timeout", "check", _ms(site.timers, f"haproxy.{listener.kind}.check"))
    if listener.check_path:
        # oslo.middleware compiles a template for every plain-text response, which is half of a check's cost.
        accept = "application/json" if listener.kind == "api" else ""
        yield from alive.http_check(listener.check_path, listener.name, accept)
    elif listener.kind == "messaging":
        yield ("option", "tcp-check")
        yield member_tls.check_connect(listener)
        yield ("tcp-check", "send-binary", _AMQP_HEADER)
        yield ("tcp-check", "expect", "rbinary", _AMQP_ANSWER)
    elif listener.kind == "cache":
        yield ("option", "tcp-check")
        yield member_tls.check_connect(listener)
        yield from cache_check.exchange(listener, checked_by(site, listener))


def _spread(site: Site, listener: Listener) -> Iterator[Line]:
    spec = site.cluster.spec(LoadbalancerSpec) or LoadbalancerSpec()
    if listener.website:
        # A page names its scripts by their hash, which differs between members while they are upgraded.
        yield from (("balance", "source"), ("hash-type", "consistent"))
        return
    if listener.spread is not Spread.ONE_ACTIVE:
        yield ("balance", spec.balance if listener.mode == "http" else listener.spread.value)
        return
    # A single entry for all clients holds the server that was chosen last, and is shared between the
    # HAProxies. It stays while that server is up, so nothing moves when another returns or the VIP moves.
    # Each new connection occupies a slot until its server responds, and a full table would not record a new
    # choice.
    yield ("stick-table", "type", "integer", "size", 2 * _connections(site), "nopurge", "peers", _PEERS)
    yield ("stick", "on", "int(1)")


def _check_options(timers: Timers, listener: Listener) -> Line:
    kind = f"haproxy.{listener.kind}"
    port: Line = ("port", listener.check_port) if listener.check_port else ()
    return ("check", *port, *member_tls.check_options(listener),
            "inter", _ms(timers, f"{kind}.inter"), "fastinter", _ms(timers, f"{kind}.fastinter"),
            "downinter", _ms(timers, f"{kind}.downinter"), "fall", timers.count(f"{kind}.fall"),
            "rise", timers.count(f"{kind}.rise"), *_agent_check(timers, listener))


def _agent_check(timers: Timers, listener: Listener) -> Line:
    """5.2 agent-check: the agent returns a weight. Requests in flight continue at weight 0, and an
    unreachable agent changes nothing.

    ``observe layer7`` is not used, because one client that provokes errors could take out every server.
    """
    if not listener.agent_port:
        return ()
    return ("agent-check", "agent-port", listener.agent_port,
            "agent-inter", _ms(timers, f"haproxy.{listener.kind}.inter"), "agent-send", f"{listener.name}\n")


def _maxconn(listener: Listener) -> Line:
    """5.2 maxconn: in HTTP mode it limits requests. Health checks do not count."""
    return ("maxconn", listener.at_once) if listener.at_once else ()


def _slowstart(timers: Timers, listener: Listener) -> Line:
    """5.2 slowstart: the weight and ``maxconn`` of a server that was down grow over this time."""
    return ("slowstart", _ms(timers, "haproxy.api.slowstart")) if listener.mode == "http" else ()


def _on_failure(timers: Timers) -> Line:
    return ("on-marked-down", "shutdown-sessions", *_user_timeout(timers))


def _user_timeout(timers: Timers) -> Line:
    return ("tcp-ut", _ms(timers, "tcp.user_timeout")) if timers.seconds("tcp.user_timeout") else ()


def _ms(timers: Timers, name: str) -> str:
    return f"{timers.ms(name)}ms"
