"""Fair shares of an API's slots: the order of its queue, a limit per client, and side queues.

A slot is one of a server's ``maxconn``. A side queue is a backend that admits a limited number of requests,
and relays them to the listener through a local socket. So it bounds a class of requests, and adds no slots.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Listener
from fournines.formats import haproxy
from fournines.formats.document import Scalar
from fournines.layers.common.layer import Site
from fournines.layers.haproxy.spec import LoadbalancerSpec

Line = tuple[Scalar, ...]

_EXCESS, _LDAP = "excess", "ldap"
# The queue is in the order of arrival plus an offset. Unlike a priority class, that starves no client.
_OFFSET_PER_REQUEST_MS, _MANAGEMENT_OFFSET_MS = 1000, -10_000
_RETRY_AFTER_S = 5
_REFUSAL = ('{"error": {"code": 429, "title": "Too Many Requests", '
            '"message": "This client has too many requests in progress."}}')
_LOGIN_USER = "req.body,json_query($.auth.identity.password.user.{})"
_LDAP_USER_ID_LENGTH = 64   # a SHA-256; a local user's is a UUID


def _limit(site: Site, listener: Listener) -> int:
    spec = site.cluster.spec(LoadbalancerSpec) or LoadbalancerSpec()
    return spec.requests_per_client if listener.mode == "http" else 0


def _share(listener: Listener) -> int:
    """A third of the slots."""
    return max(1, listener.at_once * len(listener.members) // 3)


def _side_queues(site: Site, listener: Listener) -> dict[str, int]:
    """The slots of each. One client's share and all excess leave a sixth of the listener's slots free. A
    website needs none, because each client reaches only one of its servers."""
    slots = listener.at_once * len(listener.members)
    excess_slots = slots - _share(listener) - max(1, slots // 6)
    queues = {}
    if listener.ldap_domains:
        queues[_LDAP] = _share(listener)
    if _limit(site, listener) and excess_slots > 0 and not listener.website:
        queues[_EXCESS] = excess_slots
    return queues


def side_queues(site: Site, listener: Listener) -> tuple[str, ...]:
    """The names of their backends."""
    return tuple(f"{listener.name}_{queue}" for queue in _side_queues(site, listener))


def relay(listener: Listener) -> str:
    """The frontend that takes requests from the side queues."""
    return f"{listener.name}_relay"


def _socket(listener: Listener, queue: str) -> str:
    return f"abns@fournines-{listener.name}-{queue}"


def relay_lines(site: Site, listener: Listener) -> Iterator[Line]:
    """The relay's sockets. A login that has waited for a directory in vain is not retried."""
    for queue in _side_queues(site, listener):
        yield ("bind", _socket(listener, queue), "name", queue, "accept-proxy")
    if listener.ldap_domains:
        yield ("http-request", "disable-l7-retry", "if", "{", "so_name", "-m", "str", _LDAP, "}")
    yield ("http-request", "set-priority-offset", f"int({(_share(listener) + 1) * _OFFSET_PER_REQUEST_MS})")


def first_rule(site: Site, listener: Listener) -> Iterator[Line]:
    """A relayed request has already passed the listener's rules."""
    if _side_queues(site, listener):
        yield ("http-request", "allow", "if", "{", "fe_name", "-m", "str", relay(listener), "}")


def last_rules(site: Site, listener: Listener) -> Iterator[Line]:
    """Count the request, and choose its queue and its place there."""
    queues = _side_queues(site, listener)
    if _LDAP in queues:
        yield from _ldap_logins(listener)
    if _limit(site, listener):
        yield from _clients(site, listener)
    if _EXCESS in queues:
        table = f"{listener.name}_{_EXCESS}"   # counts each client's requests that took no side queue
        yield ("acl", "has_queue", "var(txn.queue)", "-m", "found")
        yield ("http-request", "set-var(txn.queue)", f"str({_EXCESS})", "if", "!has_queue",
               "{", f"var(txn.client),table_conn_cur({table})", "ge", _share(listener), "}")
        yield ("http-request", "track-sc1", "var(txn.client)", "table", table, "if", "!has_queue")
    for queue in queues:
        yield ("use_backend", f"{listener.name}_{queue}",
               "if", "{", "var(txn.queue)", "-m", "str", queue, "}")


