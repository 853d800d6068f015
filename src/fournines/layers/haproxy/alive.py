"""HAProxy's ``/alive`` page, which tells Keepalived whether this node may hold a VIP.

HAProxy answers from its own health checks, so no process is started. The page does not fail when backends are
down, or all nodes would release the VIPs at once. It fails in two cases that would give a VIP two holders:
the node is cut off from the majority, or it cannot reach a higher-priority node that others still reach.
It also fails while a majority finds the node degraded (``node/degraded_node.lua``).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations

from fournines.cluster.topology import Node
from fournines.formats import haproxy
from fournines.formats.document import Scalar
from fournines.layers.common.layer import Site
from fournines.layers.haproxy.source_address import checked_by
from fournines.on_node.lib import degraded

ALIVE_PORT, REACH_PORT = degraded.PORT, 8405
ALIVE_PATH = "/alive"
FRONTENDS = 2   # the frontends on those two ports

Line = tuple[Scalar, ...]
_IS_DEGRADED = ("{", "lua.is_degraded", "-m", "str", "yes", "}")
# Without its own log format, a frontend logs every connection on accept and ignores dontlog-normal.
_QUIET: tuple[Line, ...] = (("option", "httplog"), ("option", "dontlog-normal"))


def sections(site: Site, node: Node) -> Iterator[haproxy.Section]:
    """The frontends for Keepalived and for the other nodes, and the backends that they need."""
    yield haproxy.section("frontend", "alive", _alive(site, node))
    if not _can_compare(site):
        return
    yield haproxy.section("frontend", "reach", _reach(site, node))
    yield haproxy.section("backend", "opinions", _opinions(site, node))
    for higher in _higher_priorities(site, node):
        yield haproxy.section("backend", f"reached_{higher}", _reached(site, node, higher))
        yield haproxy.section("backend", f"with_{higher}", _partition_timer(site, higher))


def _alive(site: Site, node: Node) -> Iterator[Line]:
    yield ("bind", f"127.0.0.1:{ALIVE_PORT}")
    yield ("monitor-uri", ALIVE_PATH)
    if _can_compare(site):
        yield ("monitor", "fail", "if", *_IS_DEGRADED)
    database = next((checked_by(site, each) for each in site.exchange.listeners
                     if each.kind == "database" and node.name in each.members), "")
    if _can_compare(site) and (database or _higher_priorities(site, node)):
        if database:
            yield ("acl", "own_database", f"srv_is_up({database}/{node.name})")
        yield from _reaches(site, node)
        if database:
            yield from _cut_off(_others(site, node))
        yield from _partitioned(site, node)
    verdict = ("if", "{", "path", degraded.PATH, "}")
    if _can_compare(site):
        yield ("http-request", "return", "status", degraded.STATUS, *verdict, *_IS_DEGRADED)
    yield ("http-request", "return", "status", 200, *verdict)
    yield from _QUIET


def _reaches(site: Site, node: Node) -> Iterator[Line]:
    """Another node is reachable while any of its services is up."""
    for other in _others(site, node):   # ACL lines with the same name are ORed
        for listener in site.exchange.listeners:
            if other in listener.members:
                yield ("acl", f"reaches_{other}", f"srv_is_up({checked_by(site, listener)}/{other})")


def _cut_off(others: Sequence[str]) -> Iterator[Line]:
    """Fail if this node reaches no majority and its own database is down, which is the minority side of a
    partition. Neither alone is enough: a database may fail by itself, and other nodes may be down for
    maintenance."""
    majority = (len(others) + 1) // 2 + 1
    too_many = len(others) + 1 - majority + 1   # this many unreachable nodes leave no majority
    for away in combinations(others, too_many):
        yield ("monitor", "fail", "if", "!own_database", *(f"!reaches_{other}" for other in away))


def _partitioned(site: Site, node: Node) -> Iterator[Line]:
    """Fail if a higher-priority node is unreachable from here while another node reaches it.

    Neither would hear the other's adverts, so the lower priority must yield. All nodes detect a dead one
    within the recovery target, so only a disagreement that lasts that long counts. To time it, HAProxy runs a
    health check against itself."""
    higher_priority = _higher_priorities(site, node)
    for higher in higher_priority:
        yield ("acl", f"others_reach_{higher}", f"nbsrv(reached_{higher})", "gt", 0)
        yield ("acl", f"with_{higher}", f"srv_is_up(with_{higher}/{higher})")
        yield ("monitor", "fail", "if", f"!with_{higher}")
    for higher in higher_priority:
        yield ("http-request", "return", "status", 404, "if", "{", "path", f"/with/{higher}", "}",
               f"!reaches_{higher}", f"others_reach_{higher}")
        yield ("http-request", "return", "status", 200, "if", "{", "path", f"/with/{higher}", "}")


def _reach(site: Site, node: Node) -> Iterator[Line]:
    """Reports which nodes this one reaches. It uses 404, because every 503 would be logged."""
    yield ("bind", f"{node.management}:{REACH_PORT}")
    yield from _reaches(site, node)
    for other in _others(site, node):
        yield ("http-request", "return", "status", 200, "if", "{", "path", f"/reaches/{other}", "}",
               f"reaches_{other}")
        yield ("http-request", "return", "status", degraded.STATUS,
               "if", "{", "path", f"/opinion/{other}", "}", "{", "lua.degraded_node", "-m", "str", other, "}")
    yield ("http-request", "return", "status", 404)
    yield from _QUIET


def _opinions(site: Site, node: Node) -> Iterator[Line]:
    """The other nodes, each down while it finds this one degraded."""
    yield ("option", "httpchk", "GET", f"/opinion/{node.name}")
    yield ("http-check", "expect", "!", "status", degraded.STATUS)
    yield ("default-server", "check", "inter", f"{site.timers.ms('haproxy.degraded.window') // 10}ms",
           "fall", site.timers.count("haproxy.apart.fall"), "rise", 1)
    for other in _others(site, node):
        yield ("server", other, f"{site.cluster.node(other).management}:{REACH_PORT}")


def _reached(site: Site, node: Node, higher: str) -> Iterator[Line]:
    """The other nodes, each up while it reaches the higher-priority node."""
    yield from _checks(site, f"/reaches/{higher}", fall=1)
    for other in _others(site, node):
        if other != higher:
            yield ("server", other, f"{site.cluster.node(other).management}:{REACH_PORT}")


def _partition_timer(site: Site, higher: str) -> Iterator[Line]:
    """Up unless this node has been partitioned from the higher-priority node for long enough."""
    yield from _checks(site, f"/with/{higher}", fall=site.timers.count("haproxy.apart.fall"))
    yield ("server", higher, f"127.0.0.1:{ALIVE_PORT}")


def _checks(site: Site, path: str, *, fall: int) -> Iterator[Line]:
    yield from http_check(path, "alive")
    yield ("default-server", "check", "inter", f"{site.timers.ms('haproxy.apart.inter')}ms", "fall", fall,
           "rise", 1)


def http_check(path: str, host: str, accept: str = "") -> Iterator[Line]:
    """A check that expects status 200 from ``path``. ``accept`` is the Accept header, if any."""
    yield ("option", "httpchk")
    yield ("http-check", "send", "meth", "GET", "uri", path, "ver", "HTTP/1.1", "hdr", "Host", host,
           *(("hdr", "Accept", accept) if accept else ()))
    yield ("http-check", "expect", "status", 200)


def _can_compare(site: Site) -> bool:
    """Whether there is a third controller, and at least one listener with health checks."""
    return len(site.cluster.controllers) > 2 and bool(site.exchange.listeners)


def _others(site: Site, node: Node) -> list[str]:
    return [each.name for each in site.cluster.controllers if each.name != node.name]


def _higher_priorities(site: Site, node: Node) -> list[str]:
    """The controllers with a higher VRRP priority."""
    names = [each.name for each in site.cluster.controllers]
    return names[:names.index(node.name)]
