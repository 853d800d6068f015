"""haproxy.cfg of a controller: a section for each listener that the layers asked for.

Every HAProxy checks every member all the time, so the one that gets a VIP knows already who is alive.
Source: HAProxy 2.6 configuration manual; section numbers are its.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache

from fournines.artifacts import haproxy
from fournines.artifacts.document import Scalar
from fournines.blueprint.contribution import Listener, Spread
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Node
from fournines.layers.layer import Site
from fournines.layers.loadbalancer import alive
from fournines.layers.loadbalancer.source_address import checked_by, connects_from_vip
from fournines.layers.loadbalancer.spec import LoadbalancerSpec
from fournines.layers.shipped_library import script

PEERS_PORT = 10000
SOCKET = "/run/haproxy/admin.sock"
ONE_MEMBER_SCRIPT = "/usr/lib/fournines/one_member.lua"
_PEERS = "controllers"
_CACHE_QUESTION, _CACHE_ANSWER = b"version\r\n".hex(), "^VERSION "
_AMQP_HEADER, _AMQP_ANSWER = "414d515000000901", "^0100"   # "AMQP" 0 0 9 1; a method frame: Connection.Start
_OLD_WORKERS_END_S = 300

Line = tuple[Scalar, ...]
_RETRY_ON: Line = ("retry-on", "conn-failure", "empty-response")


def document(site: Site, node: Node) -> haproxy.Document:
    """The whole configuration for the HAProxy on ``node``."""
    return _document(site, node, (("description", f"configuration {digest(site, node)}"),))


def digest(site: Site, node: Node) -> str:
    """Of all else that is in it, and of what it loads. A HAProxy that runs with it says so as its description
    (``show info``, 9.3 of the management guide); one whose reload has failed still tells that of the
    configuration before."""
    return _digests(site)[node.name]


@lru_cache(maxsize=1)
def _digests(site: Site) -> Mapping[str, str]:
    loaded = script("loadbalancer", ONE_MEMBER_SCRIPT).content
    texts = {node.name: haproxy.emit(_document(site, node, ())) for node in site.cluster.controllers}
    return {name: hashlib.sha256(text.encode() + loaded).hexdigest()[:16] for name, text in texts.items()}


def _document(site: Site, node: Node, description: Iterable[Line]) -> haproxy.Document:
    return haproxy.document(
        haproxy.section("global", "", (*_global(site, node), *description)),
        haproxy.section("defaults", "", _defaults(site)),
        haproxy.section("peers", _PEERS, (("peer", each.name, f"{each.replication}:{PEERS_PORT}")
                                          for each in site.cluster.controllers)),
        *alive.sections(site, node),
        *(section for listener in site.exchange.listeners for section in _sections(site, listener)),
    )


def _global(site: Site, node: Node) -> Iterator[Line]:
    spec = site.cluster.spec(LoadbalancerSpec) or LoadbalancerSpec()
    yield ("log", "/dev/log", "local0")
    yield ("log", "/dev/log", "local1", "notice")
    yield ("chroot", "/var/lib/haproxy")
    yield ("user", "haproxy")
    yield ("group", "haproxy")
    yield ("stats", "socket", SOCKET, "user", "haproxy", "group", "haproxy", "mode", "660",
           "level", "operator")
    yield ("lua-load", ONE_MEMBER_SCRIPT)
    yield ("localpeer", node.name)
    # Room for every frontend when all are full, each connection with two descriptors. A process that is full
    # accepts nobody, not Keepalived's question either: the VIP would go to the next node, which fills up as
    # well. With a maxconn HAProxy would not start where the machine allows for less.
    frontends = len(site.exchange.listeners) + alive.FRONTENDS
    yield ("fd-hard-limit", 2 * spec.connections * frontends)
    # A worker that a reload has replaced checks nobody any more: its connections must not live on for days.
    yield ("hard-stop-after", f"{_OLD_WORKERS_END_S}s")
    # Checks of three HAProxies that were started together shall not come together.
    yield ("spread-checks", 5)


def _defaults(site: Site) -> Iterator[Line]:
    spec = site.cluster.spec(LoadbalancerSpec) or LoadbalancerSpec()
    timers = site.timers
    yield ("log", "global")
    yield ("mode", "http")
    yield ("maxconn", spec.connections)
    yield ("option", "dontlognull")
    yield ("option", "redispatch", 1)
    yield ("retries", timers.count("haproxy.retries"))
    yield ("timeout", "connect", _ms(timers, "haproxy.connect"))
    yield ("timeout", "queue", _ms(timers, "haproxy.queue"))
    yield ("timeout", "http-request", _ms(timers, "haproxy.http_request"))
    yield ("timeout", "client", _ms(timers, "haproxy.api.client"))
    yield ("timeout", "server", _ms(timers, "haproxy.api.server"))
    yield ("timeout", "client-fin", _ms(timers, "haproxy.client_fin"))
    for side in ("clitcpka", "srvtcpka"):   # 4.2: a peer that vanished while nobody was sending
        yield ("option", side)
        yield (f"{side}-idle", _ms(timers, "tcp.keepalive_time"))
        yield (f"{side}-intvl", _ms(timers, "tcp.keepalive_interval"))
        yield (f"{side}-cnt", timers.count("tcp.keepalive_probes"))


def _sections(site: Site, listener: Listener) -> Iterator[haproxy.Section]:
    yield haproxy.section("listen", listener.name, _listener(site, listener))
    if connects_from_vip(site, listener):
        yield haproxy.section("backend", checked_by(site, listener), _checking_backend(site, listener))
    if listener.errand_port:
        yield haproxy.section("backend", _running(listener), _members_running(site, listener))


def _running(listener: Listener) -> str:
    """The backend of the servers that pass their health check, whatever their synthetic check says."""
    return f"{listener.name}_running"


def _listener(site: Site, listener: Listener) -> Iterator[Line]:
    timers, vip = site.timers, site.cluster.vips[listener.vip]
    public = site.cluster.public_vip if listener.public else None
    for each in (vip, public) if public else (vip,):
        yield ("bind", f"{each.address}:{listener.port}", *_user_timeout(timers))
    yield ("mode", listener.mode)
    yield from _http(timers, listener) if listener.mode == "http" else _tcp(timers, listener)
    yield from _spread(listener, site.cluster.spec(LoadbalancerSpec) or LoadbalancerSpec())
    if listener.errand_port:
        # If no server passes its synthetic check, the fault is in something that all depend on, and refusing
        # every request would only prolong it.
        yield ("use_backend", _running(listener), "if", "{", f"nbsrv({listener.name})", "eq", 0, "}")
    from_vip = connects_from_vip(site, listener)
    yield from [("source", str(vip.address))] if from_vip else _check(timers, listener)
    checks = () if from_vip else _check_options(timers, listener)
    yield ("default-server", *checks, *_at_once(listener), *_when_gone(timers))
    for number, name in enumerate(listener.members):
        spare = ("backup",) if listener.spread is Spread.ONE_ACTIVE and number else ()
        track = ("track", f"{checked_by(site, listener)}/{name}") if from_vip else ()
        yield (*_server(site, listener, name), *spare, *track)


def _server(site: Site, listener: Listener, name: str) -> Line:
    return ("server", name, f"{site.cluster.node(name).management}:{listener.port}")


def _checking_backend(site: Site, listener: Listener) -> Iterator[Line]:
    yield ("mode", listener.mode)
    yield from _check(site.timers, listener)
    yield ("default-server", *_check_options(site.timers, listener))
    yield from (_server(site, listener, name) for name in listener.members)


def _members_running(site: Site, listener: Listener) -> Iterator[Line]:
    """The same members, each up while it is up there (``track``), with a weight of its own."""
    yield _RETRY_ON
    yield from _waiting(listener)
    yield from _spread(listener, site.cluster.spec(LoadbalancerSpec) or LoadbalancerSpec())
    yield ("default-server", *_at_once(listener), *_when_gone(site.timers))
    for name in listener.members:
        yield (*_server(site, listener, name), "track", f"{listener.name}/{name}")


def _http(timers: Timers, listener: Listener) -> Iterator[Line]:
    yield ("timeout", "tunnel", _ms(timers, "haproxy.tunnel.server"))   # a websocket, such as a console
    yield ("option", "httplog")
    yield ("option", "forwardfor")
    yield from _waiting(listener)
    # A request may be sent again when no byte of an answer came, but only one that changes nothing: METH_GET
    # is GET or HEAD (7.4). Connections that failed are tried again whatever the method: nothing was sent.
    yield _RETRY_ON
    again: Line = ("METH_GET",)
    if listener.repeatable_post:
        # Whose body is still under way when its head is passed on cannot be sent again.
        yield ("option", "http-buffer-request")
        again = (*again, "or", "METH_POST", "{", "path", listener.repeatable_post, "}")
    yield ("http-request", "disable-l7-retry", "unless", *again)


def _waiting(listener: Listener) -> Iterator[Line]:
    """4.2 abortonclose: a request whose client has left gives up its place. Else members work through what
    nobody waits for, and meanwhile the clients behind it leave too."""
    if listener.at_once:
        yield ("option", "abortonclose")


def _tcp(timers: Timers, listener: Listener) -> Iterator[Line]:
    yield ("option", "tcplog")
    yield ("timeout", "client", _ms(timers, "haproxy.tunnel.client"))
    yield ("timeout", "server", _ms(timers, "haproxy.tunnel.server"))
    if listener.kind == "database":
        yield ("clitcpka-cnt", timers.count("tcp.sql_keepalive_probes"))


def _check(timers: Timers, listener: Listener) -> Iterator[Line]:
    yield ("timeout", "check", _ms(timers, f"haproxy.{listener.kind}.check"))
    if listener.check_path:
        # For every answer in plain text oslo.middleware compiles a template: half of what a check costs.
        accept = "application/json" if listener.kind == "api" else ""
        yield from alive.http_check(listener.check_path, listener.name, accept)
    elif listener.kind == "messaging":
        yield ("option", "tcp-check")
        yield ("tcp-check", "connect")
        yield ("tcp-check", "send-binary", _AMQP_HEADER)
        yield ("tcp-check", "expect", "rbinary", _AMQP_ANSWER)
    elif listener.kind == "cache":
        yield ("option", "tcp-check")
        yield ("tcp-check", "connect")
        yield ("tcp-check", "send-binary", _CACHE_QUESTION)
        yield ("tcp-check", "expect", "rstring", _CACHE_ANSWER)


def _spread(listener: Listener, spec: LoadbalancerSpec) -> Iterator[Line]:
    if listener.spread is not Spread.ONE_ACTIVE:
        yield ("balance", spec.balance if listener.mode == "http" else listener.spread.value)
        return
    # One entry for everybody: the member chosen last, known to all HAProxies. It is kept while that member is
    # up, so nothing moves when an older one returns, nor when the VIP moves. Each new connection takes
    # room until its member has answered; without room, a new choice would not be noted at all.
    yield ("stick-table", "type", "integer", "size", 2 * spec.connections, "nopurge", "peers", _PEERS)
    yield ("stick", "on", "int(1)")


def _check_options(timers: Timers, listener: Listener) -> Line:
    kind = f"haproxy.{listener.kind}"
    port: Line = ("port", listener.check_port) if listener.check_port else ()
    return ("check", *port,
            "inter", _ms(timers, f"{kind}.inter"), "fastinter", _ms(timers, f"{kind}.fastinter"),
            "downinter", _ms(timers, f"{kind}.downinter"), "fall", timers.count(f"{kind}.fall"),
            "rise", timers.count(f"{kind}.rise"), *_errand_options(timers, listener))


def _errand_options(timers: Timers, listener: Listener) -> Line:
    """5.2 agent-check: the answer is a weight, and what is under way at a member of weight 0 goes on. An
    agent that is gone changes nothing."""
    if not listener.errand_port:
        return ()
    return ("agent-check", "agent-port", listener.errand_port,
            "agent-inter", _ms(timers, f"haproxy.{listener.kind}.inter"), "agent-send", f"{listener.name}\n")


def _at_once(listener: Listener) -> Line:
    """5.2 maxconn: in HTTP mode a number of requests. Checks are not among them."""
    return ("maxconn", listener.at_once) if listener.at_once else ()


def _when_gone(timers: Timers) -> Line:
    return ("on-marked-down", "shutdown-sessions", *_user_timeout(timers))


def _user_timeout(timers: Timers) -> Line:
    return ("tcp-ut", _ms(timers, "tcp.user_timeout")) if timers.seconds("tcp.user_timeout") else ()


def _ms(timers: Timers, name: str) -> str:
    return f"{timers.ms(name)}ms"