def _ldap_logins(listener: Listener) -> Iterator[Line]:
    """Keystone chooses the IDs of domains, so any but the default domain's may be a directory's."""
    for domain in listener.ldap_domains:
        yield ("acl", "ldap_user", _LOGIN_USER.format("domain.name"), "-i", "-m", "str", "--", domain)
    yield ("acl", "ldap_user", _LOGIN_USER.format("domain.id"), "-m", "reg", "^[0-9a-f]+$")
    yield ("acl", "ldap_user", _LOGIN_USER.format("id"), "-m", "len", _LDAP_USER_ID_LENGTH)
    yield ("http-request", "set-var(txn.queue)", f"str({_LDAP})",
           "if", "METH_POST", "{", "path_beg", listener.repeatable_post, "}", "ldap_user")


def _service_sources(site: Site) -> Iterator[str]:
    """Where the cloud's own requests come from. Tenants may share the network of the service VIP."""
    cluster, vip = site.cluster, site.cluster.service_vip
    yield from map(str, cluster.networks["management"].subnets)
    if vip.network != "management":
        yield str(vip.address)
        yield from (str(node.addresses[vip.network]) for node in cluster.nodes
                    if vip.network in node.addresses)


def _clients(site: Site, listener: Listener) -> Iterator[Line]:
    """Rules that read ``txn.client`` do nothing for a request that has none."""
    yield _table()
    if listener.client_header:
        yield ("http-request", "set-var(txn.client)", f"req.hdr({listener.client_header})")
    else:
        for source in _service_sources(site):
            yield ("acl", "management", "src", source)
        yield ("http-request", "set-var(txn.client)", "src", "if", "!management")
        yield ("http-request", "set-priority-offset", f"int({_MANAGEMENT_OFFSET_MS})", "if", "management")
        if listener.repeatable_post:   # a GET there validates a token, and holds a slot of another API
            yield ("http-request", "set-priority-class", "int(-1)",
                   "if", "management", "METH_GET", "{", "path", listener.repeatable_post, "}")
    yield ("http-request", "track-sc0", "var(txn.client)")
    yield ("http-request", "return", "status", 429, "content-type", "application/json", "string", _REFUSAL,
           "hdr", "Retry-After", _RETRY_AFTER_S, "if", "{", "sc0_conn_cur", "gt", _limit(site, listener), "}")
    yield ("http-request", "set-priority-offset", f"sc0_conn_cur,mul({_OFFSET_PER_REQUEST_MS})")


def _table() -> Line:
    """Requests in progress by client. An entry does not expire while it counts any."""
    return ("stick-table", "type", "string", "len", 48, "size", "100k", "expire", "10s", "store", "conn_cur")


def sections(site: Site, listener: Listener) -> Iterator[haproxy.Section]:
    """The backends of the side queues."""
    for queue, slots in _side_queues(site, listener).items():
        yield haproxy.section("backend", f"{listener.name}_{queue}", _backend(site, listener, queue, slots))


def _backend(site: Site, listener: Listener, queue: str, slots: int) -> Iterator[Line]:
    timers = site.timers
    if queue == _LDAP:   # no abortonclose, which would free the slot while Keystone still waits
        yield ("timeout", "queue", f"{timers.ms('haproxy.ldap_queue')}ms")
    else:
        yield _table()
        yield ("option", "abortonclose")
    yield ("option", "http-server-close")
    yield ("timeout", "connect", f"{timers.ms('haproxy.queue')}ms")   # late only if HAProxy itself is
    yield ("server", "relay", _socket(listener, queue), "send-proxy-v2", "maxconn", slots)
